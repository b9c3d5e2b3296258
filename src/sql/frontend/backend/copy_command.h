/// COPY between a topic and the client (PostgreSQL's documentation, COPY).
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "contract/engine.h"
#include "pgtypes/encoding.h"

namespace dlog::backend {

struct CopyFormat {
    bool is_csv = false;
    bool is_binary = false;
    bool has_header = false;
    /// The header line must list the target columns in order.
    bool must_match_header = false;
    char delimiter = '\t';
    char quote = '"';
    char escape = '"';
    std::string null = "\\N";
    /// FORCE_NULL: the columns in which a quoted `null` is NULL too.
    std::set<std::string> forced_nulls = {};
    /// FORCE_NOT_NULL: the columns in which an unquoted `null` is a string too.
    std::set<std::string> forced_strings = {};
    /// FORCE_QUOTE: the columns in which all values but NULL are quoted.
    std::set<std::string> forced_quotes = {};
    bool quotes_all = false;
    /// Overrides the client encoding.
    std::optional<pgtypes::Encoding> encoding = {};
    /// If set, the data is a file in this format, and the options above are ignored.
    std::optional<contract::FileFormat> file = {};

    /// Fails with 42P10 if an option names a column that is not among the copied ones.
    [[nodiscard]] contract::Result<void> check_columns(
        std::span<const contract::Column> columns) const;
};

struct CopyCommand {
    bool is_from_client = false;
    /// As written in the statement. Empty for COPY (query).
    std::string_view table;
    /// The column list, including parentheses. Empty means all columns.
    std::string_view columns;
    std::string_view query;
    CopyFormat format;
    /// The whole statement if it is a `contract::ImportCommand`, which the engine parses.
    std::string_view import = {};

    /// Returns the query that produces the rows for COPY TO STDOUT.
    [[nodiscard]] std::string select() const;
};

/// Returns nullopt unless `text` is a COPY with STDIN or STDOUT; the engine runs other forms. The
/// result points into `text`.
[[nodiscard]] contract::Result<std::optional<CopyCommand>> parse_copy(std::string_view text);

}  // namespace dlog::backend
