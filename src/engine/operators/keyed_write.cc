/// INSERT, UPDATE, DELETE, MERGE and ON CONFLICT on keyed tables: rows become changes of the
/// transaction, which COMMIT sends to the log.
#include "operators/keyed_write.h"

#include <array>
#include <map>
#include <memory>
#include <numeric>
#include <optional>
#include <unordered_set>
#include <utility>

#include <duckdb/common/types/column/column_data_collection.hpp>
#include <duckdb/execution/operator/persistent/physical_merge_into.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_insert.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "base/assert.h"
#include "builtins/json_parts.h"
#include "duck/errors.h"
#include "duck/key_set.h"
#include "tables/keyed_rows.h"
#include "operators/keyed_scan.h"
#include "duck/memory_limit.h"
#include "tables/row_records.h"
#include "tables/table_indexes.h"
#include "tables/transaction.h"
#include "operators/upserts.h"
#include "duck/vectors.h"
#include "operators/written_rows.h"
#include "contract/staged_log.h"
#include "sparql/fact_record.h"
#include "sparql/term.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::idx_t;

constexpr idx_t kNoColumn = static_cast<idx_t>(-1);

/// The rows that a MERGE has changed with any of its actions. As in PostgreSQL, each may change
/// once: which change came last would be chance.
class MergedRows {
  public:
    explicit MergedRows(bool is_upsert) : is_upsert_(is_upsert) {}

    void clear() { keys_.clear(); }
    /// `stray` is as in `RowChange`.
    void add(ClientContext& context, const std::string& key,
             std::optional<std::int32_t> stray = {}) {
        if (!keys_.try_emplace(stray, context).first->second.insert(key))
            reject_second_change(is_upsert_);
    }

  private:
    const bool is_upsert_;
    std::map<std::optional<std::int32_t>, CountedKeySet> keys_;
};

using RowIds = std::array<idx_t, KeyedTable::kRowIds>;

RowIds row_ids_from(idx_t first) {
    RowIds places;
    std::iota(places.begin(), places.end(), first);
    return places;
}

/// Where a `RowWriter` finds what it needs in the chunks that it gets.
struct Layout {
    Action action = Action::kInsert;
    /// For each column of the table; kNoColumn is NULL.
    std::vector<idx_t> columns;
    /// For each of `KeyedTable::kRowIds`.
    RowIds row_ids = {};
    bool is_returning = false;
    /// All actions of a MERGE share it. Null for other statements.
    std::shared_ptr<MergedRows> merged = nullptr;
    /// The JSON object whose undeclared members an inserted row keeps.
    idx_t original = kNoColumn;
};

struct WriteState : duckdb::GlobalSinkState {
    WriteState(ClientContext& context, KeyedTable& table)
        : keys(table), json(table), collector(context, table), returned(context, table.GetTypes()) {
        rows.InitializeEmpty(table.GetTypes());
    }

    RowKeys keys;
    JsonRows json;
    RowCollector collector;
    std::optional<KeyedRows> seen;  ///< for a look at one record
    DataChunk rows;
    std::vector<RowChange> removed;
    std::vector<RowChange> updated;
    std::vector<RowChange> inserted;
    idx_t count = 0;
    duckdb::ColumnDataCollection returned;
    duckdb::ColumnDataScanState returning;
    bool is_returning = false;
};

/// SPARQL looks for a term by its text.
void check_spelling(std::string_view term) {
    const std::string stored = sparql::stored_term(term);
    if (stored == term) return;
    raise({.sqlstate = "23514",
           .message = "the object of a fact cannot be '" + std::string(term.substr(0, 100)) + "'",
           .hint = "Facts have this term as '" + stored.substr(0, 100) + "'."});
}

/// SPARQL reads what identifies a fact as terms, and would never find one that has others.
void check_terms(const KeyedTable& table, DataChunk& rows) {
    constexpr std::array kParts = {"subject", "predicate", "object", "graph"};
    const std::vector<std::size_t> key = table.key_columns();
    if (table.topic()->model != "facts" || key.size() != kParts.size()) return;
    for (std::size_t part = 0; part < kParts.size(); ++part) {
        duckdb::Vector& column = rows.data[key[part]];
        if (column.GetType().id() != duckdb::LogicalTypeId::VARCHAR) return;
        const Texts texts(column, rows.size());
        for (idx_t row = 0; row < rows.size(); ++row) {
            const auto text = texts.at(row);
            if (!text) continue;  // `RowKeys` refuses it.
            const std::string_view term = *text;
            const auto view = sparql::view_term(term);
            const bool is_object = part == 2;
            const bool is_default_graph = part == 3 && term.empty();
            if (view && is_object) {
                check_spelling(term);
                continue;
            }
            if (is_default_graph) continue;
            if (view && view->kind == sparql::TermKind::kIri) continue;
            if (view && view->kind == sparql::TermKind::kBlank && part != 1) continue;
            raise({.sqlstate = "23514",
                   .message = std::string("the ") + kParts[part] + " of a fact cannot be '" +
                              std::string(term.substr(0, 100)) + "'",
                   .hint = "Write terms as N-Triples does: '<ann>', '\"text\"'. An empty graph is "
                           "the default one."});
        }
    }
}

/// Throws 42501 if the user may not write to the table. The log refuses the changes only when
/// COMMIT sends them, but users look for the mistake in the statement that fails.
void check_right(ClientContext& context, KeyedTable& table) {
    if (context.transaction.IsAutoCommit()) return;
    value_or_raise(LogTransaction::of(context, table.catalog).staged().check_write(table.topic()));
}

/// Turns chunks of rows into changes of the transaction.
class RowWriter {
  public:
    RowWriter(KeyedTable& table, Layout layout) : table_(table), layout_(std::move(layout)) {}

    KeyedTable& table() const { return table_; }
    bool is_returning() const { return layout_.is_returning; }
    /// Before the first chunk of any action: a plan may run several times.
    void start() const {
        if (layout_.merged) layout_.merged->clear();
    }

    void take(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        state.count += chunk.size();
        const bool has_rows = layout_.action != Action::kDelete || layout_.is_returning;
        if (has_rows) arrange(chunk, state.rows);
        if (layout_.action != Action::kDelete)
            fit_columns(context, table_, state.rows, layout_.action == Action::kUpdate);
        if (layout_.is_returning) state.returned.Append(state.rows);
        if (state.collector.is_wanted()) collect(context, chunk, state);
        if (layout_.action == Action::kDelete) {
            for (idx_t row = 0; row < chunk.size(); ++row) {
                const RowChange& old = state.removed.emplace_back(deletion_of(context, chunk, row));
                if (layout_.merged) layout_.merged->add(context, old.key, old.stray);
            }
            return;
        }
        check_terms(table_, state.rows);
        auto keys = state.keys.read(state.rows);
        state.json.read(context, state.rows);
        for (idx_t row = 0; row < chunk.size(); ++row) {
            state.json.check(row);
            std::string value;
            state.json.write(row, value);
            if (layout_.action == Action::kUpdate) {
                update(context, state, chunk, row, std::move(keys[row]), std::move(value));
                continue;
            }
            if (!keys[row]) state.keys.refuse_null(state.rows, row);
            if (layout_.original == kNoColumn) state.keys.check_new(state.rows, row);
            if (layout_.original != kNoColumn)
                value = with_rest(context, state, row, std::move(value),
                                  rest_in(context, state, chunk.GetValue(layout_.original, row)));
            state.inserted.push_back({*std::move(keys[row]), contract::kNoRecord, std::move(value)});
        }
    }

    /// After the last chunk.
    void finish(ClientContext& context, WriteState& state) const {
        check_right(context, table_);
        Changes& changes =
            LogTransaction::of(context, table_.ParentCatalog()).changes(table_.topic());
        // In this order, so that a key may go from one row to another.
        changes.add(std::exchange(state.removed, {}));
        changes.add(std::exchange(state.updated, {}));
        check_new(context, changes, state);
        changes.add(std::exchange(state.inserted, {}));
        state.collector.finish();
    }

  private:
    void collect(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        if (layout_.action != Action::kDelete) state.collector.add_after(state.rows);
        if (layout_.action == Action::kInsert) return;
        std::vector<std::optional<std::string>> keys(chunk.size());
        for (idx_t row = 0; row < chunk.size(); ++row)
            if (RowChange old = deletion_of(context, chunk, row); !old.stray)
                keys[row] = std::move(old.key);
        state.collector.add_before(keys);
    }

    /// The columns of the table in their order.
    void arrange(DataChunk& chunk, DataChunk& rows) const {
        DLOG_ASSERT(layout_.columns.size() == rows.ColumnCount(), layout_.columns.size(),
                    rows.ColumnCount());
        for (idx_t i = 0; i < layout_.columns.size(); ++i) {
            if (layout_.columns[i] == kNoColumn)
                rows.data[i].Reference(duckdb::Value(rows.data[i].GetType()));
            else
                rows.data[i].Reference(chunk.data[layout_.columns[i]]);
        }
        rows.SetCardinality(chunk.size());
    }

    /// Returns the change that deletes the row as it was read.
    RowChange deletion_of(ClientContext& context, DataChunk& chunk, idx_t row) const {
        const auto id = [&](idx_t which) { return chunk.GetValue(layout_.row_ids[which], row); };
        RowChange old{id(1).GetValue<std::string>(), id(0).GetValue<std::int64_t>()};
        const auto partition = id(3).GetValue<std::int32_t>();
        // Where the key's text has escapes, only the log knows which bytes it was.
        if (old.expected >= 0 && old.key.contains("\\x")) {
            const auto cursor =
                LogTransaction::of(context, table_.ParentCatalog())
                    .log()
                    .read({.topic = table_.topic(),
                           .partition = partition,
                           .range = {.first = old.expected, .end = old.expected + 1}});
            const contract::RecordsPtr records = value_or_raise(cursor->next());
            if (records) old.key = records->all().front().key;
        }
        old.stray = stray_in(*table_.topic(), partition, old.key);
        return old;
    }

    /// Other clients may have written a key that fits no columns. Such a row keeps it, unless the
    /// statement gives it another. A stray has to get one, and so moves to its key's partition.
    void update(ClientContext& context, WriteState& state, DataChunk& chunk, idx_t row,
                std::optional<std::string> key, std::string value) const {
        const duckdb::Value rest = chunk.GetValue(layout_.row_ids[2], row);
        if (!table_.topic()->is_document())
            value = with_rest(context, state, row, std::move(value),
                              rest.IsNull() ? "" : rest.ToString());
        RowChange old = deletion_of(context, chunk, row);
        if (layout_.merged) layout_.merged->add(context, old.key, old.stray);
        if (!key && (old.stray || decode(context, state, {.key = old.key}).error().empty()))
            state.keys.refuse_null(state.rows, row);
        if (!old.stray && (!key || *key == old.key)) {
            old.value = std::move(value);
            state.updated.push_back(std::move(old));
            return;
        }
        state.keys.check_new(state.rows, row);
        state.removed.push_back(std::move(old));
        state.inserted.push_back({*std::move(key), contract::kNoRecord, std::move(value)});
    }

    /// Adds the old record's undeclared members to an updated row. A STRUCT that has some is in
    /// `rest` as a whole, and stays as it is unless the statement changes its value.
    std::string with_rest(ClientContext& context, WriteState& state, idx_t row, std::string value,
                          std::string rest) const {
        for (idx_t i = 0; !rest.empty() && i < state.rows.ColumnCount(); ++i) {
            if (!state.rows.data[i].GetType().IsNested()) continue;
            const std::string& name = table_.topic()->fields[field_index(table_.sources()[i])].name;
            if (!builtins::member_of(rest, name)) continue;
            const duckdb::Value old =
                decode(context, state, {.value = rest}).chunk().GetValue(i, 0);
            std::string& outdated =
                duckdb::Value::NotDistinctFrom(old, state.rows.GetValue(i, row)) ? value : rest;
            outdated = without_member(outdated, name);
        }
        return join_objects(std::move(value), rest);
    }

    std::string rest_in(ClientContext& context, WriteState& state,
                        const duckdb::Value& json) const {
        if (json.IsNull()) return {};
        const idx_t column = table_.sources().size() + static_cast<idx_t>(RowPart::kRest);
        const std::string& text = duckdb::StringValue::Get(json);
        // `KeyedRows` would skip a longer value.
        expect_room_for_value(4 * text.size());
        const duckdb::Value rest =
            decode(context, state, {.value = text}).chunk().GetValue(column, 0);
        return rest.IsNull() ? "" : rest.ToString();
    }

    /// Returns the record as a single row, valid until the next call.
    KeyedRows& decode(ClientContext& context, WriteState& state,
                      const contract::Record& record) const {
        if (!state.seen) state.seen.emplace(context, table_);
        state.seen->clear();
        state.seen->add(record);
        return *state.seen;
    }

    void check_new(ClientContext& context, const Changes& changes, const WriteState& state) const {
        std::unordered_set<std::string_view> added;
        std::vector<std::string> unknown;
        for (const RowChange& row : state.inserted) {
            const RowChange* const own = changes.find(row.key);
            if (!added.insert(row.key).second || (own != nullptr && own->value))
                refuse_key(state, row.key);
            if (own == nullptr) unknown.push_back(row.key);
        }
        // The log refuses a key that is there. Only then does a statement by itself look for it.
        if (context.transaction.IsAutoCommit() && !SessionState::of(context)->is_rerun) return;
        if (const auto found = find_row(context, table_, unknown)) refuse_key(state, *found);
    }

    [[noreturn]] void refuse_key(const WriteState& state, const std::string& key) const {
        raise({.sqlstate = "23505",
               .message = "duplicate key value violates unique constraint \"" +
                          key_index_name(*table_.topic()) + '"',
               .detail = "Key (" + state.keys.names() + ")=(" + key + ") already exists."});
    }

    KeyedTable& table_;
    Layout layout_;
};

class WriteOperator : public duckdb::PhysicalOperator {
  public:
    WriteOperator(duckdb::PhysicalPlan& plan, duckdb::vector<duckdb::LogicalType> row_types,
                  idx_t estimate, KeyedTable& table, Layout layout)
        : PhysicalOperator(plan, duckdb::PhysicalOperatorType::EXTENSION, std::move(row_types),
                           estimate),
          writer_(table, std::move(layout)) {}

    std::string GetName() const override { return "DLOG_CHANGE"; }
    bool IsSink() const override { return true; }
    bool IsSource() const override { return true; }

    duckdb::unique_ptr<duckdb::GlobalSinkState> GetGlobalSinkState(
        ClientContext& context) const override {
        writer_.start();
        return duckdb::make_uniq<WriteState>(context, writer_.table());
    }

    duckdb::SinkResultType Sink(duckdb::ExecutionContext& context, DataChunk& chunk,
                                duckdb::OperatorSinkInput& input) const override {
        writer_.take(context.client, chunk, input.global_state.Cast<WriteState>());
        return duckdb::SinkResultType::NEED_MORE_INPUT;
    }

    duckdb::SinkFinalizeType Finalize(duckdb::Pipeline& /*pipeline*/, duckdb::Event& /*event*/,
                                      ClientContext& context,
                                      duckdb::OperatorSinkFinalizeInput& input) const override {
        writer_.finish(context, input.global_state.Cast<WriteState>());
        return duckdb::SinkFinalizeType::READY;
    }

  protected:
    duckdb::SourceResultType GetDataInternal(
        duckdb::ExecutionContext& /*context*/, DataChunk& out,
        duckdb::OperatorSourceInput& /*input*/) const override {
        auto& state = sink_state->Cast<WriteState>();
        if (writer_.is_returning()) {
            if (!state.is_returning) state.returned.InitializeScan(state.returning);
            state.is_returning = true;
            state.returned.Scan(state.returning, out);
            return out.size() == 0 ? duckdb::SourceResultType::FINISHED
                                   : duckdb::SourceResultType::HAVE_MORE_OUTPUT;
        }
        out.SetValue(0, 0, duckdb::Value::BIGINT(static_cast<std::int64_t>(state.count)));
        out.SetCardinality(1);
        return duckdb::SourceResultType::FINISHED;
    }

  private:
    RowWriter writer_;
};

std::vector<idx_t> columns_in_order(const KeyedTable& table) {
    std::vector<idx_t> columns(table.sources().size());
    for (idx_t i = 0; i < columns.size(); ++i) columns[i] = i;
    return columns;
}

/// Where an update's chunk has each column of the table. All are there: `BindUpdateConstraints`.
std::vector<idx_t> updated_columns(
    const KeyedTable& table, const duckdb::vector<duckdb::PhysicalIndex>& columns,
    const duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& expressions) {
    std::vector<idx_t> found(table.sources().size(), kNoColumn);
    for (idx_t i = 0; i < columns.size(); ++i)
        if (expressions[i]->GetExpressionType() == duckdb::ExpressionType::BOUND_REF)
            found.at(columns[i].index) =
                expressions[i]->Cast<duckdb::BoundReferenceExpression>().index;
    return found;
}

duckdb::unique_ptr<duckdb::MergeIntoOperator> plan_action(ClientContext& context,
                                                          duckdb::PhysicalPlanGenerator& planner,
                                                          duckdb::LogicalMergeInto& op,
                                                          duckdb::BoundMergeIntoAction& action,
                                                          std::shared_ptr<MergedRows> merged) {
    auto& table = op.table.Cast<KeyedTable>();
    auto result = duckdb::make_uniq<duckdb::MergeIntoOperator>();
    result->action_type = action.action_type;
    result->condition = std::move(action.condition);
    Layout layout{.row_ids = row_ids_from(op.row_id_start),
                  .is_returning = op.return_chunk,
                  .merged = std::move(merged)};
    switch (action.action_type) {
        case duckdb::MergeActionType::MERGE_UPDATE:
            layout.action = Action::kUpdate;
            layout.columns = updated_columns(table, action.columns, action.expressions);
            break;
        case duckdb::MergeActionType::MERGE_DELETE:
            if (op.return_chunk) refuse("MERGE that deletes rows cannot return them");
            layout.action = Action::kDelete;
            break;
        case duckdb::MergeActionType::MERGE_INSERT: {
            layout.columns = columns_in_order(table);
            auto& values = result->expressions;
            if (action.column_index_map.empty()) {
                values = std::move(action.expressions);
                break;
            }
            for (const auto& column : table.GetColumns().Physical()) {
                const idx_t from = action.column_index_map[column.Physical()];
                values.push_back(from == duckdb::DConstants::INVALID_INDEX
                                     ? op.bound_defaults[column.Physical().index]->Copy()
                                     : std::move(action.expressions[from]));
            }
            break;
        }
        default:
            result->expressions = std::move(action.expressions);
            return result;
    }
    auto types = op.types;
    if (op.return_chunk) types.pop_back();  // what was done, which the merge adds
    result->op = planner.Make<WriteOperator>(std::move(types), op.EstimateCardinality(context),
                                             table, std::move(layout));
    return result;
}

}  // namespace

void change_row(ClientContext& context, KeyedTable& table, Action action, DataChunk& row) {
    const RowWriter writer(table, {.action = action,
                                   .columns = columns_in_order(table),
                                   .row_ids = row_ids_from(table.sources().size())});
    WriteState state(context, table);
    writer.take(context, row, state);
    writer.finish(context, state);
}

void insert_copies(ClientContext& context, KeyedTable& table, duckdb::ColumnDataCollection& rows) {
    const RowWriter writer(
        table, {.columns = columns_in_order(table), .original = table.sources().size()});
    WriteState state(context, table);
    auto types = table.GetTypes();
    types.push_back(rows.Types().back());
    DataChunk cast;
    cast.Initialize(context, types);
    for (DataChunk& chunk : rows.Chunks()) {
        if (context.IsInterrupted()) throw duckdb::InterruptException();
        cast.Reset();
        for (idx_t i = 0; i < types.size(); ++i)
            duckdb::VectorOperations::Cast(context, chunk.data[i], cast.data[i], chunk.size());
        cast.SetCardinality(chunk.size());
        writer.take(context, cast, state);
    }
    writer.finish(context, state);
}

duckdb::PhysicalOperator& plan_keyed_insert(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalInsert& op,
                                            duckdb::PhysicalOperator& rows) {
    auto& table = op.table.Cast<KeyedTable>();
    auto& write = planner.Make<WriteOperator>(
        op.types, op.estimated_cardinality, table,
        Layout{.columns = columns_in_order(table), .is_returning = op.return_chunk});
    write.children.push_back(rows);
    return write;
}

duckdb::PhysicalOperator& plan_keyed_update(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalUpdate& op,
                                            duckdb::PhysicalOperator& rows) {
    auto& table = op.table.Cast<KeyedTable>();
    auto& write = planner.Make<WriteOperator>(
        op.types, op.estimated_cardinality, table,
        Layout{.action = Action::kUpdate,
               .columns = updated_columns(table, op.columns, op.expressions),
               .row_ids = row_ids_from(rows.types.size() - KeyedTable::kRowIds),
               .is_returning = op.return_chunk});
    write.children.push_back(rows);
    return write;
}

duckdb::PhysicalOperator& plan_keyed_delete(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalDelete& op,
                                            duckdb::PhysicalOperator& rows) {
    auto& table = op.table.Cast<KeyedTable>();
    // After the row's ids, `return_deleted` adds its columns.
    const auto position = [&](idx_t i) {
        return op.expressions.at(i)->Cast<duckdb::BoundReferenceExpression>().index;
    };
    Layout layout{.action = Action::kDelete, .is_returning = op.return_chunk};
    // An id that the condition names too has its place already, so they need not be neighbours.
    for (idx_t i = 0; i < KeyedTable::kRowIds; ++i) layout.row_ids[i] = position(i);
    for (idx_t i = KeyedTable::kRowIds; i < op.expressions.size(); ++i)
        layout.columns.push_back(position(i));
    auto& write =
        planner.Make<WriteOperator>(op.types, op.estimated_cardinality, table, std::move(layout));
    write.children.push_back(rows);
    return write;
}

duckdb::PhysicalOperator& plan_keyed_merge(ClientContext& context,
                                           duckdb::PhysicalPlanGenerator& planner,
                                           duckdb::LogicalMergeInto& op,
                                           duckdb::PhysicalOperator& rows) {
    duckdb::map<duckdb::MergeActionCondition,
                duckdb::vector<duckdb::unique_ptr<duckdb::MergeIntoOperator>>>
        actions;
    const auto merged =
        std::make_shared<MergedRows>(SessionState::of(context)->on_conflict.is_upsert());
    for (auto& [condition, bound] : op.actions)
        for (auto& action : bound)
            actions[condition].push_back(plan_action(context, planner, op, *action, merged));
    auto& merge = planner.Make<duckdb::PhysicalMergeInto>(
        op.types, std::move(actions), op.row_id_start, op.source_marker, false, op.return_chunk);
    merge.children.push_back(rows);
    return merge;
}

}  // namespace dlog::duck
