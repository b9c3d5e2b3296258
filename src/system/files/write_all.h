/// Writes to a descriptor that may take fewer bytes than it is given.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstddef>

#include "base/bytes.h"

namespace dlog::files {

/// Returns false if a write fails. `errno` has the reason then.
[[nodiscard]] inline bool write_all(int descriptor, ByteView bytes) {
    while (!bytes.empty()) {
        const ssize_t count = ::write(descriptor, bytes.data(), bytes.size());
        if (count < 0 && errno == EINTR) continue;
        if (count < 0) return false;
        bytes = bytes.subspan(static_cast<std::size_t>(count));
    }
    return true;
}

}  // namespace dlog::files
