// Refuses a processor on which RocksDB would end the node with an illegal instruction.
//
// RocksDB's static initializers already use the instructions, so a check in `main` would be too
// late. This file is compiled with RocksDB's flags: the compiler's macros say what is needed.

#if defined(__x86_64__)

#include <cpuid.h>

#include <cstdio>
#include <cstdlib>

namespace {

constexpr unsigned NEEDED = 0
#if defined(__SSE4_2__)
                            | bit_SSE4_2
#endif
#if defined(__PCLMUL__)
                            | bit_PCLMUL
#endif
    ;

// 101 is the first priority that is not reserved. Static initializers come after all priorities.
__attribute__((constructor(101))) void exit_if_unsupported() {
    unsigned unused = 0;
    unsigned features = 0;
    __get_cpuid(1, &unused, &unused, &features, &unused);
    const unsigned missing = NEEDED & ~features;
    if (missing == 0) {
        return;
    }
    const char* names = missing == bit_SSE4_2   ? "SSE4.2"
                        : missing == bit_PCLMUL ? "PCLMULQDQ"
                                                : "SSE4.2 and PCLMULQDQ";
    std::fprintf(stderr,
                 "error: the processor lacks %s, which this build of weft-node needs: give the "
                 "virtual machine the host's processor model, or install Weft with "
                 "`make install`\n",
                 names);
    std::_Exit(EXIT_FAILURE);
}

}  // namespace

#endif
