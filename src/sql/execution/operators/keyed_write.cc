/// INSERT, UPDATE, DELETE, MERGE and ON CONFLICT on keyed tables. Rows go into the transaction's
/// write set, which COMMIT sends to the log.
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
#include "base/sqlstate.h"
#include "builtins/json_parts.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "duck/key_set.h"
#include "duck/memory_limit.h"
#include "duck/spilled_inserts.h"
#include "duck/vectors.h"
#include "operators/held_writes.h"
#include "operators/keyed_scan.h"
#include "operators/row_collector.h"
#include "operators/stored_values.h"
#include "operators/upserts.h"
#include "schema/triples.h"
#include "tables/keyed_rows.h"
#include "tables/misfit_counts.h"
#include "tables/row_records.h"
#include "tables/table_indexes.h"
#include "tables/transaction.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::idx_t;

constexpr idx_t kNoColumn = static_cast<idx_t>(-1);

/// The rows that any action of a MERGE has changed. As in PostgreSQL, a row may change only once,
/// because the order of several changes would be nondeterministic.
class MergedRows {
  public:
    explicit MergedRows(bool is_upsert) : is_upsert_(is_upsert) {}

    void clear() {
        keys_.clear();
        returned_ = nullptr;
    }
    /// Where an action puts its rows for RETURNING. Those of an upsert share the first one's
    /// collection, so that the rows stay in the order in which they were written.
    duckdb::ColumnDataCollection& returned(duckdb::ColumnDataCollection& own) {
        if (returned_ == nullptr || !is_upsert_) returned_ = &own;
        return *returned_;
    }
    /// `misplaced` is the record's partition if that is not its key's partition; see `RowChange`.
    void add(ClientContext& context, const std::string& key,
             std::optional<std::int32_t> misplaced = {}) {
        if (!keys_.try_emplace(misplaced, context).first->second.insert(key))
            reject_second_change(is_upsert_);
    }

  private:
    const bool is_upsert_;
    std::map<std::optional<std::int32_t>, CountedKeySet> keys_;
    duckdb::ColumnDataCollection* returned_ = nullptr;
};

/// The changes of one write action.
struct RowChanges {
    std::vector<RowChange> removed;
    std::vector<RowChange> updated;
    std::vector<RowChange> inserted;
};

using RowIds = std::array<idx_t, KeyedTable::kRowIds>;

RowIds row_ids_from(idx_t first) {
    RowIds places;
    std::iota(places.begin(), places.end(), first);
    return places;
}

/// The positions of a `RowWriter`'s inputs within each chunk.
struct Layout {
    Action action = Action::kInsert;
    /// The position of each table column. kNoColumn means that the value is NULL.
    std::vector<idx_t> columns;
    /// For an UPDATE, whether it assigns each table column.
    std::vector<bool> is_assigned = {};
    /// The position of each of `KeyedTable::kRowIds`.
    RowIds row_ids = {};
    bool is_returning = false;
    /// A join may pass a row on once for each partner.
    bool may_repeat_rows = false;
    /// Shared by all actions of a MERGE. Null for other statements.
    std::shared_ptr<MergedRows> merged = nullptr;
    /// The position of a JSON object whose undeclared members an inserted row keeps.
    idx_t original = kNoColumn;
};

struct WriteState : duckdb::GlobalSinkState, RowChanges {
    WriteState(ClientContext& context, KeyedTable& table)
        : keys(table), json(table), collector(context, table), returned(context, table.GetTypes()) {
        rows.InitializeEmpty(table.GetTypes());
        if (table.topic()->subjects.encodes_values && !table.topic()->is_document())
            stored.emplace(context, table);
    }

    RowKeys keys;
    JsonRows json;
    RowCollector collector;
    std::optional<KeyedRows> seen;       ///< scratch space for decoding one record
    std::optional<StoredValues> stored;  ///< set if the table has a value subject
    /// For a load, the rows before those in `inserted`.
    std::optional<SpilledRows> spilled;
    std::size_t inserted_bytes = 0;
    DataChunk rows;
    idx_t count = 0;
    MisfitCounter misfits;
    std::optional<CountedKeySet> taken_rows;  ///< see `Layout::may_repeat_rows`
    duckdb::ColumnDataCollection returned;
    duckdb::ColumnDataScanState returning;
    bool is_returning = false;
};

/// Rejects a term that is not in canonical form, because SPARQL looks terms up by their text.
void check_spelling(std::string_view term) {
    const std::string stored = schema::stored_term(term);
    if (stored == term) return;
    raise(sqlstate::kCheckViolation,
          "the object of an RDF triple cannot be '" + std::string(term.substr(0, 100)) + "'",
          "Write this term as '" + stored.substr(0, 100) + "'.");
}

/// Rejects key columns that are not valid RDF terms, because SPARQL would never find such a triple.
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
            if (!text) continue;  // `RowKeys` rejects a NULL.
            const std::string_view term = *text;
            const auto view = schema::view_term(term);
            const bool is_object = part == 2;
            const bool is_default_graph = part == 3 && term.empty();
            if (view && is_object) {
                check_spelling(term);
                continue;
            }
            if (is_default_graph) continue;
            if (view && view->kind == schema::TermKind::kIri) continue;
            if (view && view->kind == schema::TermKind::kBlank && part != 1) continue;
            raise(sqlstate::kCheckViolation,
                  std::string("the ") + kParts[part] + " of an RDF triple cannot be '" +
                      std::string(term.substr(0, 100)) + "'",
                  "Write terms in N-Triples syntax: '<ann>', '\"text\"'. An empty graph means the "
                  "default graph.");
        }
    }
}

/// Throws SQLSTATE 42501 if the user may not write to the table. The log would deny the write only
/// at COMMIT, but users expect the error from the offending statement.
void check_right(ClientContext& context, KeyedTable& table) {
    if (context.transaction.IsAutoCommit()) return;
    value_or_raise(LogTransaction::of(context, table.catalog).staged().check_write(table.topic()));
}

/// Converts chunks of rows into entries of the transaction's write set.
class RowWriter {
  public:
    RowWriter(KeyedTable& table, Layout layout)
        : table_(table), layout_(std::move(layout)), has_row_ids_(table.topic()->has_row_ids()) {}

    KeyedTable& table() const { return table_; }
    bool is_returning() const { return layout_.is_returning; }
    /// Call this before the first chunk of any action, because a plan may run several times.
    void start() const {
        if (layout_.merged) layout_.merged->clear();
    }

    /// As in PostgreSQL, only the first partner of a row in a join counts.
    void take_new_rows(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        if (!layout_.may_repeat_rows) return take(context, chunk, state);
        if (!state.taken_rows) state.taken_rows.emplace(context);
        const Texts keys(chunk.data[layout_.row_ids[1]], chunk.size());
        duckdb::SelectionVector first_rows(chunk.size());
        idx_t count = 0;
        for (idx_t row = 0; row < chunk.size(); ++row) {
            const auto number = [&](idx_t id) {
                return chunk.GetValue(layout_.row_ids[id], row).GetValue<std::int64_t>();
            };
            // A row that this transaction has written has no offset yet.
            const std::int64_t offset = number(0);
            const std::string place =
                offset >= 0 ? std::to_string(offset) : '/' + std::string(keys.at(row).value_or(""));
            if (state.taken_rows->insert(std::to_string(number(3)) + ':' + place))
                first_rows.set_index(count++, row);
        }
        DataChunk rows;
        rows.InitializeEmpty(chunk.GetTypes());
        rows.Slice(chunk, first_rows, count);
        if (count > 0) take(context, rows, state);
    }

    void take(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        state.count += chunk.size();
        if (layout_.action != Action::kInsert) count_misfits(context, chunk, state);
        const bool has_rows = layout_.action != Action::kDelete || layout_.is_returning;
        if (has_rows) arrange(chunk, state.rows);
        if (layout_.action != Action::kDelete)
            fit_columns(context, table_, state.rows, layout_.action == Action::kUpdate);
        if (layout_.is_returning)
            (layout_.merged ? layout_.merged->returned(state.returned) : state.returned)
                .Append(state.rows);
        if (state.collector.is_wanted()) collect(context, chunk, state);
        if (layout_.action == Action::kDelete) {
            for (idx_t row = 0; row < chunk.size(); ++row) {
                const RowChange& old = state.removed.emplace_back(deletion_of(context, chunk, row));
                if (layout_.merged) layout_.merged->add(context, old.key, old.misplaced);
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
            if (has_row_ids_) keys[row] = new_row_id(*table_.topic());
            if (!keys[row]) state.keys.reject_null(state.rows, row);
            if (layout_.original == kNoColumn) state.keys.check_new(state.rows, row);
            if (layout_.original != kNoColumn) {
                const duckdb::Value json = chunk.GetValue(layout_.original, row);
                value =
                    with_rest(context, state, row, std::move(value), rest_in(context, state, json));
                if (state.stored && !json.IsNull())
                    value = state.stored->merged(duckdb::StringValue::Get(json), value);
            }
            state.inserted_bytes += SpilledRows::kRowBytes + keys[row]->size() + value.size();
            state.inserted.push_back(
                {*std::move(keys[row]), contract::kNoRecord, std::move(value)});
        }
        if (state.inserted_bytes >= SpilledInserts::load_bytes_min(context) && can_spill(context))
            spill(context, state);
    }

    /// Adds the buffered changes to the write set. Call this after the last chunk.
    void finish(ClientContext& context, WriteState& state) const {
        check_right(context, table_);
        if (state.stored && layout_.action == Action::kUpdate) keep_stored_values(state);
        if (stage_load(context, state)) return state.collector.finish();
        RowChanges changes = std::exchange<RowChanges>(state, {});
        if (HeldWrites* const held = HeldWrites::of(context)) {
            for (const auto* const rows : {&changes.removed, &changes.updated})
                for (const RowChange& row : *rows) held->claim_row(table_.name, row.key);
            held->hold([writer = *this, &context, changes = std::move(changes)]() mutable {
                writer.stage(context, std::move(changes));
            });
        } else {
            stage(context, std::move(changes));
        }
        state.collector.finish();
    }

  private:
    /// The statement may have chosen the row, or computed a value, from a NULL that hides one.
    void count_misfits(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        const Texts errors(chunk.data[layout_.row_ids[5]], chunk.size());
        for (idx_t row = 0; row < chunk.size(); ++row)
            if (errors.at(row)) state.misfits.add(context, table_.name);
    }

    bool can_spill(ClientContext& context) const {
        return layout_.action == Action::kInsert && !layout_.merged && !HeldWrites::of(context);
    }

    static void spill(ClientContext& context, WriteState& state) {
        if (!state.spilled) state.spilled.emplace(context);
        for (const RowChange& row : state.inserted) state.spilled->add(row.key, *row.value);
        state.inserted.clear();
    }

    /// Adds the rows of a load to the transaction's spilled rows if possible. Otherwise returns
    /// false, and leaves them in `state.inserted`.
    bool stage_load(ClientContext& context, WriteState& state) const {
        auto& transaction = LogTransaction::of(context, table_.ParentCatalog());
        const contract::TopicPtr& topic = table_.topic();
        SpilledInserts& spilled = transaction.spilled();
        const bool is_partial = spilled.is_partial;
        if (!state.spilled && !(is_partial && !state.inserted.empty() && can_spill(context)))
            return false;
        spill(context, state);
        SpilledRows rows = *std::exchange(state.spilled, std::nullopt);
        if (!spilled.has(*topic) && !transaction.changes(topic).all().empty()) {
            spilled.reserve(context, *topic, transaction.staged().step(), rows);
            for (std::size_t at = 0; at < rows.bytes();) {
                if (context.IsInterrupted()) throw duckdb::InterruptException();
                RowChange& row = state.inserted.emplace_back();
                at = rows.read(at, row.key, &row.value.emplace());
            }
            return false;
        }
        const std::size_t bytes_max = SpilledInserts::load_bytes_min(context);
        for (std::size_t at = 0; at < rows.bytes();) {
            if (context.IsInterrupted()) throw duckdb::InterruptException();
            std::vector<std::string> keys;
            for (std::size_t bytes = 0; at < rows.bytes() && bytes < bytes_max;) {
                at = rows.read(at, keys.emplace_back(), nullptr);
                bytes += sizeof(std::string) + keys.back().size();
            }
            if (!has_row_ids_) check_absent(context, transaction, keys);
            for (const std::string& key : keys)
                transaction.locks().request_row(topic, {locking::kNoKeyExclusive}, key,
                                                {.is_insert = true});
        }
        spilled.add(context, topic, transaction.staged().step(), std::move(rows));
        if (is_partial) return true;
        if (const auto key = spilled.check(context, *topic)) reject_duplicate_key(*topic, *key);
        return true;
    }

    void stage(ClientContext& context, RowChanges changes) const {
        auto& transaction = LogTransaction::of(context, table_.ParentCatalog());
        const contract::TopicPtr& topic = table_.topic();
        // Deletes come before inserts, so that a key can move from one row to another.
        transaction.change_rows(topic, std::move(changes.removed));
        transaction.change_rows(topic, std::move(changes.updated));
        if (!has_row_ids_) check_new(context, transaction, changes);
        transaction.change_rows(topic, std::move(changes.inserted), !layout_.merged);
    }

    static void keep_stored_values(WriteState& state) {
        std::vector<StoredValues::Update> updates;
        for (RowChange& row : state.updated) updates.push_back({&row, &*row.value});
        // A row whose key changes is removed, and inserted again.
        for (std::size_t i = 0; i < state.removed.size(); ++i)
            updates.push_back({&state.removed[i], &*state.inserted.at(i).value});
        state.stored->complete(updates);
    }

    void collect(ClientContext& context, DataChunk& chunk, WriteState& state) const {
        if (layout_.action != Action::kDelete) state.collector.add_after(state.rows);
        if (layout_.action == Action::kInsert) return;
        std::vector<std::optional<std::string>> keys(chunk.size());
        for (idx_t row = 0; row < chunk.size(); ++row)
            if (RowChange old = deletion_of(context, chunk, row); !old.misplaced)
                keys[row] = std::move(old.key);
        state.collector.add_before(keys);
    }

    /// Makes `rows` reference the chunk's columns in table order.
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
        return deletion_at(LogTransaction::of(context, table_.ParentCatalog()), table_.topic(),
                           id(1).GetValue<std::string>(), id(3).GetValue<std::int32_t>(),
                           id(0).GetValue<std::int64_t>());
    }

    /// Updates one row. If another client wrote a record key that does not match the key columns,
    /// the row keeps that key unless the statement assigns a new one. A record in the wrong
    /// partition must get a valid key, and then moves to that key's partition.
    void update(ClientContext& context, WriteState& state, DataChunk& chunk, idx_t row,
                std::optional<std::string> key, std::string value) const {
        const duckdb::Value rest = chunk.GetValue(layout_.row_ids[2], row);
        if (!table_.topic()->is_document()) {
            const std::string members = rest.IsNull() ? "" : rest.ToString();
            if (const duckdb::Value error = chunk.GetValue(layout_.row_ids[5], row);
                !error.IsNull())
                expect_no_loss(duckdb::StringValue::Get(error), members);
            value = with_rest(context, state, row, std::move(value), members);
        }
        RowChange old = deletion_of(context, chunk, row);
        if (layout_.merged) layout_.merged->add(context, old.key, old.misplaced);
        if (has_row_ids_) key = old.misplaced ? new_row_id(*table_.topic()) : old.key;
        if (has_row_ids_ && old.expected != contract::kNoRecord)
            old.timestamp_ms = milliseconds_before(
                chunk.GetValue(layout_.row_ids[4], row).GetValueUnsafe<std::int64_t>());
        if (!key && (old.misplaced || decode(context, state, {.key = old.key}).error().empty()))
            state.keys.reject_null(state.rows, row);
        if (!old.misplaced && (!key || *key == old.key)) {
            old.value = std::move(value);
            state.updated.push_back(std::move(old));
            return;
        }
        state.keys.check_new(state.rows, row);
        state.removed.push_back(std::move(old));
        state.inserted.push_back({*std::move(key), contract::kNoRecord, std::move(value)});
    }

    /// Throws if the row's `_error` is about a value that is neither assigned nor kept in `rest`.
    void expect_no_loss(const std::string& error, std::string_view rest) const {
        const bool is_unreadable = error.starts_with("the value ");
        for (std::size_t i = 0; i < layout_.is_assigned.size(); ++i) {
            const contract::Field& field = table_.topic()->fields[field_index(table_.sources()[i])];
            if (layout_.is_assigned[i] || field.is_key || field.is_generated()) continue;
            const bool violates_domain =
                !field.domain.empty() &&
                (error.contains("; " + field.member() + ": ") ||
                 (error.starts_with(field.member() + ": ") &&
                  !error.contains("the value has the member"))) &&
                (rest.empty() || !builtins::member_of(rest, field.member()));
            if (!is_unreadable && !violates_domain) continue;
            raise(sqlstate::kDataException,
                  "cannot update a row of \"" + table_.name + "\" without losing a value: " + error,
                  is_unreadable ? "Assign all columns of the row, or delete it."
                                : "Assign that column too, or delete the row.");
        }
    }

    /// Adds the old record's undeclared members to an updated row. `rest` also has the values that
    /// do not fit their columns, which are preserved unless the statement assigns them, and the
    /// STRUCTs with undeclared members, which are preserved unless the statement changes them.
    std::string with_rest(ClientContext& context, WriteState& state, idx_t row, std::string value,
                          std::string rest) const {
        for (idx_t i = 0; !rest.empty() && i < state.rows.ColumnCount(); ++i) {
            const std::string& name =
                table_.topic()->fields[field_index(table_.sources()[i])].member();
            if (!builtins::member_of(rest, name)) continue;
            const duckdb::Value old =
                decode(context, state, {.value = rest}).chunk().GetValue(i, 0);
            const bool is_cleared =
                old.IsNull() && !layout_.is_assigned.empty() && layout_.is_assigned[i];
            std::string& outdated =
                !is_cleared && duckdb::Value::NotDistinctFrom(old, state.rows.GetValue(i, row))
                    ? value
                    : rest;
            outdated = without_member(outdated, name);
        }
        return join_objects(std::move(value), rest);
    }

    std::string rest_in(ClientContext& context, WriteState& state,
                        const duckdb::Value& json) const {
        if (json.IsNull()) return {};
        const idx_t column = table_.sources().size() + static_cast<idx_t>(RowPart::kRest);
        const std::string& text = duckdb::StringValue::Get(json);
        // Reject a value that is too long for `KeyedRows` to decode.
        check_value_size(4 * text.size());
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

    void check_new(ClientContext& context, LogTransaction& transaction,
                   const RowChanges& state) const {
        const contract::TopicPtr& topic = table_.topic();
        const Changes& changes = transaction.changes(topic);
        std::unordered_set<std::string_view> added;
        std::vector<std::string> unknown;
        for (const RowChange& row : state.inserted) {
            const RowChange* const own = changes.find(row.key);
            if (!added.insert(row.key).second || (own != nullptr && own->value))
                reject_duplicate_key(*topic, row.key);
            if (own == nullptr) unknown.push_back(row.key);
        }
        check_absent(context, transaction, unknown);
    }

    /// Rejects a key that has a row in the snapshot.
    void check_absent(ClientContext& context, LogTransaction& transaction,
                      const std::vector<std::string>& keys) const {
        const contract::TopicPtr& topic = table_.topic();
        // The lock or the commit detects a duplicate key, so an autocommit statement searches for
        // the duplicate only when it is retried.
        const RunningStatement& statement = transaction.session().statement;
        if (context.transaction.IsAutoCommit() && !statement.is_rerun) return;
        const auto found = find_row(context, table_, keys);
        if (!found) return;
        if (statement.can_restart) {
            // Wait for a transaction that may be deleting the row.
            TransactionLocks& locks = transaction.locks();
            const auto grants =
                locks.lock_rows(transaction, topic, {contract::LockMode::kShared}, {&*found, 1});
            if (grants[0].latest == contract::kNoRecord) locks.reject_stale(*topic);
        }
        reject_duplicate_key(*topic, *found);
    }

    KeyedTable& table_;
    Layout layout_;
    bool has_row_ids_;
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
        writer_.take_new_rows(context.client, chunk, input.global_state.Cast<WriteState>());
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

/// DuckDB writes the matched rows of a chunk before the others. This keeps the order of the input,
/// by passing on each run of matched or unmatched rows as a chunk of its own.
class OrderedMerge : public duckdb::PhysicalMergeInto {
  public:
    using PhysicalMergeInto::PhysicalMergeInto;

    duckdb::SinkResultType Sink(duckdb::ExecutionContext& context, DataChunk& chunk,
                                duckdb::OperatorSinkInput& input) const override {
        if (!return_chunk) return PhysicalMergeInto::Sink(context, chunk, input);
        chunk.Flatten();
        const duckdb::ValidityMask& matched =
            duckdb::FlatVector::Validity(chunk.data[row_id_index]);
        for (idx_t first = 0, end = 0; first < chunk.size(); first = end) {
            while (end < chunk.size() && matched.RowIsValid(end) == matched.RowIsValid(first))
                ++end;
            DataChunk run;
            run.InitializeEmpty(chunk.GetTypes());
            run.Slice(chunk, duckdb::SelectionVector(first, end - first), end - first);
            const duckdb::SinkResultType result = PhysicalMergeInto::Sink(context, run, input);
            DLOG_ASSERT(result == duckdb::SinkResultType::NEED_MORE_INPUT);
        }
        return duckdb::SinkResultType::NEED_MORE_INPUT;
    }
};

bool has_join(const duckdb::PhysicalOperator& rows) {
    using enum duckdb::PhysicalOperatorType;
    constexpr std::array kRowByRow{PROJECTION, FILTER, TABLE_SCAN, COLUMN_DATA_SCAN, UNION};
    for (const duckdb::PhysicalOperator& child : rows.children)
        if (has_join(child)) return true;
    return !std::ranges::contains(kRowByRow, rows.type);
}

std::vector<idx_t> columns_in_order(const KeyedTable& table) {
    std::vector<idx_t> columns(table.sources().size());
    for (idx_t i = 0; i < columns.size(); ++i) columns[i] = i;
    return columns;
}

/// Returns each table column's position in an UPDATE's chunk. `BindUpdateConstraints` adds them
/// all.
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

std::vector<bool> assigned_columns(
    const KeyedTable& table, const duckdb::vector<duckdb::PhysicalIndex>& columns,
    const duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& expressions) {
    std::vector<bool> is_assigned(table.sources().size());
    for (idx_t i = 0; i < columns.size(); ++i)
        is_assigned.at(columns[i].index) = expressions[i]->GetAlias() == KeyedTable::kAssignedAlias;
    return is_assigned;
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
            layout.is_assigned = assigned_columns(table, action.columns, action.expressions);
            break;
        case duckdb::MergeActionType::MERGE_DELETE:
            if (op.return_chunk) reject("MERGE with a DELETE action does not support RETURNING");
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
    if (op.return_chunk) types.pop_back();  // the action column, which the merge operator adds
    result->op = planner.Make<WriteOperator>(std::move(types), op.EstimateCardinality(context),
                                             table, std::move(layout));
    return result;
}

}  // namespace

RowChange deletion_at(LogTransaction& transaction, const contract::TopicPtr& topic, std::string key,
                      std::int32_t partition, std::int64_t offset) {
    RowChange old{std::move(key), offset};
    // If the key's text form has escapes, the original bytes must be read from the log.
    if (offset >= 0 && old.key.contains("\\x")) {
        const auto cursor = transaction.log().read(
            {.topic = topic,
             .partition = partition,
             .range = transaction.range_of(topic, partition).part(offset, offset + 1)});
        const contract::RecordsPtr records = value_or_raise(cursor->next());
        if (records) old.key = records->all().front().key;
    }
    old.misplaced = misplaced_in(*topic, partition, old.key);
    return old;
}

void change_row(ClientContext& context, KeyedTable& table, Action action, DataChunk& row,
                std::vector<bool> is_assigned) {
    const RowWriter writer(table, {.action = action,
                                   .columns = columns_in_order(table),
                                   .is_assigned = std::move(is_assigned),
                                   .row_ids = row_ids_from(table.sources().size())});
    WriteState state(context, table);
    writer.take(context, row, state);
    writer.finish(context, state);
}

void insert_copies(ClientContext& context, KeyedTable& table, duckdb::ColumnDataCollection& rows) {
    const RowWriter writer(
        table, {.columns = columns_in_order(table), .original = table.sources().size()});
    WriteState state(context, table);
    if (state.stored) state.stored->check_all();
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
               .is_assigned = assigned_columns(table, op.columns, op.expressions),
               .row_ids = row_ids_from(rows.types.size() - KeyedTable::kRowIds),
               .is_returning = op.return_chunk,
               .may_repeat_rows = has_join(rows)});
    write.children.push_back(rows);
    return write;
}

duckdb::PhysicalOperator& plan_keyed_delete(duckdb::PhysicalPlanGenerator& planner,
                                            duckdb::LogicalDelete& op,
                                            duckdb::PhysicalOperator& rows) {
    auto& table = op.table.Cast<KeyedTable>();
    // `return_deleted` adds the row's columns after its row ids.
    const auto position = [&](idx_t i) {
        return op.expressions.at(i)->Cast<duckdb::BoundReferenceExpression>().index;
    };
    Layout layout{.action = Action::kDelete,
                  .is_returning = op.return_chunk,
                  .may_repeat_rows = has_join(rows)};
    // The row id columns need not be adjacent, because the WHERE condition may already have
    // selected one of them.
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
    auto& merge = planner.Make<OrderedMerge>(op.types, std::move(actions), op.row_id_start,
                                             op.source_marker, false, op.return_chunk);
    merge.children.push_back(rows);
    return merge;
}

}  // namespace dlog::duck
