#include "base/heap.h"

#include <malloc.h>

namespace dlog {

void keep_freed_memory() {
    static_cast<void>(::mallopt(M_MMAP_THRESHOLD, 32 << 20));
    static_cast<void>(::mallopt(M_TRIM_THRESHOLD, 64 << 20));
    static_cast<void>(::mallopt(M_TOP_PAD, 1 << 20));
}

void release_free_memory() {
    static_cast<void>(::malloc_trim(0));
}

}  // namespace dlog
