/// Enums and domains in the catalog.
#pragma once

#include <string>
#include <string_view>

#include "pgcatalog/catalog.h"

namespace dlog::pgcatalog {

/// Returns the enum or domain with this OID or array OID, or null.
[[nodiscard]] const Object* user_type(const Catalog& catalog, Oid oid);
/// Returns the OID of the enum, domain or array of one that has this SQL name, or 0.
[[nodiscard]] Oid find_user_type(const Viewer& viewer, std::string_view text);
/// Returns the OID of a column's enum, domain or array of one, or 0 for other columns.
[[nodiscard]] Oid user_type_of(const contract::Field& field);

/// Like `default_text`, for a column whose type may be an enum or a domain.
[[nodiscard]] std::string column_default_text(const Catalog& catalog, const contract::Field& field);
/// Implements `pg_get_constraintdef` for the constraints of domains.
[[nodiscard]] Cell domain_constraint_text(const Catalog& catalog, Oid oid, bool is_pretty);

/// Returns the rows that enums and domains add to a table of `pg_catalog`.
[[nodiscard]] Rows user_type_rows(const Catalog& catalog, std::string_view table);

}  // namespace dlog::pgcatalog
