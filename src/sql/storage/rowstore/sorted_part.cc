#include "rowstore/sorted_part.h"

#include <algorithm>
#include <new>
#include <utility>

#include <duckdb/storage/buffer_manager.hpp>

#include "base/assert.h"
#include "rowstore/store_indexes.h"
#include "rowstore/tail_rows.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;

/// This many rows can be sorted in the time that one plan with a scan takes.
constexpr std::size_t kRowsOfScan = 100'000;

std::string order_name(std::span<const SortColumn> columns) {
    std::string name = " by";
    for (const SortColumn& column : columns)
        name += (column.is_descending ? " -" : " +") + std::to_string(column.column);
    return name;
}

}  // namespace

SortedPart::SortedPart(duckdb::ClientContext& context, const StoreState& view,
                       const TableIndex& index, StorePart rows)
    : context_(context), view_(view), columns_(index.columns), rows_(std::move(rows)) {}

std::optional<std::vector<SortedPart>> SortedPart::open(duckdb::ClientContext& context,
                                                        const StoreAt& store,
                                                        const IndexPlan& plan) {
    // A PRIMARY KEY range may belong to a one-off analytical query, which does not justify an
    // index.
    const bool is_urgent = plan.index.is_declared || plan.limit.has_value();
    std::vector<SortedPart> parts;
    const auto add = [&](const StorePart& rows) -> SortedPart& {
        return parts.emplace_back(SortedPart(context, *store.view, plan.index, rows));
    };
    for (const StorePart& rows : StorePart::all(context, store)) {
        if (!rows.is_tail()) {
            if (!add(rows).find_order(0, is_urgent)) return std::nullopt;
            continue;
        }
        // The complete blocks of `tail` records have one index, and the few later records another,
        // so that a new record does not cause all to be sorted again.
        const std::int64_t count = rows.tail().count();
        std::int64_t kept = count - count % TailRows::kPieceRecords;
        if (kept > 0) {
            if (!add(rows).find_order(kept, is_urgent)) return std::nullopt;
            kept = std::ssize(parts.back().places());
        }
        if (kept >= count) continue;
        SortedPart& rest = add(rows);
        const auto make = [&] { return rest.make_order(kept, count); };
        const std::string name = "tail from " + std::to_string(kept) + order_name(rest.columns_);
        rest.order_ = rows.tail().indexes().find_or_make<Order>(
            context, {.name = name, .version = count}, make);
        // The cache returns nothing while another statement builds the same index.
        if (!rest.order_) rest.order_ = make();
        if (!rest.order_) return std::nullopt;
    }
    return parts;
}

/// `end` applies only to `tail`: the index covers at least the records before this position.
bool SortedPart::find_order(std::int64_t end, bool is_urgent) {
    std::string name = (rows_.is_tail() ? "tail" : rows_.table().name()) + order_name(columns_);
    const std::size_t count =
        rows_.is_tail() ? static_cast<std::size_t>(end) : rows_.table().row_id_limit();
    StoreIndexes& indexes = rows_.is_tail() ? rows_.tail().indexes() : *view_.indexes;
    order_ = indexes.find_or_make<Order>(
        context_,
        {.name = std::move(name), .misses = is_urgent ? 0 : count / kRowsOfScan, .version = end},
        [&] { return make_order(0, static_cast<std::int64_t>(count)); });
    return order_ != nullptr;
}

std::shared_ptr<const SortedPart::Order> SortedPart::make_order(std::int64_t first,
                                                                std::int64_t end) {
    // As for a `RowIndex`, the build may use half of the memory limit.
    const std::size_t bytes_max = std::min<std::size_t>(
        duckdb::BufferManager::GetBufferManager(context_).GetMaxMemory() / 2, INT32_MAX);
    const auto count = static_cast<std::size_t>(end - first);
    if (count * OrderedIndex::Builder::kRowBytes > bytes_max) return nullptr;
    try {
        OrderedIndex::Builder builder;
        builder.reserve(count);
        std::vector<bool> has_nulls(columns_.size());
        const auto add = [&](DataChunk& rows) {
            duckdb::Vector keys = sort_keys(rows, columns_);
            const auto* const places = duckdb::FlatVector::GetData<std::int64_t>(rows.data.back());
            for (idx_t row = 0; row < rows.size(); ++row) {
                const std::string_view key = bytes_at(keys, row);
                if (builder.bytes() + key.size() > bytes_max) throw std::bad_alloc();
                builder.add(key, static_cast<std::uint32_t>(places[row]));
            }
            for (std::size_t i = 0; i < columns_.size(); ++i)
                if (!duckdb::FlatVector::Validity(rows.data[i]).CheckAllValid(rows.size()))
                    has_nulls[i] = true;
        };
        rows_.is_tail() ? scan_tail(first, end, add)
                        : rows_.table().scan(key_columns(columns_.size()), add);
        const auto check = [&] {
            if (context_.IsInterrupted()) throw duckdb::InterruptException();
        };
        return std::make_shared<const Order>(
            Order{.index = std::move(builder).finish(check), .has_nulls = std::move(has_nulls)});
    } catch (const std::bad_alloc&) {
        return nullptr;
    }
}

void SortedPart::scan_tail(std::int64_t first, std::int64_t end, const StoreTable::Use& use) {
    for (; first < end; first += TailRows::kPieceRecords) {
        const auto piece = rows_.tail().rows().piece(context_, first, end);
        const auto count = static_cast<idx_t>(std::min(end - first, TailRows::kPieceRecords));
        DLOG_ASSERT(count <= piece->size(), count, piece->size());
        // Copy the shared piece, because DuckDB's functions may modify their input.
        DataChunk rows;
        for (const SortColumn& column : columns_) {
            const duckdb::Vector& values = piece->data[column.column];
            duckdb::VectorOperations::Copy(values, rows.data.emplace_back(values.GetType(), count),
                                           count, 0, 0);
        }
        duckdb::VectorOperations::GenerateSequence(
            rows.data.emplace_back(duckdb::LogicalType::BIGINT, count), count, first);
        rows.SetCapacity(count);
        rows.SetCardinality(count);
        use(rows);
    }
}

std::vector<idx_t> SortedPart::key_columns(std::size_t count) const {
    std::vector<idx_t> columns;
    for (const SortColumn& column : std::span(columns_).first(count))
        columns.push_back(column.column);
    return columns;
}

std::size_t SortedPart::rank_of(const std::string& bound) {
    return order_->index.rank_of(
        bound, [&](std::uint32_t place) { return key_at(place, columns_.size()); });
}

std::string SortedPart::key_at(std::uint32_t place, std::size_t column_count) {
    std::int64_t wanted = place;
    std::string key;
    if (rows_.is_tail()) {
        // The sort has decoded the record already. The index may be newer than the statement.
        const std::int64_t first = wanted - wanted % TailRows::kPieceRecords;
        const auto piece =
            rows_.tail().rows().piece(context_, first, std::max(wanted + 1, rows_.tail().count()));
        const auto at = static_cast<idx_t>(wanted - first);
        DataChunk row;
        for (const idx_t column : key_columns(column_count)) {
            const duckdb::Vector& values = piece->data[column];
            duckdb::VectorOperations::Copy(values, row.data.emplace_back(values.GetType(), 1),
                                           at + 1, at, 0);
        }
        row.SetCardinality(1);
        return std::string(bytes_at(sort_keys(row, std::span(columns_).first(column_count)), 0));
    }
    rows_.fetch({&wanted, 1}, key_columns(column_count), [&](DataChunk& row) {
        // All transactions that share this index see the same rows.
        if (row.size() != 1) throw duckdb::IOException("an index refers to a missing row");
        key = bytes_at(sort_keys(row, std::span(columns_).first(column_count)), 0);
    });
    return key;
}

}  // namespace dlog::duck
