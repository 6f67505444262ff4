// Debian 12's libstdc++.a calls arc4random for std::random_device, but glibc has that function only
// from 2.36 on. cxx-runtime.sh points the call here.

#include <cstdint>
#include <cstdlib>

#include <unistd.h>

extern "C" [[gnu::visibility("hidden")]] std::uint32_t weft_arc4random() {
    std::uint32_t value;
    // The caller expects no failure, and must not get a number that is not random.
    if (getentropy(&value, sizeof value) != 0) {
        std::abort();
    }
    return value;
}
