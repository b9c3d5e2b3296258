/// Reads the row count, min/max statistics and schema from a Parquet footer (parquet.thrift).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::iceberg {

struct Bounds {
    std::int64_t least = 0;
    std::int64_t most = 0;

    bool operator==(const Bounds&) const = default;
};

struct Footer {
    std::int64_t row_count = 0;
    /// Keyed by field id. Covers INT32 and INT64 columns with statistics in every row group.
    std::map<std::int32_t, Bounds> bounds = {};
};

/// A column or a group of columns. A schema lists them in depth-first order.
struct SchemaElement {
    /// The element's encoding, within the footer.
    std::string_view bytes;
    std::int64_t child_count = 0;
    std::int64_t precision = 0;
    /// Set if its values have nanoseconds: its encoding as a plain INT64, or as 12 bytes for INT96.
    std::string raw = {};
};

/// The Bloom filter of one column chunk. `group` and `leaf` count from 0.
struct ChunkFilter {
    std::size_t group = 0;
    std::size_t leaf = 0;
    std::string bitset;  ///< see `BloomFilter::finish`
};

/// The size of the trailer that follows the footer at the end of the file.
inline constexpr std::size_t kTrailerBytes = 8;

/// Returns the length of the footer, or nothing if this is not the end of a Parquet file.
[[nodiscard]] std::optional<std::uint32_t> footer_bytes(std::string_view trailer);
/// Returns nothing if the footer is malformed.
[[nodiscard]] std::optional<Footer> parse_footer(std::string_view bytes);
/// Returns nothing if the schema is malformed, or is not within the footer's first MiB.
[[nodiscard]] std::optional<std::vector<SchemaElement>> parse_schema(std::string_view footer);
/// Returns the footer and a trailer, with the `raw` form of each element that has one. A reader
/// then returns the stored values of these columns, instead of rounding them.
[[nodiscard]] std::string with_raw_nanoseconds(std::string_view footer,
                                               std::span<const SchemaElement> schema);
/// Returns the bytes that replace `footer`, which begins at byte `position` of its file: the
/// filters, a footer that refers to them, and a trailer. `filters` must be sorted by group and
/// leaf. Returns nothing if the footer is malformed or lacks one of the chunks.
[[nodiscard]] std::optional<std::string> with_bloom_filters(std::string_view footer,
                                                            std::int64_t position,
                                                            std::span<const ChunkFilter> filters);

}  // namespace dlog::iceberg
