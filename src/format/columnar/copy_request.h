/// How an engine asks another for a column file. The calls are those that copy the files of tables,
/// and the request takes the place of a table's version.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "columnar/file_name.h"

namespace dlog::columnar {

/// `columns/<partition>/<offset>/<columns>`
struct CopyRequest {
    std::int32_t partition = 0;
    /// The file must have this offset.
    std::int64_t offset = 0;
    /// As `FileName::columns`.
    std::uint32_t columns = 0;

    /// A sorted copy never fits: each engine makes its own.
    [[nodiscard]] bool fits(const FileName& name) const;
    [[nodiscard]] std::string text() const;
    bool operator==(const CopyRequest&) const = default;
};

/// Returns nothing for any text that `CopyRequest::text` does not write.
[[nodiscard]] std::optional<CopyRequest> parse_copy_request(std::string_view text);

}  // namespace dlog::columnar
