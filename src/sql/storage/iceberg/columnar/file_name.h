/// Column file names. The name holds all metadata of the file, so there is no separate manifest to
/// keep consistent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "iceberg/columnar/offset_span.h"

namespace dlog::columnar {

/// Marks the name of a file that is still being written. Such files are removed after a restart.
inline constexpr char kUnfinishedMark = '~';

/// `<topic id>.<partition>.<first>-<end>.<epoch>.<columns>.<checksum>.parquet`. A sorted copy ends
/// in `by-<field id>.sorted` instead of `parquet`. A nonzero generation is appended to the epoch as
/// `-<generation>`.
struct FileName {
    std::string topic_id;
    std::int32_t partition = 0;
    /// The file has one row for each committed record in this range. Never empty.
    OffsetSpan offsets;
    /// With `offsets.end`, this leader epoch detects log truncation (see `contract::ReadMark`).
    std::int32_t epoch = 0;
    /// A hash of the columns that the topic declared when the file was made.
    std::uint32_t columns = 0;
    /// CRC-32C of the whole file.
    std::uint32_t checksum = 0;
    /// If it is not 0, the file is a copy of one column, sorted by value, and this is the column's
    /// field id.
    std::int32_t sorted_by = 0;
    /// The `contract::Topic::cleanup_generation` in which the records were read.
    std::int64_t generation = 0;
    /// A hash of the columns by which the rows are sorted, or 0 if they are in offset order. It is
    /// appended to `columns` as `-<clustering>`.
    std::uint32_t clustering = 0;
    /// If it is not 0, the file is a segment of the search index with this hash, and its name ends
    /// in `index-<series>.segment`.
    std::uint64_t series = 0;

    /// Identifies the files of a partition that must not overlap: the topic id, followed by
    /// `.<series>` for a segment.
    [[nodiscard]] std::string series_id() const;
    [[nodiscard]] std::string text() const;
    bool operator==(const FileName&) const = default;
};

/// Returns nothing for any string that `FileName::text` cannot produce.
[[nodiscard]] std::optional<FileName> parse_file_name(std::string_view text);

}  // namespace dlog::columnar
