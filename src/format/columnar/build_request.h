/// The messages between an engine and the column builder, the process that writes its files.
///
/// They use the calls that copy files between engines: the request takes the place of a table's
/// version, the response is the first piece of the copy, and the file's bytes follow.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "columnar/file_name.h"

namespace dlog::columnar {

/// Stands for the builder where an engine has the name of its set of privileges.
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
    Stretch offsets;
    std::int32_t epoch = 0;

    bool operator==(const SourceRange&) const = default;
};

struct BuildResponse {
    FileName name;
    std::int64_t row_count = 0;
    /// By partition; only for a keyed table.
    std::vector<SourceRange> sources = {};

    [[nodiscard]] std::string text() const;
    bool operator==(const BuildResponse&) const = default;
};

// These return nothing for any text that `text()` does not write.
[[nodiscard]] std::optional<BuildRequest> parse_build_request(std::string_view text);
[[nodiscard]] std::optional<BuildResponse> parse_build_response(std::string_view text);

}  // namespace dlog::columnar
