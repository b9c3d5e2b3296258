/// PostgreSQL's operators and phrases that DuckDB's parser refuses, or reads with another
/// precedence. They get stand-ins of the same length, so a position means the same in both texts:
/// whoever meets a stand-in in the parsed statement looks up there what it stands for.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::builtins {

/// Stands for `->`, `->>`, `#`, `#>`, `#>>`, `#-`, `?`, `?|`, `?&`, `@?` and VARIADIC.
inline constexpr std::string_view kOperatorStandIn = "`";
/// A function that stands for ANY, SOME and ALL behind LIKE and `~`.
inline constexpr std::string_view kQuantifierStandIn = "_q_";

/// Returns nothing if the text needs no stand-ins. Beside those above:
///
/// - LIKE stands for SIMILAR TO.
/// - Blanks stand for SYMMETRIC, and for the types in `jsonb_to_record(x) AS t(a int)`.
///
/// The arrow of DuckDB's lambdas and the `?` of a parameter stay.
[[nodiscard]] std::optional<std::string> with_stand_ins(std::string_view text);

/// The operator that begins at this byte, as PostgreSQL reads it; empty if there is none. For
/// `OPERATOR(pg_catalog.~)` it is `~`.
[[nodiscard]] std::string_view operator_at(std::string_view text, std::size_t at);

/// Whether the words from this byte on are `word` or NOT `word`.
[[nodiscard]] bool is_word_at(std::string_view text, std::size_t at, std::string_view word);

/// Whether BETWEEN SYMMETRIC, perhaps after NOT, begins at this byte.
[[nodiscard]] bool is_symmetric_at(std::string_view text, std::size_t at);

/// Whether this is `json_to_record` or one of its like, whose columns are declared in the query.
[[nodiscard]] bool makes_records(std::string_view function);

/// The types in `jsonb_to_record(x) AS t(a int, b text)`, which begins at this byte.
[[nodiscard]] std::vector<std::string_view> declared_types_at(std::string_view text,
                                                              std::size_t at);

}  // namespace dlog::builtins
