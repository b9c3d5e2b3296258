/// Messages between the publisher of an Iceberg table and the column builder, which exports the
/// table's data files from the log.
///
/// They travel like those of build_request.h: the response is the first chunk of the copy, and the
/// Parquet file follows. If the job fails, the first chunk is the error message instead.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "iceberg/columnar/build_request.h"
#include "iceberg/schema.h"

namespace dlog::columnar {

/// Requests the current rows of a table with a PRIMARY KEY, instead of a partition's records.
inline constexpr std::int32_t kAllRows = -1;

struct ExportRequest {
    std::string topic;
    /// The job fails if the topic of that name has another id.
    std::string topic_id;
    /// The job fails unless this is `kAllRows` exactly if the topic is keyed.
    std::int32_t partition = 0;
    /// The job exports the part of this range that is in the log and stable, so {0, INT64_MAX}
    /// requests everything. An empty range requests only the schema. With `kAllRows`, any other
    /// range requests all rows.
    OffsetSpan offsets;

    [[nodiscard]] std::string text() const;
    bool operator==(const ExportRequest&) const = default;
};

struct ExportResponse {
    /// `schema.id` identifies the columns and the way in which records became rows, including the
    /// registry's schemas and the cleanup generation. Files with different ids must not be in one
    /// snapshot.
    iceberg::Schema schema;
    /// For a partition, one range: the file has a row for each committed record in it. It begins
    /// later than requested if the log does. It ends earlier at the stable end of the log, or after
    /// 512 MiB of rows in memory, and may be empty. For `kAllRows`, the range of each partition
    /// that the rows reflect; the ranges are empty if only the schema was requested.
    std::vector<SourceRange> sources = {};
    std::int64_t row_count = 0;
    /// The size and CRC-32C of the file. There is no file if `row_count` is 0. The receiver must
    /// verify both, because a failed transfer looks like a short file.
    std::int64_t bytes = 0;
    std::uint32_t checksum = 0;

    [[nodiscard]] std::string text() const;
};

// The parsers return nothing for any string that `text()` cannot produce.
[[nodiscard]] std::optional<ExportRequest> parse_export_request(std::string_view text);
[[nodiscard]] std::optional<ExportResponse> parse_export_response(std::string_view text);

}  // namespace dlog::columnar
