#include "rowstore/column_summary.h"

#include <algorithm>

namespace dlog::duck {
namespace {

using duckdb::BaseStatistics;
using duckdb::idx_t;

template <class T>
void widen_bounds(BaseStatistics& bounds, const duckdb::Vector& values, idx_t first, idx_t end) {
    const T* const cells = duckdb::FlatVector::GetData<T>(values);
    for (idx_t row = first; row < end; ++row) {
        if (duckdb::FlatVector::IsNull(values, row)) {
            bounds.SetHasNullFast();
            continue;
        }
        bounds.SetHasNoNullFast();
        if constexpr (std::is_same_v<T, duckdb::string_t>)
            duckdb::StringStats::Update(bounds, cells[row]);
        else
            bounds.UpdateNumericStats(cells[row]);
    }
}

using WidenBounds = void (*)(BaseStatistics&, const duckdb::Vector&, idx_t, idx_t);

/// Returns null for a type whose statistics are not kept.
WidenBounds widener_of(const duckdb::LogicalType& type) {
    using enum duckdb::PhysicalType;
    const duckdb::StatisticsType kind = BaseStatistics::GetStatsType(type);
    if (kind == duckdb::StatisticsType::STRING_STATS) return widen_bounds<duckdb::string_t>;
    if (kind != duckdb::StatisticsType::NUMERIC_STATS) return nullptr;
    switch (type.InternalType()) {
        case BOOL:
            return widen_bounds<bool>;
        case INT16:
            return widen_bounds<std::int16_t>;
        case INT32:
            return widen_bounds<std::int32_t>;
        case INT64:
            return widen_bounds<std::int64_t>;
        case INT128:
            return widen_bounds<duckdb::hugeint_t>;
        case FLOAT:
            return widen_bounds<float>;
        case DOUBLE:
            return widen_bounds<double>;
        default:
            return nullptr;
    }
}

}  // namespace

bool ColumnSummary::supports(const duckdb::LogicalType& type) {
    return widener_of(type) != nullptr;
}

ColumnSummary::ColumnSummary(const duckdb::LogicalType& type)
    : values_(BaseStatistics::CreateEmpty(type)) {}

void ColumnSummary::add(const duckdb::Vector& values, idx_t first, idx_t end) {
    widener_of(values.GetType())(values_, values, first, end);
    duckdb::Vector added(values, first, end);
    duckdb::Vector hashes(duckdb::LogicalType::HASH, end - first);
    distinct_.Update(added, end - first, hashes);
    row_count_ += static_cast<std::int64_t>(end - first);
}

PartStatistics ColumnSummary::statistics() const {
    PartStatistics part{values_.Copy(), row_count_};
    part.values.SetDistinctCount(distinct_.GetCount());
    return part;
}

BaseStatistics combine_statistics(const duckdb::LogicalType& type,
                                  std::span<PartStatistics> parts) {
    BaseStatistics all = BaseStatistics::CreateEmpty(type);
    // Values that are rare within their parts are assumed to differ between parts, and frequent
    // ones to be the same.
    constexpr std::int64_t kRareRows = 10;
    idx_t rare = 0;
    idx_t frequent = 0;
    for (auto& [values, row_count] : parts) {
        all.Merge(values);
        const idx_t distinct = values.GetDistinctCount();
        if (static_cast<std::int64_t>(distinct) * kRareRows >= row_count)
            rare += distinct;
        else
            frequent = std::max(frequent, distinct);
    }
    all.SetDistinctCount(std::max(rare, frequent));
    return all;
}

}  // namespace dlog::duck
