/// Writes a whole buffer to a file descriptor, continuing after short writes.
#pragma once

#include <unistd.h>

#include <cerrno>
#include <cstddef>

#include "base/bytes.h"

namespace dlog::files {

/// Returns false and leaves `errno` set if a write fails.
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
