/// The names of column files. A name says everything about its file, so there is no list that could
/// be wrong.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "columnar/offset_span.h"

namespace dlog::columnar {

/// In the name of a file that is still being written. The next process removes such files.
inline constexpr char kUnfinishedMark = '~';

/// `<topic id>.<partition>.<first>-<end>.<epoch>.<columns>.<checksum>.parquet`, or for a sorted
/// copy `by-<field id>.sorted` in the place of `parquet`. `-<generation>` follows the epoch unless
/// it is 0.
struct FileName {
    std::string topic_id;
    std::int32_t partition = 0;
    /// The file has a row for each committed record of these offsets. Never empty.
    Stretch offsets;
    /// With `offsets.end`, the `contract::ReadMark` of the file.
    std::int32_t epoch = 0;
    /// A hash of the columns that the topic declared when the file was made.
    std::uint32_t columns = 0;
    /// CRC-32C of all its bytes.
    std::uint32_t checksum = 0;
    /// If it is not 0, the file is a sorted copy of the column with this field id.
    std::int32_t sorted_by = 0;
    /// The `contract::Topic::cleanup_generation` in which the records were read.
    std::int64_t generation = 0;

    [[nodiscard]] std::string text() const;
    bool operator==(const FileName&) const = default;
};

/// Returns nothing for any text that `FileName::text` does not write.
[[nodiscard]] std::optional<FileName> parse_file_name(std::string_view text);

}  // namespace dlog::columnar
