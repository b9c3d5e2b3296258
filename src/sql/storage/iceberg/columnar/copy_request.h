/// A request from one SQL engine to another for a column file. It reuses the RPCs that copy table
/// files, and is sent in the table version field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "iceberg/columnar/file_name.h"

namespace dlog::columnar {

/// `columns/<partition>/<offset>/<columns>`
struct CopyRequest {
    std::int32_t partition = 0;
    /// An offset that the file must contain.
    std::int64_t offset = 0;
    /// A hash of the topic's declared columns; see `FileName::columns`.
    std::uint32_t columns = 0;

    /// Returns true if the file matches. Sorted copies never match: each engine builds its own.
    [[nodiscard]] bool fits(const FileName& name) const;
    [[nodiscard]] std::string text() const;
    bool operator==(const CopyRequest&) const = default;
};

/// Returns nothing for any string that `CopyRequest::text` cannot produce.
[[nodiscard]] std::optional<CopyRequest> parse_copy_request(std::string_view text);

}  // namespace dlog::columnar
