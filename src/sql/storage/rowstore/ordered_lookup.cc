#include "rowstore/ordered_lookup.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

#include "base/assert.h"
#include "rowstore/misfit_rows.h"
#include "rowstore/row_lookup.h"
#include "rowstore/sorted_part.h"
#include "tables/keyed_rows.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;
using Places = std::span<const std::uint32_t>;

/// A scan reads this many rows in the time that it takes to fetch one row by position.
constexpr std::int64_t kOrderedScanFactor = 100;
/// This many rows can be fetched by position in the time that it takes to plan one partition's
/// scan.
constexpr std::int64_t kOrderedFewRows = 500;
/// Searching for both ends of a range costs as much as fetching this many rows.
constexpr std::size_t kRowsOfSearch = 4;
/// Fewer keys than this do not justify a hash index.
constexpr std::size_t kHashedKeysMin = 8;

/// Returns the record keys, if the plan looks up many values of a PRIMARY KEY that has one integer
/// or string column. Otherwise returns none.
std::vector<std::string> listed_keys(const ScanConditions& conditions, const IndexPlan& plan) {
    if (plan.index.is_declared || plan.index.columns.size() != 1 || plan.fixed_count != 1 ||
        plan.groups.size() < kHashedKeysMin)
        return {};
    const ScanConditions::Choice* shortest = nullptr;
    for (const ScanConditions::Choice& choice : conditions.choices)
        if (choice.column == plan.index.columns[0].column &&
            (shortest == nullptr || choice.values.size() < shortest->values.size()))
            shortest = &choice;
    DLOG_ASSERT(shortest != nullptr);
    std::vector<std::string> keys;
    for (const duckdb::Value& value : shortest->values) {
        using duckdb::LogicalType;
        const LogicalType& type = value.type();
        if (value.IsNull() || (type != LogicalType::VARCHAR && type != LogicalType::BIGINT &&
                               type != LogicalType::INTEGER))
            return {};
        keys.push_back(type == LogicalType::VARCHAR
                           ? duckdb::StringValue::Get(value)
                           : std::to_string(value.GetValue<std::int64_t>()));
    }
    return keys;
}

/// Executes one index plan. Its functions return false if the caller must fall back to a scan.
class OrderedLookup {
  public:
    OrderedLookup(duckdb::ClientContext& context, const SeenRows& seen,
                  const std::vector<idx_t>& columns, const ScanConditions& conditions,
                  const IndexPlan& plan, std::size_t most)
        : context_(context),
          seen_(seen),
          plan_(plan),
          columns_(columns),
          has_changes_(seen.changes != nullptr && !seen.changes->all().empty()),
          room_(static_cast<std::size_t>(kOrderedFewRows * std::ssize(seen.views) +
                                         size_of(seen.views) / kOrderedScanFactor)) {
        DLOG_ASSERT(!columns.empty());
        const auto all_types = KeyedRows::types(seen.table);
        duckdb::vector<duckdb::LogicalType> types;
        for (const idx_t column : columns) types.push_back(all_types[column]);
        // Few rows do not justify a block of the buffer manager, which could be spilled.
        found_ = most <= STANDARD_VECTOR_SIZE
                     ? duckdb::make_uniq<duckdb::ColumnDataCollection>(
                           duckdb::BufferAllocator::Get(context), std::move(types))
                     : duckdb::make_uniq<duckdb::ColumnDataCollection>(context, std::move(types));
        if (!plan.limit) return;
        for (const auto& filter : conditions.filters)
            filters_.push_back(std::make_unique<duckdb::ExpressionExecutor>(context, *filter));
    }

    duckdb::unique_ptr<duckdb::ColumnDataCollection> find(std::size_t most,
                                                          std::vector<std::string> keys) {
        if (!take_room(plan_.groups.size() * kRowsOfSearch * seen_.views.size())) return nullptr;
        room_ = std::min(room_, most);
        if (!take_room(has_changes_ ? seen_.changes->all().size() : 0)) return nullptr;
        if (!read_keys(std::move(keys)) && !read_ranges()) return nullptr;
        if (has_changes_) add_changes();
        return std::move(found_);
    }

  private:
    /// A hash index reads one row for each key, and a search of the ordered index about eight.
    /// Reads nothing if it returns false.
    bool read_keys(std::vector<std::string> keys) {
        if (keys.empty() || keys.size() > std::min<std::size_t>(room_, STANDARD_VECTOR_SIZE - 1))
            return false;
        if (has_changes_)
            std::erase_if(keys, [&](const std::string& key) { return seen_.changes->find(key); });
        DataChunk found;
        found.Initialize(duckdb::Allocator::DefaultAllocator(), found_->Types(), keys.size() + 1);
        const auto add = [&](DataChunk& rows, idx_t row) {
            DLOG_ASSERT(found.size() < keys.size(), keys.size());
            for (idx_t i = 0; i < columns_.size(); ++i)
                duckdb::VectorOperations::Copy(rows.data[i], found.data[i], row + 1, row,
                                               found.size());
            found.SetCardinality(found.size() + 1);
        };
        RowLookup lookup(context_, seen_.table, seen_.views, columns_);
        if (!lookup.find_keys({keys.begin(), keys.end()}, Making::kAmortized, add)) return false;
        if (found.size() > 0) found_->Append(found);
        return true;
    }

    bool read_ranges() {
        std::vector<SortedPart> parts;
        bool has_all = true;
        // Do not stop at the first missing index: each partition counts its misses to decide when
        // to build one.
        for (const StoreAt& store : seen_.views) {
            auto more = SortedPart::open(context_, store, plan_);
            has_all = has_all && more;
            if (has_all) std::ranges::move(*more, std::back_inserter(parts));
        }
        return has_all && (plan_.limit ? read_first(parts) : read_all(parts));
    }

    bool take_room(std::size_t row_count) {
        if (row_count > room_) return false;
        room_ -= row_count;
        return true;
    }

    static Places places_in(SortedPart& part, const KeyRange& range) {
        const std::size_t first = part.rank_of(range.from);
        const std::size_t end = part.rank_of(range.to);
        DLOG_ASSERT(first <= end, first, end);
        return part.places().subspan(first, end - first);
    }

    /// Counts the rows of all ranges before it reads any.
    bool read_all(std::vector<SortedPart>& parts) {
        std::vector<std::vector<std::uint32_t>> all(parts.size());
        for (std::size_t i = 0; i < parts.size(); ++i) {
            for (const auto& group : plan_.groups) {
                for (const KeyRange& range : group) {
                    const Places places = places_in(parts[i], range);
                    if (!take_room(places.size())) return false;
                    all[i].insert(all[i].end(), places.begin(), places.end());
                }
            }
        }
        for (std::size_t i = 0; i < parts.size(); ++i)
            if (!read(parts[i], all[i])) return false;
        return true;
    }

    /// For a LIMIT, reads the first rows of each row store part and each group of key ranges. The
    /// overall first rows are among them.
    bool read_first(std::vector<SortedPart>& parts) {
        for (SortedPart& part : parts)
            for (const auto& group : plan_.groups)
                if (!walk(part, group)) return false;
        return true;
    }

    /// Removes and returns `count` positions from the end at which the traversal starts.
    Places take(Places& places, std::size_t count) const {
        const std::size_t rest = places.size() - count;
        return plan_.is_backward ? std::exchange(places, places.first(rest)).last(count)
                                 : std::exchange(places, places.last(rest)).first(count);
    }

    /// Reads rows in index order until enough of them have passed the filters.
    bool walk(SortedPart& part, const std::vector<KeyRange>& ranges) {
        const std::size_t enough = found_->Count() + *plan_.limit;
        std::size_t missed = 0;
        for (const KeyRange& range : ranges) {
            Places rest = found_->Count() < enough ? places_in(part, range) : Places();
            while (!rest.empty()) {
                // The batch grows with the number of rows that the filters have rejected.
                const std::size_t before = found_->Count();
                const Places next = take(rest, std::min(rest.size(), enough - before + missed));
                if (!take_room(next.size()) || !read(part, next)) return false;
                if (found_->Count() >= enough)
                    return read_ties(part, plan_.is_backward ? next.front() : next.back(), rest);
                missed += next.size() - (found_->Count() - before);
            }
        }
        return true;
    }

    /// If the index does not determine the full order, rows that tie with `last` may sort before
    /// it. Reads those rows, which come next in `rest`.
    bool read_ties(SortedPart& part, std::uint32_t last, Places rest) {
        std::size_t count = 0;
        for (const bool misplaces_nulls : plan_.misplaces_nulls) {
            if (misplaces_nulls && part.has_nulls(plan_.fixed_count + count)) break;
            ++count;
        }
        if (rest.empty() || (count == plan_.misplaces_nulls.size() && !plan_.has_other_orders))
            return true;
        const std::string key = part.key_at(last, plan_.fixed_count + count);
        const auto* const border =
            part.places().data() + part.rank_of(plan_.is_backward ? key : after(key));
        const auto size =
            plan_.is_backward ? rest.data() + rest.size() - border : border - rest.data();
        DLOG_ASSERT(size >= 0, size);
        const Places ties = take(rest, std::min(rest.size(), static_cast<std::size_t>(size)));
        return take_room(ties.size()) && read(part, ties);
    }

    /// Collects the rows that are visible to the statement and not in its transaction's write set.
    bool read(SortedPart& part, Places places) {
        std::vector<idx_t> columns = columns_;
        misfits_.watch(*seen_.views.front().view, columns);
        const auto add_if_needed = [&](RowPart which) {
            return has_changes_ ? add_column(columns, seen_.views.front().view->place_of(which))
                                : 0;
        };
        const std::size_t key = add_if_needed(RowPart::kKey);
        const std::size_t partition = add_if_needed(RowPart::kPartition);
        const auto is_changed = [&](DataChunk& rows, idx_t row) {
            if (!has_changes_) return false;
            const std::string text(bytes_at(rows.data[key], row));
            const auto number =
                duckdb::FlatVector::GetData<std::int32_t>(rows.data[partition])[row];
            return seen_.changes->find(text, misplaced_in(*seen_.table.topic(), number, text)) !=
                   nullptr;
        };
        bool is_good = true;
        const auto keep = [&](DataChunk& rows, std::span<const idx_t> seen) {
            duckdb::SelectionVector chosen(rows.size());
            idx_t count = 0;
            for (const idx_t row : seen) {
                if (is_changed(rows, row)) continue;
                misfits_.note(rows, row);
                chosen.set_index(count++, row);
            }
            DataChunk kept;
            kept.InitializeEmpty(found_->Types());
            for (idx_t i = 0; i < columns_.size(); ++i)
                kept.data[i].Slice(rows.data[i], chosen, count);
            kept.SetCardinality(count);
            is_good = is_good && filter(kept);
            if (is_good && kept.size() > 0) found_->Append(kept);
        };
        part.rows().read({places.begin(), places.end()}, std::move(columns), keep);
        return is_good;
    }

    /// Returns false if a filter throws. The fallback scan then decides whether the statement
    /// fails.
    bool filter(DataChunk& rows) {
        try {
            for (const auto& filter : filters_) {
                if (rows.size() == 0) break;
                duckdb::SelectionVector passed(rows.size());
                const idx_t count = filter->SelectExpression(rows, passed);
                if (count < rows.size()) rows.Slice(passed, count);
            }
            return true;
        } catch (const duckdb::Exception&) {
            if (context_.IsInterrupted()) throw;
            return false;
        }
    }

    /// Adds all rows that the transaction has written. The plan's own filters apply to them later.
    void add_changes() {
        KeyedRows rows(context_, seen_.table);
        const auto add_rows = [&] {
            DataChunk wanted;
            for (const idx_t column : columns_) wanted.data.emplace_back(rows.chunk().data[column]);
            wanted.SetCardinality(rows.chunk());
            found_->Append(wanted);
            rows.clear();
        };
        for (const RowChange& change : seen_.changes->all()) {
            if (!change.value) continue;
            rows.add({.offset = change.expected, .key = change.key, .value = *change.value});
            if (rows.is_full()) add_rows();
        }
        if (rows.chunk().size() > 0) add_rows();
    }

    duckdb::ClientContext& context_;
    const SeenRows& seen_;
    MisfitRows misfits_{context_, *seen_.table.topic()};
    const IndexPlan& plan_;
    const std::vector<idx_t>& columns_;
    const bool has_changes_;
    /// The remaining row budget. Beyond it, a scan would be faster.
    std::size_t room_;
    std::vector<std::unique_ptr<duckdb::ExpressionExecutor>> filters_;
    duckdb::unique_ptr<duckdb::ColumnDataCollection> found_;
};

}  // namespace

duckdb::unique_ptr<duckdb::ColumnDataCollection> find_ordered_rows(
    duckdb::ClientContext& context, const SeenRows& seen, const std::vector<idx_t>& columns,
    const ScanConditions& conditions, const IndexPlan& plan, std::size_t most) {
    return OrderedLookup(context, seen, columns, conditions, plan, most)
        .find(most, listed_keys(conditions, plan));
}

}  // namespace dlog::duck
