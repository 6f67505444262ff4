// Preloaded into nodes by e2e/bench/calls: adds their allocations and their system calls for input
// and output to two numbers in the file COUNTERS. Calls that put a thread to sleep are left out, as
// their number depends on what else the machine does.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/mman.h>

enum { ALLOCATIONS, SYSTEM_CALLS, KINDS };

// The loader allocates before the file is mapped.
static atomic_ulong early[KINDS];
static atomic_ulong *counters = early;

__attribute__((constructor)) static void map_counters(void) {
    int file = open(COUNTERS, O_RDWR | O_CLOEXEC);
    void *mapped = mmap(NULL, sizeof early, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (mapped != MAP_FAILED) {
        counters = mapped;
    }
}

// All of these take at most four words, in registers, so one signature passes any of them on.
typedef long function(long, long, long, long);

#define COUNT(kind, name, original)                                                                \
    long name(long first, long second, long third, long fourth) {                                  \
        static function *_Atomic next;                                                             \
        if (!next) {                                                                               \
            next = original;                                                                       \
        }                                                                                          \
        counters[kind]++;                                                                          \
        return next(first, second, third, fourth);                                                 \
    }

// dlsym itself allocates.
#define ALLOCATION(name) function __libc_##name; COUNT(ALLOCATIONS, name, __libc_##name)
#define SYSTEM_CALL(name) COUNT(SYSTEM_CALLS, name, dlsym(RTLD_NEXT, #name))

ALLOCATION(malloc)
ALLOCATION(calloc)
ALLOCATION(realloc)
SYSTEM_CALL(read)
SYSTEM_CALL(pread)
SYSTEM_CALL(recv)
SYSTEM_CALL(write)
SYSTEM_CALL(writev)
SYSTEM_CALL(pwrite64)
SYSTEM_CALL(send)
SYSTEM_CALL(fsync)
SYSTEM_CALL(fdatasync)
