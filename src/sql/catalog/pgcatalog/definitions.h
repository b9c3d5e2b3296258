/// Formats defaults, indexes, constraints and views as PostgreSQL does. Tools parse this text, and
/// `pg_dump` output executes it. Embedded expressions stay as the user wrote them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "pgcatalog/catalog.h"

namespace dlog::pgcatalog {

/// Formats the default `'new'` of a varchar column as `'new'::character varying`. Returns an empty
/// string for no default and for NULL.
[[nodiscard]] std::string default_text(std::string_view written, Type type);
/// The name in a `default_text` that is `nextval('name'::regclass)`.
[[nodiscard]] std::optional<std::string> sequence_in_default(std::string_view text);

/// Reads a key of an index of the table, such as `lower(email) DESC`.
[[nodiscard]] IndexKey read_index_key(const Relation& table, std::string_view text);

/// PostgreSQL parenthesizes an expression that has an operator, unless pretty-printing.
[[nodiscard]] std::string expression_text(std::string_view expression, bool is_pretty = false);

[[nodiscard]] std::string index_text(const Viewer& viewer, const Relation& index, bool is_pretty);
[[nodiscard]] std::string constraint_text(const Viewer& viewer, const Constraint& constraint,
                                          bool is_pretty);
[[nodiscard]] std::string view_text(const Viewer& viewer, const Relation& view);

}  // namespace dlog::pgcatalog
