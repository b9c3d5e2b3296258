/// Reads the row count and min/max statistics from a Parquet footer (parquet.thrift).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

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

/// The size of the trailer that follows the footer at the end of the file.
inline constexpr std::size_t kTrailerBytes = 8;

/// Returns the length of the footer, or nothing if this is not the end of a Parquet file.
[[nodiscard]] std::optional<std::uint32_t> footer_bytes(std::string_view trailer);
/// Returns nothing if the footer is malformed.
[[nodiscard]] std::optional<Footer> parse_footer(std::string_view bytes);

}  // namespace dlog::iceberg
