/// Handles PostgreSQL operators and phrases that DuckDB's parser rejects or gives a different
/// precedence. Each is replaced by a placeholder of the same length, so positions are preserved and
/// the original can be looked up from the position of a placeholder in the parse tree.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::parser {

/// Placeholder for `->`, `->>`, `#`, `#>`, `#>>`, `#-`, `?`, `?|`, `?&`, `@?` and VARIADIC.
inline constexpr std::string_view kOperatorPlaceholder = "`";
/// Placeholder function for ANY, SOME and ALL after LIKE and `~`.
inline constexpr std::string_view kQuantifierPlaceholder = "_q_";
/// `(name,_on_name_)` replaces `ON CONSTRAINT name` after ON CONFLICT.
inline constexpr std::string_view kConstraintPlaceholder = "_on_name_";
/// These replace OVERRIDING SYSTEM VALUE and OVERRIDING USER VALUE, as the last of an INSERT's
/// columns.
inline constexpr std::string_view kSystemValuePlaceholder = "_system_value_";
inline constexpr std::string_view kUserValuePlaceholder = "_user_value_";
/// `LIMIT _t_(n)` replaces `FETCH FIRST n ROWS WITH TIES`.
inline constexpr std::string_view kTiesPlaceholder = "_t_";

/// `_i_('1 2')` replaces an `IntervalLiteral`.
inline constexpr std::string_view kIntervalPlaceholder = "_i_";

/// Returns `nullopt` if the SQL needs no placeholders. In addition to those above:
///
/// - LIKE replaces SIMILAR TO, and ASC and DESC replace `USING <` and `USING >`.
/// - FROM and FOR replace the keywords in `substring(x SIMILAR pattern ESCAPE character)`.
/// - Spaces replace SYMMETRIC, the types in `jsonb_to_record(x) AS t(a int)`, and the text between
///   the arguments of a hypothetical-set aggregate and its ORDER BY.
/// - `*` replaces the space in `EXISTS (SELECT FROM`.
/// - `_` replaces the star of `schema.table.*`.
/// - A table alias replaces the AS of `AS (a int)`.
///
/// DuckDB's lambda arrow and the parameter marker `?` are left unchanged.
[[nodiscard]] std::optional<std::string> with_placeholders(std::string_view text);

/// Replaces by spaces what only states a default, for both parsers: the schema `pg_catalog`, the
/// collations "default" and "C", and the wrapper of `OPERATOR(=)`.
[[nodiscard]] std::string with_defaults_blanked(std::string text);

/// DuckDB reserves AT for `AT TIME ZONE` and `AT (VERSION => 7)`. Returns the text with quotes
/// around its other uses, or `nullopt` if there are none.
[[nodiscard]] std::optional<std::string> with_at_quoted(std::string_view text);

/// The operator that begins at this byte, as PostgreSQL reads it; empty if there is none. For
/// `OPERATOR(pg_catalog.~)` it is `~`.
[[nodiscard]] std::string_view operator_at(std::string_view text, std::size_t at);

/// Whether the keyword `word`, optionally preceded by NOT, starts at this byte.
[[nodiscard]] bool is_word_at(std::string_view text, std::size_t at, std::string_view word);

/// Whether `.*` follows the name that ends at this byte.
[[nodiscard]] bool is_star_at(std::string_view text, std::size_t at);

/// Whether BETWEEN SYMMETRIC, perhaps after NOT, begins at this byte.
[[nodiscard]] bool is_symmetric_at(std::string_view text, std::size_t at);

/// `INTERVAL '1 2' DAY TO HOUR` or `INTERVAL(2) '1.234'`.
struct IntervalLiteral {
    std::string_view string;  ///< with its quotes
    /// The range of fields, counted from 0 for YEAR to 5 for SECOND.
    int first = 0;
    int last = 5;
    int precision = 6;
    /// The byte after the literal.
    std::size_t end = 0;
};

/// Returns `nullopt` if no such literal begins at this byte, or if DuckDB reads it correctly.
[[nodiscard]] std::optional<IntervalLiteral> interval_literal_at(std::string_view text,
                                                                 std::size_t at);

/// Whether the column list of an INSERT has a subscript or a field, which DuckDB's parser drops.
[[nodiscard]] bool inserts_into_part(std::string_view text);

/// Returns `t` if the call `f(t.*)` begins at this byte. DuckDB's parser drops a star that is the
/// only argument, as it does for `count(*)`.
[[nodiscard]] std::optional<std::string> starred_table_at(std::string_view text, std::size_t at);

/// Whether this is `rank` or one of the three like it, which can be aggregates with WITHIN GROUP.
[[nodiscard]] bool is_hypothetical_set(std::string_view function);

/// Whether this is `json_to_record` or a variant, whose columns are declared in the query.
[[nodiscard]] bool makes_records(std::string_view function);

/// Whether this is `cypher` or `sparql`, whose columns may be declared in the query.
[[nodiscard]] bool queries_graph(std::string_view function);

/// The option through which these get a row of NULLs of the declared types.
inline constexpr const char* kDeclaredOption = "declared";

/// The column definition list of a function call, as in `f(x) AS t(a int, b text)`.
struct ColumnDefinitions {
    /// Empty if the call has no column list. A column without a type has an empty one.
    std::vector<std::string_view> types = {};
    /// The word AS, if no table alias follows it.
    std::string_view lone_as = {};
    /// The byte after all that was read.
    std::size_t end = 0;
};

/// The call begins at byte `at`.
[[nodiscard]] ColumnDefinitions column_definitions_at(std::string_view text, std::size_t at);

}  // namespace dlog::parser
