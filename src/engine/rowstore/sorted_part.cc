#include "rowstore/sorted_part.h"

#include <algorithm>
#include <new>
#include <utility>

#include <duckdb/storage/buffer_manager.hpp>

#include "base/assert.h"
#include "rowstore/tail_rows.h"
#include "rowstore/store_indexes.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::FlatVector;
using duckdb::idx_t;

/// So many rows are put in order in the time that a plan with a scan takes.
constexpr std::size_t kRowsOfScan = 100'000;

}  // namespace

SortedPart::SortedPart(duckdb::ClientContext& context, const ViewState& view,
                       const TableIndex& index, ViewPart rows)
    : context_(context), view_(view), columns_(index.columns), rows_(std::move(rows)) {}

std::optional<std::vector<SortedPart>> SortedPart::open(duckdb::ClientContext& context,
                                                        const ViewState& view, std::int64_t end,
                                                        const IndexPlan& plan) {
    // A range of the PRIMARY KEY may be a part of an analysis that nobody repeats.
    const bool is_urgent = plan.index.is_declared || plan.limit.has_value();
    std::vector<SortedPart> parts;
    const auto add = [&](const ViewPart& rows) -> SortedPart& {
        return parts.emplace_back(SortedPart(context, view, plan.index, rows));
    };
    const std::vector<ViewPart> all = ViewPart::all(context, view, end);
    for (const ViewPart& rows : all)
        if (!rows.is_tail() && !add(rows).find_order(0, is_urgent)) return std::nullopt;
    if (!view.has_tail_before(end)) return parts;
    const ViewPart& tail = all.back();
    // The order of the whole pieces of `tail` is kept. Each statement sorts the few records behind.
    std::int64_t kept = view.tail_count - view.tail_count % TailRows::kPieceRecords;
    if (kept > 0) {
        if (!add(tail).find_order(kept, is_urgent)) return std::nullopt;
        kept = std::ssize(parts.back().places());
    }
    if (kept >= view.tail_count) return parts;
    SortedPart& rest = add(tail);
    rest.order_ = rest.make_order(kept, view.tail_count);
    return rest.order_ ? std::optional(std::move(parts)) : std::nullopt;
}

/// `end` is for `tail` only: the order has at least the records before this place.
bool SortedPart::find_order(std::int64_t end, bool is_urgent) {
    std::string name = (rows_.is_tail() ? "tail" : rows_.table().name()) + " by";
    for (const SortColumn& column : columns_)
        name += (column.is_descending ? " -" : " +") + std::to_string(column.column);
    const std::size_t count =
        rows_.is_tail() ? static_cast<std::size_t>(end) : rows_.table().place_count();
    order_ = view_.indexes->find_or_make<Order>(
        context_,
        {.name = std::move(name), .misses = is_urgent ? 0 : count / kRowsOfScan, .version = end},
        [&] { return make_order(0, static_cast<std::int64_t>(count)); });
    return order_ != nullptr;
}

std::shared_ptr<const SortedPart::Order> SortedPart::make_order(std::int64_t first,
                                                                std::int64_t end) {
    // As for a `RowIndex`: the making may take half of the memory.
    const std::size_t bytes_most = std::min<std::size_t>(
        duckdb::BufferManager::GetBufferManager(context_).GetMaxMemory() / 2, INT32_MAX);
    const auto count = static_cast<std::size_t>(end - first);
    if (count * OrderedIndex::Builder::kRowBytes > bytes_most) return nullptr;
    try {
        OrderedIndex::Builder builder;
        builder.reserve(count);
        std::vector<bool> has_nulls(columns_.size());
        const auto add = [&](DataChunk& rows) {
            duckdb::Vector keys = sort_keys(rows, columns_);
            const auto* const places = FlatVector::GetData<std::int64_t>(rows.data.back());
            for (idx_t row = 0; row < rows.size(); ++row) {
                const std::string_view key = bytes_at(keys, row);
                if (builder.bytes() + key.size() > bytes_most) throw std::bad_alloc();
                builder.add(key, static_cast<std::uint32_t>(places[row]));
            }
            for (std::size_t i = 0; i < columns_.size(); ++i)
                if (!FlatVector::Validity(rows.data[i]).CheckAllValid(rows.size()))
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

void SortedPart::scan_tail(std::int64_t first, std::int64_t end, const ViewTable::Use& use) {
    for (; first < end; first += TailRows::kPieceRecords) {
        const auto piece = view_.tail_rows->piece(context_, first, end);
        const auto count = static_cast<idx_t>(std::min(end - first, TailRows::kPieceRecords));
        DLOG_ASSERT(count <= piece->size(), count, piece->size());
        // Other threads read the piece, and DuckDB's functions may write to what they are given.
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
    rows_.fetch({&wanted, 1}, key_columns(column_count), [&](DataChunk& row) {
        // All transactions that have this order see the same rows.
        if (row.size() != 1) throw duckdb::IOException("an index names a row that is not there");
        key = bytes_at(sort_keys(row, std::span(columns_).first(column_count)), 0);
    });
    return key;
}

}  // namespace dlog::duck
