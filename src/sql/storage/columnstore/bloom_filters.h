/// Chooses and builds the Bloom filters of a column file.
///
/// DuckDB reads Parquet's Bloom filters, but its writer does not suffice. It writes them only for
/// dictionary-encoded columns, which excludes unique keys. It also cannot omit those of BLOB
/// columns, which its reader probes with the wrong hash, and so skips rows that match.
#pragma once

#include <cstddef>
#include <vector>

#include "columnstore/column_layout.h"
#include "duck/duckdb.h"
#include "iceberg/parquet_footer.h"

namespace dlog::duck {

/// Returns the filters of the file's row group number `group`, whose rows have these columns. It
/// covers `_key`, and at most 16 declared text and integer columns.
[[nodiscard]] std::vector<iceberg::ChunkFilter> make_bloom_filters(
    const std::vector<FileColumn>& columns, const duckdb::ColumnDataCollection& rows,
    std::size_t group);

}  // namespace dlog::duck
