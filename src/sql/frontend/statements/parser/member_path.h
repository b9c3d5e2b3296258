/// The expressions that a member index can have as its key, such as `doc->'owner'->>'email'`.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/constraints.h"

namespace dlog::parser {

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
[[nodiscard]] std::optional<MemberPath> parse_member_path(std::string_view text);

/// Returns the first key of a member index. Returns nothing for any other index or constraint.
[[nodiscard]] std::optional<MemberPath> indexed_member(const schema::Constraint& index);

}  // namespace dlog::parser
