// Lets the prebuilt RocksDB compute CRC32C with the processor's instruction.
//
// That library is built for every x86-64 processor, and so computes in software the checksum of each
// byte that it logs. It calls the function through its symbol table, where the program's comes first.

#define _GNU_SOURCE

#include <cpuid.h>
#include <dlfcn.h>
#include <nmmintrin.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

// `build.rs` defines SYMBOL as the name of `rocksdb::crc32c::Extend`, which spells out this type.
typedef uint32_t Extend(uint32_t crc, const char *data, size_t length);

__attribute__((target("sse4.2"))) static uint32_t by_instruction(uint32_t crc, const char *data,
                                                                 size_t length) {
    uint64_t state = ~crc;
    for (; length >= sizeof(uint64_t); data += sizeof(uint64_t), length -= sizeof(uint64_t)) {
        uint64_t word;
        memcpy(&word, data, sizeof word);
        state = _mm_crc32_u64(state, word);
    }
    for (; length > 0; data++, length--) {
        state = _mm_crc32_u8((uint32_t)state, (uint8_t)*data);
    }
    return ~(uint32_t)state;
}

static Extend *choose(void) {
    unsigned unused = 0;
    unsigned features = 0;
    __get_cpuid(1, &unused, &unused, &features, &unused);
    Extend *chosen = features & bit_SSE4_2 ? by_instruction : (Extend *)dlsym(RTLD_NEXT, SYMBOL);
    if (chosen == NULL) {
        abort();
    }
    return chosen;
}

__attribute__((visibility("default"))) Extend extend __asm__(SYMBOL);

uint32_t extend(uint32_t crc, const char *data, size_t length) {
    // Chosen at the first call, because the library's initializers run before the program's.
    static Extend *_Atomic chosen;
    if (chosen == NULL) {
        chosen = choose();
    }
    return chosen(crc, data, length);
}
