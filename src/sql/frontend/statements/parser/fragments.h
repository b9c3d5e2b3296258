/// Parsers for the pieces of SQL that definitions store as text, and for the clauses that DuckDB's
/// parser drops. A `string_view` in a result points into the argument.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "schema/indexes.h"

namespace dlog::parser {

/// Parses a full name, as in the argument of `nextval`. Fails as `Tokens::unbound_name`.
[[nodiscard]] contract::Result<std::string> parse_relation(std::string_view text);

// ---- Types

/// `pg_catalog.timestamp(3) with time zone[]`
struct TypeName {
    std::string schema = {};  ///< all qualifiers, separated by dots
    /// The quoted name, or the lowercase words separated by spaces.
    std::string name = {};
    bool is_quoted = false;
    std::vector<std::int64_t> modifiers = {};  ///< at most two
    std::size_t dimensions = 0;

    /// Whether `name` can be the full name of a stored type or a table.
    [[nodiscard]] bool may_be_stored() const;
    /// `[]` for each dimension.
    [[nodiscard]] std::string brackets() const;
};

/// Returns nothing for a type with other arguments, such as `STRUCT(a int)`.
[[nodiscard]] std::optional<TypeName> parse_type_name(std::string_view text);
/// Returns the one-word type names in a type, including those of its fields and elements.
[[nodiscard]] std::vector<std::string> type_names_in(std::string_view type);
/// Whether a column constraint follows the type.
[[nodiscard]] bool has_constraint(std::string_view type);

// ---- Index keys

/// `lower(email) text_pattern_ops DESC`
struct IndexKey {
    std::string_view expression = {};
    std::string_view operators = {};  ///< the collation and the operator class
    /// The sort order. It has a name, in the case as written, if the expression is a column.
    schema::IndexColumn column = {};
    bool is_quoted = false;
    std::string function = {};  ///< its unqualified name, if the expression is a call
};

[[nodiscard]] IndexKey parse_index_key(std::string_view text);

// ---- Expressions

/// Removes parentheses that enclose the whole text.
[[nodiscard]] std::string_view without_parentheses(std::string_view text);
/// Whether the text is one keyword, identifier, string literal or call.
[[nodiscard]] bool is_operand(std::string_view text);
/// The value of a constant, with or without a cast: `5`, `'5'::int`, `CAST('5' AS INTEGER)`.
[[nodiscard]] std::optional<std::string> constant_in(std::string_view text);
/// The text of the arguments, if the whole text is a call of this function.
[[nodiscard]] std::optional<std::string_view> arguments_of(std::string_view text,
                                                           std::string_view function);
/// Returns `'a'` for `'a'::type` and `'a'::type[]`, and the whole text otherwise.
[[nodiscard]] std::string_view without_cast_to(std::string_view text, std::string_view type);
/// The identifiers that do not name a function, in order and with repetitions.
[[nodiscard]] std::vector<std::string> operand_names_in(std::string_view text);
/// Replaces the tokens that have these zero-based numbers.
[[nodiscard]] std::string with_tokens_replaced(std::string_view text,
                                               const std::set<std::size_t>& numbers,
                                               std::string_view replacement);

// ---- Statements

[[nodiscard]] bool begins_query(std::string_view text);

/// A query that begins with `SELECT * FROM table`.
struct SelectAll {
    std::string table;
    std::string_view from;  ///< the text from the table's name on
    bool is_whole = false;  ///< Nothing follows the name.
};
[[nodiscard]] std::optional<SelectAll> parse_select_all(std::string_view query);

/// The alias in `INSERT INTO table AS alias`.
[[nodiscard]] std::optional<std::string> insert_alias(std::string_view statement);

/// Puts the definitions in front of those of the statement's own WITH clause, if it has one.
[[nodiscard]] std::string with_definitions(const std::vector<std::string>& definitions,
                                           std::string_view statement);

}  // namespace dlog::parser
