/// Checks the framing and the lengths of an Arrow IPC file, before nanoarrow reads it.
///
/// nanoarrow 0.9 multiplies and adds a file's lengths without checking for overflow, and stops
/// silently at the first end marker. A file could make it read other memory, or lose rows.
#pragma once

#include <cstddef>
#include <cstdint>

#include "import/upload.h"

namespace dlog::duck {

/// The messages of a file, without its magic number, end marker and footer.
struct ArrowMessages {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::uint64_t row_count = 0;
};

/// Reads only the messages' headers. Throws 22P04.
[[nodiscard]] ArrowMessages check_arrow_framing(const UploadedFile& file);

[[noreturn]] void fail_large_arrow_batch(const UploadedFile& file);

}  // namespace dlog::duck
