/// An index nested-loop join, one table at a time:
/// 1. The table with the most selective index is read first, or else all of a small table.
/// 2. The next table is one that has an equality with the tables read so far. Their values become
///    an IN list, which its index serves. A hash table pairs the rows.
/// 3. Each condition is evaluated as soon as all its tables are joined.
///
/// With a LIMIT on the first table's order, only its first rows are joined. The joins may drop some
/// of them. If too few remain, the join starts again with more.
#include "direct/index_joins.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <tuple>
#include <unordered_map>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "duck/spilled_inserts.h"
#include "operators/fixed_values.h"
#include "operators/join_conditions.h"
#include "operators/keyed_scan.h"
#include "rowstore/ordered_lookup.h"
#include "rowstore/store_snapshots.h"
#include "rowstore/store_table.h"
#include "tables/read_validation.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::idx_t;
using duckdb::SelectionVector;

/// One place of a chunk is kept for the NULL row of a LEFT JOIN.
constexpr std::size_t kDirectRowsMax = STANDARD_VECTOR_SIZE - 1;

/// A table of at most this many rows can start a join without a condition.
constexpr std::int64_t kSmallTableRows = 500;

/// The positions of the joined rows and of a table's rows that belong together.
struct RowPairs {
    SelectionVector left{STANDARD_VECTOR_SIZE};
    SelectionVector right{STANDARD_VECTOR_SIZE};
    idx_t count = 0;

    bool add(idx_t left_row, idx_t right_row) {
        if (count == kDirectRowsMax) return false;
        left.set_index(count, left_row);
        right.set_index(count++, right_row);
        return true;
    }
};

/// One execution. Its functions return null or false if DuckDB must run the statement.
class IndexJoin {
  public:
    IndexJoin(duckdb::ClientContext& context, DirectPlan& plan, std::span<KeyedTable* const> tables)
        : context_(context), plan_(plan), tables_(tables) {}

    ChunkPtr run() {
        if (plan_.limit != nullptr) {
            const auto window = window_of(context_, *plan_.limit);
            if (!window) return nullptr;
            wanted_ = window->offset + window->count;
        }
        auto first = choose_first();
        if (!first && tables_.size() == 1) return nullptr;
        const SpilledInserts& spilled = LogTransaction::of(context_, tables_[0]->catalog).spilled();
        for (const KeyedTable* const table : tables_)
            if (spilled.prefers_scan(*table->topic())) return nullptr;
        take_snapshots();
        if (!first) first = choose_small_table();
        if (!first || !choose_order(*first)) return nullptr;
        try {
            return join_all();
        } catch (const duckdb::Exception& thrown) {
            // The planner decides whether the statement fails: it may not evaluate the same rows.
            if (context_.IsInterrupted() ||
                duckdb::ErrorData(thrown).Type() == duckdb::ExceptionType::IO)
                throw;
            return nullptr;
        }
    }

  private:
    /// `count` is the number of rows that the LIMIT needs, if the table's order decides them.
    ScanConditions conditions_of(std::size_t position, std::optional<std::size_t> count) const {
        const DirectTable& table = plan_.tables[position];
        duckdb::LogicalLimit limit(
            duckdb::BoundLimitNode::ConstantValue(static_cast<std::int64_t>(count.value_or(0))),
            {});
        const std::array<duckdb::LogicalOperator*, 3> above = {&limit, table.order.get(),
                                                               table.filter.get()};
        return find_conditions(context_, *table.scan,
                               std::span(above).last(count && table.order ? 3 : 1), table.places);
    }

    std::optional<std::size_t> choose_first() {
        std::optional<std::size_t> best;
        const auto merit = [](const IndexPlan& plan) {
            return std::tuple(plan.fixed_count == plan.index.columns.size(), plan.fixed_count > 0,
                              plan.is_bounded);
        };
        for (std::size_t i = 0; i < tables_.size(); ++i) {
            if (plan_.tables[i].is_optional) continue;
            ScanConditions conditions = conditions_of(i, wanted_);
            std::vector<IndexPlan> plans = plan_indexes(*tables_[i], conditions);
            if (plans.empty() || (best && merit(plans[0]) <= merit(first_plans_[0]))) continue;
            best = i;
            first_conditions_ = std::move(conditions);
            first_plans_ = std::move(plans);
        }
        return best;
    }

    /// Plans to read all of the smallest table. If no table is large, the planner does as well.
    std::optional<std::size_t> choose_small_table() {
        std::optional<std::size_t> smallest;
        const auto size = [&](std::size_t position) { return size_of(seen_[position].views); };
        bool has_large_table = false;
        for (std::size_t i = 0; i < tables_.size(); ++i) {
            has_large_table = has_large_table || std::cmp_greater(size(i), kDirectRowsMax);
            if (!plan_.tables[i].is_optional && (!smallest || size(i) < size(*smallest)))
                smallest = i;
        }
        if (!has_large_table || size(smallest.value()) > kSmallTableRows) return {};
        std::vector<TableIndex> indexes = usable_indexes(*tables_[*smallest]);
        if (indexes.empty()) return {};
        first_plans_ = {{.index = std::move(indexes[0]), .groups = {{{"", after("")}}}}};
        // All its rows are joined at once, whatever the LIMIT.
        wanted_.reset();
        return smallest;
    }

    bool choose_order(std::size_t first) {
        order_ = {first};
        for (TableSet joined = TableSet{1} << first; order_.size() < tables_.size();) {
            const auto can_follow = [&](std::size_t position) {
                const DirectTable& table = plan_.tables[position];
                const TableSet with = joined | TableSet{1} << position;
                return with != joined && !keys_of(table, joined).empty() &&
                       std::ranges::all_of(
                           table.on, [&](const auto& on) { return (on.tables & ~with) == 0; });
            };
            std::size_t next = 0;
            while (next < tables_.size() && !can_follow(next)) ++next;
            if (next == tables_.size()) return false;
            order_.push_back(next);
            joined |= TableSet{1} << next;
        }
        return true;
    }

    static std::vector<const DirectTable::JoinKey*> keys_of(const DirectTable& table,
                                                            TableSet joined) {
        std::vector<const DirectTable::JoinKey*> keys;
        for (const DirectTable::JoinKey& key : table.keys)
            if ((key.other.tables & ~joined) == 0) keys.push_back(&key);
        return keys;
    }

    /// Reads all tables at one snapshot. This also checks the privileges for those that an empty
    /// join never reaches.
    void take_snapshots() {
        auto& transaction = LogTransaction::of(context_, tables_[0]->catalog);
        for (const KeyedTable* const table : tables_) transaction.will_read(table->topic());
        for (std::size_t i = 0; i < tables_.size(); ++i) {
            KeyedTable& table = *tables_[i];
            transaction.checks().note_read(table.topic());
            std::vector<std::int32_t> partitions;
            if (table.topic()->partition_count > 1) {
                const DirectTable& own = plan_.tables[i];
                const auto key = find_whole_key(context_, *own.filter, *own.scan, table);
                if (key && !key->empty())
                    partitions = {home_of(*table.topic(), record_key_of(table, *key))};
            }
            seen_.push_back({.table = table,
                             .views = snapshot_stores(context_, table, std::nullopt, partitions),
                             .changes = &transaction.changes(table.topic())});
        }
    }

    ChunkPtr join_all() {
        const std::size_t first = order_[0];
        const bool can_cut = wanted_ && plan_.tables[first].order && order_.size() > 1;
        for (std::size_t count = wanted_.value_or(0);;) {
            ChunkPtr rows = read_table(first, first_conditions_, first_plans_);
            if (!rows) return nullptr;
            TableSet joined = TableSet{1} << first;
            for (const JoinedExpression& condition : plan_.conditions)
                if ((condition.tables & ~joined) == 0)
                    keep_matching(context_, *condition.expression, *rows);
            // The lookup may skip rows after the first `count`, so it must not contribute any.
            const bool is_cut = can_cut && rows->size() >= count;
            if (is_cut) {
                sort_chunk(context_, plan_.orders, *rows);
                rows->SetCardinality(count);
            }
            for (const std::size_t next : std::span(order_).subspan(1)) {
                rows = join_table(*rows, joined, next);
                if (!rows) return nullptr;
                joined |= TableSet{1} << next;
            }
            if (!is_cut || rows->size() >= *wanted_) return rows;
            count *= 4;
            first_conditions_ = conditions_of(first, count);
            first_plans_ = plan_indexes(*tables_[first], first_conditions_);
        }
    }

    /// Returns joined rows in which the columns of all other tables are NULL. After the last row
    /// comes one more, in which the table's own columns are NULL too.
    ChunkPtr read_table(std::size_t position, const ScanConditions& conditions,
                        std::span<const IndexPlan> plans) const {
        const DirectTable& table = plan_.tables[position];
        duckdb::unique_ptr<duckdb::ColumnDataCollection> found;
        for (auto plan = plans.begin(); !found && plan != plans.end(); ++plan)
            found = find_ordered_rows(context_, seen_[position], table.places, conditions, *plan,
                                      kDirectRowsMax);
        // The transaction may have changed an enum type, which leaves the `Topic` as it is.
        if (!found || !std::ranges::equal(
                          found->Types(),
                          std::span(plan_.types).subspan(table.first_column, table.places.size())))
            return nullptr;
        DLOG_ASSERT(found->Count() <= kDirectRowsMax, found->Count());
        DataChunk own;
        own.Initialize(duckdb::Allocator::DefaultAllocator(), found->Types(), found->Count() + 1);
        for (const DataChunk& chunk : found->Chunks()) own.Append(chunk);
        for (duckdb::Vector& column : own.data)
            duckdb::FlatVector::SetNull(column, own.size(), true);
        auto rows = duckdb::make_uniq<DataChunk>();
        for (idx_t column = 0; column < plan_.types.size(); ++column) {
            if (has_column(table, column))
                rows->data.emplace_back(own.data[column - table.first_column]);
            else
                rows->data.emplace_back(duckdb::Value(plan_.types[column]));
        }
        rows->SetCardinality(own.size());
        return rows;
    }

    static bool has_column(const DirectTable& table, idx_t column) {
        return column >= table.first_column && column < table.first_column + table.places.size();
    }

    ChunkPtr join_table(DataChunk& left, TableSet joined, std::size_t position) const {
        const DirectTable& table = plan_.tables[position];
        const auto keys = keys_of(table, joined);
        ChunkExpressions own;
        ChunkExpressions others;
        for (const DirectTable::JoinKey* const key : keys) {
            own.push_back(key->own.get());
            others.push_back(key->other.expression.get());
        }
        const ChunkPtr left_keys = evaluate_on(context_, others, left);
        ScanConditions conditions = conditions_of(position, std::nullopt);
        for (std::size_t i = 0; i < keys.size(); ++i)
            add_join_values(context_, *table.scan, *keys[i]->scanned,
                            distinct_values(*left_keys, i), conditions);
        const ChunkPtr right =
            read_table(position, conditions, plan_indexes(*tables_[position], conditions));
        RowPairs pairs;
        if (!right || !pair_rows(*left_keys, *evaluate_on(context_, own, *right), pairs))
            return nullptr;
        if (table.is_optional && !keep_unmatched(table, left, *right, pairs)) return nullptr;
        ChunkPtr rows = combine(table, left, *right, pairs);
        const TableSet added = TableSet{1} << position;
        for (const JoinedExpression& condition : plan_.conditions)
            if ((condition.tables & added) != 0 && (condition.tables & ~(joined | added)) == 0)
                keep_matching(context_, *condition.expression, *rows);
        return rows;
    }

    static std::vector<duckdb::Value> distinct_values(DataChunk& rows, idx_t column) {
        DataChunk one;
        one.data.emplace_back(rows.data[column]);
        one.SetCardinality(rows.size());
        const duckdb::Vector keys = equality_keys(one);
        std::unordered_set<std::string_view> known;
        std::vector<duckdb::Value> values;
        for (idx_t row = 0; row < rows.size(); ++row)
            if (known.insert(bytes_at(keys, row)).second) values.push_back(one.GetValue(0, row));
        return values;
    }

    /// This also pairs NULLs. The equalities are among the conditions, which reject those pairs.
    static bool pair_rows(DataChunk& left, DataChunk& right, RowPairs& pairs) {
        const duckdb::Vector left_keys = equality_keys(left);
        const duckdb::Vector right_keys = equality_keys(right);
        std::unordered_map<std::string_view, std::vector<idx_t>> partners;
        for (idx_t row = 0; row < right.size(); ++row)
            partners[bytes_at(right_keys, row)].push_back(row);
        for (idx_t row = 0; row < left.size(); ++row)
            for (const idx_t partner : partners[bytes_at(left_keys, row)])
                if (!pairs.add(row, partner)) return false;
        return true;
    }

    /// Applies the ON conditions of a LEFT JOIN, and pairs the other left rows with the NULL row.
    bool keep_unmatched(const DirectTable& table, DataChunk& left, DataChunk& right,
                        RowPairs& pairs) const {
        const ChunkPtr rows = combine(table, left, right, pairs);
        duckdb::VectorOperations::GenerateSequence(
            rows->data.emplace_back(duckdb::LogicalType::BIGINT), pairs.count);
        for (const JoinedExpression& condition : table.on)
            keep_matching(context_, *condition.expression, *rows);
        rows->data.back().Flatten(rows->size());
        std::vector<bool> is_match(pairs.count);
        for (const std::int64_t pair :
             std::span(duckdb::FlatVector::GetData<std::int64_t>(rows->data.back()), rows->size()))
            is_match[static_cast<std::size_t>(pair)] = true;
        RowPairs kept;
        for (idx_t row = 0, pair = 0; row < left.size(); ++row) {
            const idx_t before = kept.count;
            for (; pair < pairs.count && pairs.left.get_index(pair) == row; ++pair)
                if (is_match[pair] && !kept.add(row, pairs.right.get_index(pair))) return false;
            if (kept.count == before && !kept.add(row, right.size())) return false;
        }
        pairs = std::move(kept);
        return true;
    }

    static ChunkPtr combine(const DirectTable& table, DataChunk& left, DataChunk& right,
                            const RowPairs& pairs) {
        auto rows = duckdb::make_uniq<DataChunk>();
        for (idx_t column = 0; column < left.ColumnCount(); ++column) {
            if (has_column(table, column))
                rows->data.emplace_back(right.data[column], pairs.right, pairs.count);
            else
                rows->data.emplace_back(left.data[column], pairs.left, pairs.count);
        }
        rows->SetCardinality(pairs.count);
        return rows;
    }

    duckdb::ClientContext& context_;
    DirectPlan& plan_;
    const std::span<KeyedTable* const> tables_;
    /// LIMIT plus OFFSET, if they count joined rows.
    std::optional<std::size_t> wanted_;
    /// The positions of the tables, in join order.
    std::vector<std::size_t> order_;
    ScanConditions first_conditions_;
    std::vector<IndexPlan> first_plans_;
    std::vector<SeenRows> seen_;
};

}  // namespace

ChunkPtr read_joined_rows(duckdb::ClientContext& context, DirectPlan& plan,
                          std::span<KeyedTable* const> tables) {
    DLOG_ASSERT(tables.size() == plan.tables.size(), tables.size(), plan.tables.size());
    for (std::size_t i = 0; i < tables.size(); ++i)
        plan.tables[i].scan->bind_data = duckdb::make_uniq<KeyedScanData>(*tables[i]);
    return IndexJoin(context, plan, tables).run();
}

}  // namespace dlog::duck
