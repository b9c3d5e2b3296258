/// The rows of the tables and views of `pg_catalog` and `information_schema`.
#pragma once

#include <string_view>

#include "pgcatalog/catalog.h"
#include "pgcatalog/rows.h"

namespace dlog::pgcatalog {

/// The rows of one of `system_relations` beside its `fixed_rows`. There are none for things that
/// DLog does not have, such as triggers, nor for those that only the node knows, such as roles.
[[nodiscard]] Rows computed_rows(const Catalog& catalog, const Relation& table);

/// The parts of `computed_rows`.
[[nodiscard]] Rows catalog_rows(const Catalog& catalog, std::string_view table);
[[nodiscard]] Rows information_rows(const Catalog& catalog, std::string_view view);

}  // namespace dlog::pgcatalog
