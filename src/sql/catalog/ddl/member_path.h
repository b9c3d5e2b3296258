/// The expressions that a member index can have as its key, such as `doc->'owner'->>'email'`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/sql_reader.h"
#include "schema/constraints.h"

namespace dlog::ddl {

/// A member of the JSON document in a column, reached through object keys only.
struct MemberPath {
    /// The table name or alias before the column name. Empty if there is none.
    std::string qualifier = {};
    std::string column = {};
    std::vector<std::string> keys = {};
    /// The last operator is `->>` or `#>>`, so the result is text rather than JSON.
    bool is_text = false;
    /// The width of the integer type to which the text is cast, or 0 if there is no cast.
    int integer_bits = 0;
};

/// Parses a column name followed by any number of `->`, `->>`, `#>` and `#>>` with string literals,
/// and an optional cast to an integer type. Returns nothing for any other expression.
[[nodiscard]] std::optional<MemberPath> read_member_path(SqlReader& reader);
/// Parses the name of a signed integer type, and returns its width. Returns 0 for another token.
[[nodiscard]] int read_integer_type(SqlReader& reader);
/// Parses a string literal without a prefix, and an optional `::text`.
[[nodiscard]] std::optional<std::string> read_text_literal(SqlReader& reader);

/// Returns the first key of a member index. Returns nothing for any other index or constraint.
[[nodiscard]] std::optional<MemberPath> indexed_member(const schema::Constraint& index);

}  // namespace dlog::ddl
