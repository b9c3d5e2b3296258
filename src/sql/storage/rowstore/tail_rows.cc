#include "rowstore/tail_rows.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "duck/context_link.h"
#include "rowstore/row_index.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;

/// Limits the computed-value indexes, because statements define them and DuckDB cannot evict them.
constexpr std::size_t kComputedMax = 16;

std::uint64_t next_tail_number() {
    static std::atomic<std::uint64_t> last = 0;
    return ++last;
}

std::size_t piece_bytes(const DataChunk& rows) {
    std::size_t bytes = rows.GetAllocationSize();
    for (const duckdb::Vector& column : rows.data) bytes += string_heap_bytes(column, rows.size());
    return bytes;
}

void add_to_chains(std::string_view value, HashChains& chains) {
    value.data() == nullptr ? chains.skip() : chains.add(hash_of(value));
}

bool find_hashes(const HashChains& chains, std::int64_t count,
                 std::span<const std::uint64_t> hashes, std::size_t most,
                 std::vector<std::int64_t>& places) {
    for (const std::uint64_t hash : hashes) {
        for (auto place = chains.newest(hash); place != HashChains::kNone;
             place = chains.former(place)) {
            if (place >= count) continue;
            if (places.size() >= most) return false;
            places.push_back(place);
        }
    }
    return true;
}

}  // namespace

std::size_t string_heap_bytes(const duckdb::Vector& values, idx_t count) {
    std::size_t bytes = 0;
    switch (values.GetType().InternalType()) {
        case duckdb::PhysicalType::VARCHAR:
            for (idx_t row = 0; row < count; ++row)
                if (const std::size_t size = bytes_at(values, row).size();
                    size > duckdb::string_t::INLINE_LENGTH)
                    bytes += size;
            return bytes;
        case duckdb::PhysicalType::LIST:
            return string_heap_bytes(duckdb::ListVector::GetEntry(values),
                                     duckdb::ListVector::GetListSize(values));
        case duckdb::PhysicalType::ARRAY:
            return string_heap_bytes(duckdb::ArrayVector::GetEntry(values),
                                     count * duckdb::ArrayType::GetSize(values.GetType()));
        case duckdb::PhysicalType::STRUCT:
            for (const auto& field : duckdb::StructVector::GetEntries(values))
                bytes += string_heap_bytes(*field, count);
            return bytes;
        default:
            return 0;
    }
}

TailRows::TailRows(duckdb::DatabaseInstance& database, std::shared_ptr<const RowShape> shape,
                   std::shared_ptr<const Tail> tail)
    : database_(database.shared_from_this()),
      shape_(std::move(shape)),
      tail_(std::move(tail)),
      number_(next_tail_number()) {}

TailRows::~TailRows() {
    const auto database = database_.lock();
    if (!database) return;
    for (std::int64_t first = 0; first < tail_->size(); first += kPieceRecords)
        database->GetObjectCache().Delete(name_of(first));
}

std::string TailRows::name_of(std::int64_t first) const {
    return "tail " + std::to_string(number_) + ' ' + std::to_string(first);
}

void TailRows::decode(duckdb::ClientContext& context, std::span<const Tail::Version> versions,
                      const StoreTable::Use& use) const {
    if (context.IsInterrupted()) throw duckdb::InterruptException();
    // Decode in UTC, so that a row is the same in all sessions regardless of their time zones.
    std::optional<duckdb::Connection> in_utc;
    std::optional<ContextLink> link;
    if (shape_->depends_on_zone) link.emplace(context, *in_utc.emplace(*context.db).context);
    KeyedRows rows(in_utc ? *in_utc->context : context, *shape_, versions.size());
    for (const Tail::Version& version : versions) rows.add(version.record);
    use(rows.chunk());
}

void TailRows::fetch(duckdb::ClientContext& context, std::span<const std::int64_t> places,
                     const std::vector<idx_t>& columns, const StoreTable::Use& use) const {
    while (!places.empty()) {
        const std::size_t count = std::min<std::size_t>(places.size(), kPieceRecords);
        std::vector<Tail::Version> versions;
        for (const std::int64_t place : places.first(count)) versions.push_back(tail_->at(place));
        decode(context, versions, [&](DataChunk& rows) {
            DataChunk wanted;
            for (const idx_t column : columns) wanted.data.emplace_back(rows.data[column]);
            wanted.SetCardinality(rows);
            use(wanted);
        });
        places = places.subspan(count);
    }
}

std::shared_ptr<const DataChunk> TailRows::piece(duckdb::ClientContext& context, std::int64_t first,
                                                 std::int64_t count) {
    DLOG_ASSERT(first % kPieceRecords == 0 && first < count, first, count);
    const std::int64_t end = std::min(count, first + kPieceRecords);
    auto& cache = duckdb::ObjectCache::GetObjectCache(context);
    std::shared_ptr<const DataChunk> known;
    if (const auto entry = cache.GetObject(name_of(first)))
        known = std::static_pointer_cast<const DataChunk>(
            static_cast<const StoreCacheEntry&>(*entry).object);
    const std::int64_t known_end = first + (known ? static_cast<std::int64_t>(known->size()) : 0);
    if (known_end >= end) return known;
    // Other threads may be reading the last piece, so extend a copy of it.
    const auto all = std::make_shared<DataChunk>();
    all->Initialize(duckdb::Allocator::DefaultAllocator(), shape_->types,
                    static_cast<idx_t>(end - first));
    if (known) all->Append(*known);
    decode(context, tail_->between(known_end, end), [&](DataChunk& rows) { all->Append(rows); });
    cache.Put(name_of(first), duckdb::make_shared_ptr<StoreCacheEntry>(all, piece_bytes(*all)));
    return all;
}

PartStatistics TailRows::statistics(duckdb::ClientContext& context, std::int64_t count,
                                    idx_t column) {
    const std::lock_guard lock(summaries_mutex_);
    ColumnSummary& summary = summaries_.try_emplace(column, shape_->types.at(column)).first->second;
    while (summary.row_count() < count) {
        const std::int64_t done = summary.row_count() % kPieceRecords;
        const auto rows = piece(context, summary.row_count() - done, count);
        summary.add(rows->data.at(column), static_cast<idx_t>(done), rows->size());
    }
    return summary.statistics();
}

std::vector<std::int64_t> TailRows::misfits(duckdb::ClientContext& context, std::int64_t count) {
    const std::lock_guard lock(summaries_mutex_);
    const idx_t column = shape_->fields.size() + static_cast<idx_t>(RowPart::kError);
    while (checked_count_ < count) {
        const std::int64_t done = checked_count_ % kPieceRecords;
        const auto rows = piece(context, checked_count_ - done, count);
        for (auto row = static_cast<idx_t>(done); row < rows->size(); ++row, ++checked_count_)
            if (!duckdb::FlatVector::IsNull(rows->data[column], row))
                misfits_.push_back(checked_count_);
    }
    return {misfits_.begin(), std::ranges::lower_bound(misfits_, count)};
}

void TailRows::read_from(duckdb::ClientContext& context, std::int64_t first, std::int64_t count,
                         const std::function<void(const DataChunk&)>& add) {
    while (first < count) {
        const std::int64_t end = std::min(count, first - first % kPieceRecords + kPieceRecords);
        // Decode a partial piece directly, so that a single change decodes one record and copies no
        // piece.
        if (end - first == kPieceRecords)
            add(*piece(context, first, count));
        else
            decode(context, tail_->between(first, end), add);
        first = end;
    }
}

bool TailRows::find(duckdb::ClientContext& context, std::int64_t count, idx_t column,
                    std::span<const std::uint64_t> hashes, std::size_t most,
                    std::vector<std::int64_t>& places) {
    const std::lock_guard lock(values_mutex_);
    HashChains& chains = values_[column];
    read_from(context, chains.size(), count, [&](const DataChunk& rows) {
        for (idx_t row = 0; row < rows.size(); ++row)
            add_to_chains(bytes_at(rows.data[column], row), chains);
    });
    return find_hashes(chains, count, hashes, most, places);
}

bool TailRows::find(duckdb::ClientContext& context, std::int64_t count, const ComputedValue& value,
                    std::span<const std::uint64_t> hashes, std::size_t most,
                    std::vector<std::int64_t>& places) {
    const std::lock_guard lock(values_mutex_);
    if (computed_.size() == kComputedMax && !computed_.contains(value.name)) computed_.clear();
    HashChains& chains = computed_[value.name];
    read_from(context, chains.size(), count, [&](const DataChunk& rows) {
        std::vector<const duckdb::Vector*> cells;
        for (const idx_t column : value.columns) cells.push_back(&rows.data[column]);
        for (idx_t row = 0; row < rows.size(); ++row) add_to_chains(value.at(cells, row), chains);
    });
    return find_hashes(chains, count, hashes, most, places);
}

}  // namespace dlog::duck
