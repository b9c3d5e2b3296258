/// Messages between a SQL engine and the column builder, the process that writes its column files.
///
/// They reuse the RPCs that copy files between engines: the request is sent in the table version
/// field, the response is the first chunk of the copy, and the file content follows.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "iceberg/columnar/file_name.h"

namespace dlog::columnar {

/// The column builder's name in RPCs. Other SQL engines are named after their privilege set.
inline constexpr const char* kBuilderName = "column-builder";

struct BuildRequest {
    std::string topic;
    /// The file to write, without its checksum.
    FileName target;
    /// The files to merge or sort. Without inputs, the rows come from the log.
    std::vector<FileName> inputs = {};

    [[nodiscard]] std::string text() const;
    bool operator==(const BuildRequest&) const = default;
};

/// The records of one partition that a keyed table's file was built from.
struct SourceRange {
    OffsetSpan offsets;
    std::int32_t epoch = 0;

    bool operator==(const SourceRange&) const = default;
};

struct BuildResponse {
    FileName name;
    std::int64_t row_count = 0;
    /// Indexed by partition. Set only for a keyed table.
    std::vector<SourceRange> sources = {};

    [[nodiscard]] std::string text() const;
    bool operator==(const BuildResponse&) const = default;
};

// The parsers return nothing for any string that `text()` cannot produce.
[[nodiscard]] std::optional<BuildRequest> parse_build_request(std::string_view text);
[[nodiscard]] std::optional<BuildResponse> parse_build_response(std::string_view text);

}  // namespace dlog::columnar
