/// Defaults, indexes, constraints and views as PostgreSQL prints them. Tools parse these texts, and
/// `pg_dump` runs them. An expression within them stays as its user has written it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgcatalog/catalog.h"

namespace dlog::pgcatalog {

/// `'new'::character varying` for the default `'new'` of such a column. Empty for none and for
/// NULL.
[[nodiscard]] std::string default_text(std::string_view written, Type type);
/// The name in a `default_text` that is `nextval('name'::regclass)`.
[[nodiscard]] std::optional<std::string> sequence_in_default(std::string_view text);

/// Reads a key of an index of the table, such as `lower(email) DESC`.
[[nodiscard]] IndexKey read_index_key(const Relation& table, std::string_view text);

/// PostgreSQL prints an expression with an operator in brackets, unless it is to be pretty.
[[nodiscard]] std::string expression_text(std::string_view expression, bool is_pretty = false);

[[nodiscard]] std::string index_text(const Viewer& viewer, const Relation& index, bool is_pretty);
[[nodiscard]] std::string constraint_text(const Viewer& viewer, const Constraint& constraint,
                                          bool is_pretty);
[[nodiscard]] std::string view_text(const Viewer& viewer, const Relation& view);

}  // namespace dlog::pgcatalog
