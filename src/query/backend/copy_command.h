/// COPY between a topic and the client (PostgreSQL's documentation, COPY).
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/engine.h"
#include "pgtypes/encoding.h"

namespace dlog::backend {

struct CopyFormat {
    bool is_csv = false;
    bool is_binary = false;
    bool has_header = false;
    /// The header has to name the columns that the rows go to, in their order.
    bool must_match_header = false;
    char delimiter = '\t';
    char quote = '"';
    char escape = '"';
    std::string null = "\\N";
    /// If it is not the client's.
    std::optional<pgtypes::Encoding> encoding = {};
    /// The rows go as a file instead, and nothing above counts.
    std::optional<contract::FileFormat> file = {};
};

struct CopyCommand {
    bool is_from_client = false;
    /// As they stand in the statement; empty with a query.
    std::string_view table;
    /// With their parentheses; empty for all.
    std::string_view columns;
    std::string_view query;
    CopyFormat format;

    /// The query whose rows a copy to the client has.
    [[nodiscard]] std::string select() const;
};

/// Returns nothing if `text` is no COPY with the client: then the engine runs it. Views `text`.
[[nodiscard]] contract::Result<std::optional<CopyCommand>> parse_copy(std::string_view text);

}  // namespace dlog::backend
