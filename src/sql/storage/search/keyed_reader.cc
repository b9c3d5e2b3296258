#include "search/keyed_reader.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <utility>

#include <duckdb/storage/buffer_manager.hpp>

#include "operators/keyed_scan.h"
#include "rowstore/misfit_rows.h"
#include "rowstore/store_snapshots.h"
#include "tables/read_validation.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using columnar::OffsetSpan;
using duckdb::DataChunk;
using duckdb::idx_t;

/// A scan reads this many rows in the time that it takes to fetch one row by position.
constexpr std::size_t kOffsetScanFactor = 32;

/// The offsets and positions of the rows in `base` or `hist`, in offset order.
struct OffsetIndex {
    using Entry = std::pair<std::int64_t, std::int64_t>;
    std::vector<Entry> entries;

    [[nodiscard]] std::size_t bytes() const { return entries.capacity() * sizeof(Entry); }
};

/// The ascending offsets of a partition's rows as of the offset `end`.
struct CurrentOffsets {
    std::int64_t end = 0;
    std::vector<std::int64_t> offsets;

    [[nodiscard]] std::size_t bytes() const { return offsets.capacity() * sizeof(std::int64_t); }
};

std::int64_t bigint_at(DataChunk& rows, idx_t column, idx_t row) {
    return duckdb::FlatVector::GetData<std::int64_t>(rows.data[column])[row];
}

class KeyedReader final : public TableReader {
  public:
    KeyedReader(duckdb::ClientContext& context, const KeyedScanData& scan,
                const ScanColumns& columns)
        : context_(context), table_(scan.table) {
        auto& transaction = LogTransaction::of(context, table_.ParentCatalog());
        const contract::TopicPtr& topic = table_.topic();
        transaction.checks().note_read(topic);
        stores_ = snapshot_stores(context, scan.table, scan.at);
        if (!scan.at) changes_ = &transaction.changes(topic);
        const auto ranges =
            scan.at ? transaction.ranges_at(topic, *scan.at) : transaction.snapshot(topic);
        for (std::size_t i = 0; i < ranges.size(); ++i)
            cuts_.push_back({static_cast<std::int32_t>(i), ranges[i]});
        const auto all_types = KeyedRows::types(table_);
        for (const duckdb::column_t column : columns) {
            columns_.push_back(keyed_column_place(table_, column).value());
            types_.push_back(all_types[columns_.back()]);
        }
    }

    void scan(const Piece& cut, OffsetSpan offsets, const Use& use) override {
        read(cut, {&offsets, 1}, use);
    }

    void fetch(const Piece& cut, std::vector<std::int64_t> offsets, const Use& use) override {
        std::vector<OffsetSpan> spans;
        for (const std::int64_t offset : offsets) spans.push_back({offset, offset + 1});
        if (!spans.empty()) read(cut, spans, use);
    }

    bool has_changes() const override { return changes_ != nullptr && !changes_->all().empty(); }

    void read_changes(const Use& use) override {
        if (!has_changes()) return;
        KeyedRows rows(context_, table_);
        const auto flush = [&] {
            DataChunk wanted;
            for (const idx_t column : columns_) wanted.data.emplace_back(rows.chunk().data[column]);
            wanted.SetCardinality(rows.chunk());
            use(wanted);
            rows.clear();
        };
        for (const RowChange& change : changes_->all()) {
            if (!change.value) continue;
            rows.add({.offset = change.expected, .key = change.key, .value = *change.value});
            if (rows.is_full()) flush();
        }
        if (rows.chunk().size() > 0) flush();
    }

    std::function<bool(std::int64_t)> current_test(const IndexedSpan& span) override {
        const auto current = current_offsets(store_of(*span.cut));
        const auto first = std::ranges::lower_bound(current->offsets, span.offsets.first);
        const auto end = std::ranges::lower_bound(current->offsets, span.offsets.end);
        if (end - first == span.offsets.size()) return nullptr;
        // Offsets usually arrive in order, so the search first tries the successor of the last hit.
        return [current, first, end, next = first](std::int64_t offset) mutable {
            if (next == end || *next != offset) next = std::lower_bound(first, end, offset);
            const bool is_current = next != end && *next == offset;
            if (is_current) ++next;
            return is_current;
        };
    }

  private:
    const StoreAt& store_of(const Piece& cut) const {
        return stores_.at(static_cast<std::size_t>(cut.partition));
    }

    /// Returns null if another statement is building the index, or if it does not fit in memory.
    std::shared_ptr<const OffsetIndex> offset_index(const StoreState& view, StoreTable& table) {
        const auto make = [&]() -> std::shared_ptr<const OffsetIndex> {
            if (table.row_id_limit() * sizeof(OffsetIndex::Entry) >
                duckdb::BufferManager::GetBufferManager(context_).GetMaxMemory() / 4)
                return nullptr;
            auto index = std::make_shared<OffsetIndex>();
            index->entries.reserve(table.row_id_limit());
            table.scan(view.place_of(RowPart::kOffset), [&](DataChunk& rows) {
                for (idx_t row = 0; row < rows.size(); ++row)
                    index->entries.emplace_back(bigint_at(rows, 0, row), bigint_at(rows, 1, row));
            });
            std::ranges::sort(index->entries);
            return index;
        };
        return view.indexes->find_or_make<OffsetIndex>(context_,
                                                       {.name = table.name() + " offsets"}, make);
    }

    /// Returns the positions of the records in `spans`, or nothing if the part should be scanned.
    std::optional<std::vector<std::int64_t>> find_places(const StoreState& view, StorePart& part,
                                                         std::span<const OffsetSpan> spans) {
        std::vector<std::int64_t> places;
        if (part.is_tail()) {
            const Tail& tail = part.tail().records();
            // An overlay is not in offset order, and has only records that no segment covers.
            if (&tail != view.tail.get()) {
                if (spans.back().end > part.store().end) return std::nullopt;
                return places;
            }
            const auto all = std::views::iota(std::int64_t{0}, part.tail().count());
            const auto offset_at = [&](std::int64_t place) { return tail.at(place).record.offset; };
            for (const OffsetSpan span : spans)
                for (auto place = std::ranges::lower_bound(all, span.first, {}, offset_at);
                     place != all.end() && offset_at(*place) < span.end; ++place)
                    places.push_back(*place);
            return places;
        }
        const auto index = offset_index(view, part.table());
        if (!index) return std::nullopt;
        for (const OffsetSpan span : spans) {
            for (auto at = std::ranges::lower_bound(index->entries, span.first, {},
                                                    &OffsetIndex::Entry::first);
                 at != index->entries.end() && at->first < span.end; ++at)
                places.push_back(at->second);
            if (places.size() > index->entries.size() / kOffsetScanFactor) return std::nullopt;
        }
        return places;
    }

    /// `spans` are sorted and disjoint.
    void read(const Piece& cut, std::span<const OffsetSpan> spans, const Use& use) {
        const StoreAt& store = store_of(cut);
        std::vector<idx_t> columns = columns_;
        misfits_.watch(*store.view, columns);
        const std::size_t offset = add_column(columns, store.view->place_of(RowPart::kOffset));
        const std::size_t key =
            has_changes() ? add_column(columns, store.view->place_of(RowPart::kKey)) : 0;
        const auto is_wanted = [&](DataChunk& rows, idx_t row) {
            const std::int64_t at = bigint_at(rows, offset, row);
            const auto span = std::ranges::upper_bound(spans, at, {}, &OffsetSpan::end);
            if (span == spans.end() || at < span->first) return false;
            if (!has_changes()) return true;
            const std::string text(bytes_at(rows.data[key], row));
            return !changes_->find(text, misplaced_in(*table_.topic(), cut.partition, text));
        };
        const auto use_wanted = [&](DataChunk& rows, std::span<const idx_t> seen) {
            duckdb::SelectionVector chosen(rows.size());
            idx_t count = 0;
            for (const idx_t row : seen) {
                if (!is_wanted(rows, row)) continue;
                misfits_.note(rows, row);
                chosen.set_index(count++, row);
            }
            if (count == 0) return;
            DataChunk kept;
            for (idx_t i = 0; i < columns_.size(); ++i)
                kept.data.emplace_back(rows.data[i], chosen, count);
            kept.SetCardinality(count);
            use(kept);
        };
        for (StorePart& part : StorePart::all(context_, store)) {
            if (auto places = find_places(*store.view, part, spans))
                part.read(*std::move(places), columns, use_wanted);
            else
                part.scan(columns, use_wanted);
        }
    }

    /// The result is cached until the next write, unless it depends on an overlay.
    std::shared_ptr<const CurrentOffsets> current_offsets(const StoreAt& store) {
        if (last_store_ == &store) return last_offsets_;
        const auto make = [&] {
            auto current = std::make_shared<CurrentOffsets>();
            current->end = store.end;
            for (StorePart& part : StorePart::all(context_, store)) {
                if (part.is_tail()) {
                    auto versions = part.tail().records().between(0, part.tail().count());
                    part.tail().keep_current(versions);
                    for (const Tail::Version& version : versions)
                        if (!version.is_gone()) current->offsets.push_back(version.record.offset);
                    continue;
                }
                part.scan({store.view->place_of(RowPart::kOffset)},
                          [&](DataChunk& rows, std::span<const idx_t> seen) {
                              for (const idx_t row : seen)
                                  current->offsets.push_back(bigint_at(rows, 0, row));
                          });
            }
            std::ranges::sort(current->offsets);
            return current;
        };
        last_offsets_ = store.overlay ? nullptr
                                      : store.view->indexes->find_or_make<CurrentOffsets>(
                                            context_, {"current offsets", 0, store.end}, make);
        if (!last_offsets_ || last_offsets_->end != store.end) last_offsets_ = make();
        last_store_ = &store;
        return last_offsets_;
    }

    duckdb::ClientContext& context_;
    KeyedTable& table_;
    MisfitRows misfits_{context_, *table_.topic()};
    std::vector<StoreAt> stores_;  ///< by partition
    /// Null for time travel, which ignores the write set.
    const Changes* changes_ = nullptr;
    std::vector<idx_t> columns_;  ///< positions in `KeyedRows::types`
    const StoreAt* last_store_ = nullptr;
    std::shared_ptr<const CurrentOffsets> last_offsets_;
};

}  // namespace

std::unique_ptr<TableReader> open_keyed_reader(duckdb::ClientContext& context,
                                               const KeyedScanData& scan,
                                               const ScanColumns& columns) {
    return std::make_unique<KeyedReader>(context, scan, columns);
}

}  // namespace dlog::duck
