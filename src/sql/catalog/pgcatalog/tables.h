/// The rows of the tables and views of `pg_catalog` and `information_schema`.
#pragma once

#include <string_view>

#include "pgcatalog/catalog.h"
#include "pgcatalog/rows.h"

namespace dlog::pgcatalog {

/// Returns the rows of a system relation other than its `fixed_rows`. There are none for features
/// that DLog lacks, such as triggers, or for data that only the node has, such as roles.
[[nodiscard]] Rows computed_rows(const Catalog& catalog, const Relation& table);

/// The per-schema implementations of `computed_rows`.
[[nodiscard]] Rows catalog_rows(const Catalog& catalog, std::string_view table);
[[nodiscard]] Rows information_rows(const Catalog& catalog, std::string_view view);

}  // namespace dlog::pgcatalog
