#include "columnstore/bloom_filters.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "iceberg/bloom_filter.h"
#include "tables/table_indexes.h"

namespace duckdb_zstd {
/// The DuckDB library exports this function, but its header is not public.
// NOLINTNEXTLINE(readability-identifier-naming): DuckDB's
unsigned long long XXH64(const void* bytes, std::size_t size, unsigned long long seed);
}  // namespace duckdb_zstd

namespace dlog::duck {
namespace {

using duckdb::LogicalTypeId;

/// The filters stay in memory until the file ends, at about one byte per row and column.
constexpr std::size_t kFilteredColumnsMax = 16;

/// DuckDB also probes other types. Floats have several encodings of equal values, and
/// 8-bit and 16-bit integers have too few values to profit.
bool is_probed(const duckdb::LogicalType& type) {
    const LogicalTypeId id = type.id();
    return id == LogicalTypeId::INTEGER || id == LogicalTypeId::BIGINT ||
           id == LogicalTypeId::UINTEGER || id == LogicalTypeId::UBIGINT ||
           (id == LogicalTypeId::VARCHAR && is_sortable(type));
}

/// Returns nothing if the minimum and maximum already skip row groups about as well: the column is
/// NULL throughout, or its integers ascend, as serial numbers do.
template <class T>
std::optional<std::string> bitset_of(const duckdb::ColumnDataCollection& rows,
                                     duckdb::column_t column) {
    iceberg::BloomFilter filter(rows.Count());
    bool is_useful = false;
    [[maybe_unused]] std::optional<T> last;
    for (duckdb::DataChunk& chunk : rows.Chunks({column})) {
        chunk.Flatten();
        const T* const values = duckdb::FlatVector::GetData<T>(chunk.data[0]);
        const duckdb::ValidityMask& validity = duckdb::FlatVector::Validity(chunk.data[0]);
        for (std::size_t row = 0; row < chunk.size(); ++row) {
            if (!validity.RowIsValid(row)) continue;
            if constexpr (std::is_integral_v<T>) {
                is_useful = is_useful || (last && values[row] < *last);
                last = values[row];
                filter.add(duckdb_zstd::XXH64(&values[row], sizeof(T), 0));
            } else {
                is_useful = true;
                filter.add(duckdb_zstd::XXH64(values[row].GetData(), values[row].GetSize(), 0));
            }
        }
    }
    if (!is_useful) return std::nullopt;
    return std::move(filter).finish();
}

std::optional<std::string> bitset_of_column(const duckdb::ColumnDataCollection& rows,
                                            duckdb::column_t column) {
    switch (rows.Types()[column].id()) {
        case LogicalTypeId::INTEGER:
            return bitset_of<std::int32_t>(rows, column);
        case LogicalTypeId::UINTEGER:
            return bitset_of<std::uint32_t>(rows, column);
        case LogicalTypeId::BIGINT:
            return bitset_of<std::int64_t>(rows, column);
        case LogicalTypeId::UBIGINT:
            return bitset_of<std::uint64_t>(rows, column);
        default:
            return bitset_of<duckdb::string_t>(rows, column);
    }
}

}  // namespace

std::vector<iceberg::ChunkFilter> make_bloom_filters(const std::vector<FileColumn>& columns,
                                                     const duckdb::ColumnDataCollection& rows,
                                                     std::size_t group) {
    std::vector<iceberg::ChunkFilter> filters;
    std::size_t leaf = 0;
    std::size_t declared_count = 0;
    for (std::size_t i = 0; i < columns.size(); ++i) {
        const FileColumn& column = columns[i];
        const bool is_chosen = column.source == Source::kKey ||
                               (column.source >= Source::kField && is_probed(column.stored_type) &&
                                ++declared_count <= kFilteredColumnsMax);
        if (auto bitset = is_chosen ? bitset_of_column(rows, i) : std::nullopt)
            filters.push_back({.group = group, .leaf = leaf, .bitset = *std::move(bitset)});
        leaf += static_cast<std::size_t>(count_leaves(column.stored_type));
    }
    return filters;
}

}  // namespace dlog::duck
