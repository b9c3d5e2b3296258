#include "session/constraint_checks.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <tuple>
#include <utility>

#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/violations.h"
#include "duck/errors.h"
#include "duck/missing_entries.h"
#include "duck/transaction_hooks.h"
#include "duck/types/sort_key.h"
#include "operators/held_writes.h"
#include "operators/keyed_scan.h"
#include "operators/upserts.h"
#include "session/conflict_retries.h"
#include "session/conflict_table.h"
#include "session/constraint_keys.h"
#include "session/row_ids.h"
#include "session/session.h"
#include "session/transaction_block.h"
#include "tables/table_expressions.h"
#include "tables/written_rows.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::StatementType;
using schema::Constraint;
using schema::ConstraintKind;
using schema::KeyAction;

/// Up to this many referenced keys are looked up one by one, without a query plan.
constexpr std::size_t kLookupsMax = 64;

/// Identifies a pending check: the table, the constraint name, and whether the keys were removed
/// from a referenced table.
using Check = std::tuple<std::string, std::string, bool>;
using Checks = std::map<Check, Keys>;

std::string comma_separated(const std::vector<std::string>& parts) {
    std::string text;
    for (const std::string& part : parts) text += (text.empty() ? "" : ", ") + part;
    return text;
}

std::vector<std::string> all_quoted(std::vector<std::string> names) {
    for (std::string& name : names) name = ddl::quoted(name);
    return names;
}

std::string table_sql(const std::string& name) {
    return "public." + ddl::quoted(name);
}

contract::TopicPtr find_topic(ClientContext& context, const std::string& name) {
    return value_or_raise(log_of(context).find(name));
}

/// Validates the foreign key, because topic settings can be edited by hand.
void check_columns(const Constraint& key) {
    if (key.columns.size() == key.table_columns.size()) return;
    raise(sqlstate::kInvalidForeignKey,
          "foreign key \"" + key.name + "\" does not name its referenced columns");
}

/// Returns nullopt if the table or the constraint no longer exists. Throws if the table is hidden
/// from the user, because its constraint still applies.
std::optional<Constraint> find_constraint(ClientContext& context, const std::string& table,
                                          const std::string& name) {
    const contract::TopicPtr topic = find_topic(context, table);
    contract::Log& log = *SessionState::of(context)->log;
    if (!topic && !value_or_raise(log.may_know(table))) raise(ddl::hidden_reference());
    const Constraints all = topic ? constraints_of(topic) : nullptr;
    if (!all) return std::nullopt;
    const auto found = std::ranges::find_if(*all, [&](const Constraint& each) {
        return each.name == name && (each.is_unique || each.kind == ConstraintKind::kForeignKey);
    });
    if (found == all->end()) return std::nullopt;
    if (!found->is_unique) check_columns(*found);
    return *found;
}

/// Validates the expression, because topic settings can be edited by hand. Returns it in a form
/// that is safe to embed in a statement.
std::string checked_sql(ClientContext& context, const contract::TopicPtr& table,
                        const std::string& sql) {
    if (sql.empty()) return "true";
    context.RunFunctionInTransaction([&] { check_row_expression(context, table, sql); });
    return '(' + sql + "\n)";
}

std::vector<std::string> unique_sql(ClientContext& context, const contract::TopicPtr& table,
                                    const Constraint& unique) {
    std::vector<std::string> keys = ddl::unique_keys(unique);
    for (std::size_t i = 0; i < keys.size(); ++i)
        if (unique.columns[i].empty()) keys[i] = checked_sql(context, table, keys[i]);
    return keys;
}

/// Whether the keys are values of the table's primary key, with its columns' order and types.
bool are_primary_keys(KeyedTable& table, const Constraint& key, const Keys& keys) {
    std::vector<std::string> columns;
    for (const std::size_t column : table.key_columns())
        columns.push_back(table.GetColumn(duckdb::LogicalIndex(column)).Name());
    const auto has_type = [&](const duckdb::Value& value, const std::string& column) {
        return value.type() == table.GetColumn(column).Type();
    };
    return columns == key.table_columns && std::ranges::all_of(keys, [&](const Key& each) {
               return std::ranges::equal(each, columns, has_type);
           });
}

/// Waits for the transactions that have locked a referenced row FOR UPDATE, and makes later ones
/// wait.
void lock_referenced_rows(ClientContext& context, const Constraint& key, const Keys& keys) {
    LogTransaction& transaction = LogTransaction::of(context);
    contract::TopicPtr topic;
    std::vector<std::string> rows;
    context.RunFunctionInTransaction([&] {
        KeyedTable* const table = find_keyed_table(context, "public", key.table);
        if (table == nullptr) return;
        topic = table->topic();
        if (!are_primary_keys(*table, key, keys)) return;
        for (const Key& each : keys) rows.push_back(record_key_of(*table, each));
    });
    if (!topic || topic->is_live() || !transaction.locks().has_capacity(*topic, keys.size()))
        return;
    // If a column hides the key, FOR UPDATE is rejected, so there is nothing to wait for.
    if (rows.empty() && topic->find_field(topic->key_column()) != nullptr) return;
    if (rows.empty()) {
        if (transaction.can_renew_snapshot()) transaction.read_latest();
        const std::string condition = is_among(context, all_quoted(key.table_columns), keys);
        for (const Key& row :
             run_inner_rows(context, std::string("SELECT ") + topic->key_column() + " FROM " +
                                         table_sql(key.table) + " WHERE " + condition))
            rows.push_back(row.at(0).ToString());
    }
    (void)transaction.locks().lock_rows(transaction, topic, {locking::kKeyShare}, rows);
}

/// Returns the keys that the referenced table lacks, or nullopt if its index cannot be used.
std::optional<Keys> look_up_missing(ClientContext& context, const Constraint& key,
                                    const Keys& keys) {
    KeyedTable* const table = find_keyed_table(context, "public", key.table);
    if (table == nullptr || keys.size() > kLookupsMax || !are_primary_keys(*table, key, keys))
        return std::nullopt;
    Keys missing;
    for (const Key& each : keys) {
        const FoundRow found = look_up_row(context, *table, each, {0});
        if (!found.is_known) return std::nullopt;
        if (!found.row) missing.push_back(each);
    }
    return missing;
}

Keys find_missing(ClientContext& context, const Constraint& key, const Keys& keys) {
    std::optional<Keys> missing;
    context.RunFunctionInTransaction([&] { missing = look_up_missing(context, key, keys); });
    if (missing) return *std::move(missing);
    const std::vector<std::string> columns = all_quoted(key.table_columns);
    return surplus(keys, run_inner_rows(context, "SELECT " + comma_separated(columns) + " FROM " +
                                                     table_sql(key.table) + " WHERE " +
                                                     is_among(context, columns, keys)));
}

/// Returns one of the keys that a row of the table references, or an empty list.
Keys find_referring(ClientContext& context, const std::string& table, const Constraint& key,
                    const Keys& keys) {
    const std::vector<std::string> columns = all_quoted(key.columns);
    return run_inner_rows(context, "SELECT " + comma_separated(columns) + " FROM " +
                                       table_sql(table) + " WHERE " +
                                       is_among(context, columns, keys) + " LIMIT 1");
}

/// Checks the current state of the tables, so keys from rolled-back changes are harmless.
void verify_constraints(ClientContext& context, const Check& check, const Keys& listed,
                        bool is_deferred) {
    const auto& [table, name, is_removal] = check;
    const auto constraint = find_constraint(context, table, name);
    if (!constraint) return;
    Keys keys = surplus(listed, {});
    // The transaction may have reused the name for another constraint.
    std::erase_if(keys, [&](const Key& key) { return key.size() != constraint->columns.size(); });
    if (keys.empty()) return;
    if (constraint->is_unique) {
        const contract::TopicPtr topic = find_topic(context, table);
        if (!topic) return;
        const std::vector<std::string> columns = unique_sql(context, topic, *constraint);
        const std::string condition = checked_sql(context, topic, constraint->condition);
        const Keys twice = run_inner_rows(
            context, "SELECT " + comma_separated(columns) + " FROM " + table_sql(table) +
                         " WHERE " + condition + " AND " + is_among(context, columns, keys) +
                         " GROUP BY " + comma_separated(columns) + " HAVING count(*) > 1 LIMIT 1");
        if (!twice.empty()) raise(ddl::duplicate_key(*constraint, shown_key(twice[0])));
        return;
    }
    if (is_deferred && !is_removal) lock_referenced_rows(context, *constraint, keys);
    const Keys missing = find_missing(context, *constraint, keys);
    if (missing.empty()) return;
    const Keys found = find_referring(context, table, *constraint, missing);
    if (found.empty()) return;
    raise((is_removal ? ddl::referenced_key : ddl::missing_key)(table, *constraint,
                                                                shown_key(found[0])));
}

void add_keys(Checks& checks, const Check& check, Keys keys) {
    if (!keys.empty()) std::ranges::move(keys, std::back_inserter(checks[check]));
}

/// The checks deferred until COMMIT, and the modes set by SET CONSTRAINTS.
class Deferred : public TransactionPart, public duckdb::ClientContextState {
  public:
    /// Unlike `of`, this does not join the transaction.
    static duckdb::shared_ptr<Deferred> find(DuckSession& session) {
        return session.context().registered_state->GetOrCreate<Deferred>("dlog_deferred");
    }
    static Deferred& of(DuckSession& session) {
        const auto state = find(session);
        if (!std::exchange(state->has_joined_, true))
            session.block().join({state.get(), [state](TransactionPart*) {}});
        return *state;
    }

    [[nodiscard]] bool defers(const Constraint& constraint) const {
        const auto named = by_name_.find(lower_ascii(constraint.name));
        return named != by_name_.end() ? named->second : all_.value_or(constraint.is_deferred);
    }
    void add(const Check& check, Keys keys) { add_keys(checks_, check, std::move(keys)); }
    void set(const std::vector<std::string>& names, bool is_deferred) {
        if (names.empty()) {
            all_ = is_deferred;
            by_name_.clear();
        }
        for (const std::string& name : names) by_name_[lower_ascii(name)] = is_deferred;
    }
    /// Keeps the checks, since a rollback to a savepoint may restore a violation that was fixed
    /// earlier.
    void check(DuckSession& session, const std::vector<std::string>& names) const {
        const CheckingScope scope(session.context(), Checking::kNobody);
        for (const auto& [check, keys] : checks_) {
            const auto is_it = [&](const auto& name) {
                return equal_ignoring_case(name, std::get<1>(check));
            };
            if (names.empty() || std::ranges::any_of(names, is_it))
                verify_constraints(session.context(), check, keys, true);
        }
    }

    void postpone(const Check& check, Keys keys) { add_keys(postponed_, check, std::move(keys)); }
    [[nodiscard]] bool has_postponed() const { return !postponed_.empty(); }
    void check_postponed(DuckSession& session) {
        const CheckingScope scope(session.context(), Checking::kNobody);
        for (const auto& [check, keys] : postponed_)
            verify_constraints(session.context(), check, keys, false);
        postponed_.clear();
    }

    void before_commit(DuckSession& session) override {
        check_postponed(session);
        check(session, {});
    }
    void end() override {
        postponed_.clear();
        checks_.clear();
        set({}, false);
        all_.reset();
        has_joined_ = false;
    }

    /// See `set_partial_write`.
    bool is_partial_write = false;

  private:
    Checks postponed_;
    Checks checks_;
    std::optional<bool> all_;
    std::map<std::string, bool> by_name_;
    bool has_joined_ = false;
};

/// Runs the constraint checks and referential actions after one statement.
class Checker {
  public:
    Checker(DuckSession& session, bool has_conflict_clause)
        : session_(session),
          context_(session.context()),
          has_conflict_clause_(has_conflict_clause) {}

    /// Referential actions write more rows, which `take_written` returns afterwards.
    void look_at(const WrittenRows& rows) {
        for (const Constraint& constraint : *rows.constraints) {
            if (constraint.is_unique) look_at_unique(rows, constraint);
            if (constraint.kind == ConstraintKind::kCheck) check_condition(rows, constraint);
            if (constraint.kind == ConstraintKind::kForeignKey)
                look_at_references(rows, constraint);
            if (constraint.kind == ConstraintKind::kReferencedBy) look_at_removed(rows, constraint);
        }
    }

    void verify_all() const {
        for (const auto& [check, keys] : checks_) verify_constraints(context_, check, keys, false);
    }

  private:
    [[nodiscard]] bool defers(const Constraint& constraint) const {
        return constraint.is_deferrable && Deferred::of(session_).defers(constraint);
    }

    void add(const Check& check, const Constraint& constraint, Keys keys, bool may_wait = true) {
        if (may_wait && defers(constraint))
            return Deferred::of(session_).add(check, std::move(keys));
        add_keys(checks_, check, std::move(keys));
    }

    /// Returns a FROM item that reads the rows under their table's name.
    std::string offered(const WrittenRows& written, const RowsPtr& rows) const {
        offer_rows(context_, written.names, rows, written.topic);
        return std::string(kOfferedRows) + " AS " + ddl::quoted(written.topic->name);
    }

    void check_condition(const WrittenRows& rows, const Constraint& check) const {
        if (!rows.after) return;
        const Keys failed = run_inner_rows(
            context_, "SELECT * FROM " + offered(rows, rows.after) + " WHERE NOT " +
                          checked_sql(context_, rows.topic, check.condition) + " LIMIT 1");
        if (!failed.empty())
            raise(ddl::failed_check(rows.topic->name, check, shown_key(failed[0])));
    }

    Keys unique_keys(const WrittenRows& written, const RowsPtr& rows,
                     const Constraint& unique) const {
        if (!rows) return {};
        const bool is_plain =
            unique.condition.empty() && std::ranges::count(unique.columns, "") == 0;
        Keys keys =
            is_plain
                ? keys_in(rows, written.names, unique.columns)
                : run_inner_rows(context_,
                                 "SELECT " +
                                     comma_separated(unique_sql(context_, written.topic, unique)) +
                                     " FROM " + offered(written, rows) + " WHERE " +
                                     checked_sql(context_, written.topic, unique.condition));
        if (!unique.has_equal_nulls) std::erase_if(keys, has_null);
        return keys;
    }

    void look_at_unique(const WrittenRows& rows, const Constraint& unique) {
        const Keys before = unique_keys(rows, rows.before, unique);
        const Keys after = unique_keys(rows, rows.after, unique);
        Keys added = surplus(after, before);
        // With a deferrable constraint, another row may still have a key that this row loses, so no
        // key is released.
        claim_keys(context_, rows.topic->name, unique.name, added,
                   unique.is_deferrable ? Keys() : surplus(before, after), has_conflict_clause_);
        add({rows.topic->name, unique.name, false}, unique, std::move(added));
    }

    /// Casts the keys to the types of the referenced columns. Throws if a value does not fit.
    void cast_keys(const std::string& table, const Constraint& key, Keys& keys) const {
        const contract::TopicPtr referenced = find_topic(context_, key.table);
        if (!referenced)
            explain_missing(*session_.state().log,
                            duckdb::EntryLookupInfo(duckdb::CatalogType::TABLE_ENTRY, key.table));
        // The referenced table must list the foreign key too. Otherwise a user could create a table
        // with a foreign key to any table, and learn its keys from which writes by others succeed.
        const Constraints lines = constraints_of(referenced);
        const Constraint line{
            .name = key.name, .kind = ConstraintKind::kReferencedBy, .table = table};
        if (!lines || std::ranges::count(*lines, line) == 0)
            raise(sqlstate::kObjectNotInPrerequisiteState,
                  "table " + ddl::quoted(key.table) + " has no record of the foreign key " +
                      ddl::quoted(key.name),
                  "Drop the constraint, and add it again with ALTER TABLE.");
        for (std::size_t i = 0; i < key.table_columns.size(); ++i) {
            const contract::Field* const field = referenced->find_field(key.table_columns[i]);
            if (field == nullptr) raise(ddl::missing_key(table, key, shown_key(keys[0])));
            duckdb::LogicalType type;
            context_.RunFunctionInTransaction([&] { type = type_of(context_, *field); });
            for (Key& each : keys) {
                duckdb::Value cast;
                std::string reason;
                if (!each[i].DefaultTryCastAs(type, cast, &reason) || cast != each[i])
                    raise(ddl::missing_key(table, key, shown_key(each)));
                each[i] = canonical_value(cast);  // A primary key is looked up by its text.
            }
        }
    }

    void look_at_references(const WrittenRows& rows, const Constraint& key) {
        Keys added = surplus(keys_in(rows.after, rows.names, key.columns),
                             keys_in(rows.before, rows.names, key.columns));
        std::erase_if(added, has_null);
        if (added.empty()) return;
        check_columns(key);
        cast_keys(rows.topic->name, key, added);
        // The lock precedes the claim, because its holder may go on to delete the row. A deferred
        // key locks later, or two transactions that go on to lock the row would deadlock.
        if (!defers(key)) lock_referenced_rows(context_, key, added);
        claim_references(context_, rows.topic->name, key, added);
        const Check check{rows.topic->name, key.name, false};
        if (key.table == rows.topic->name && !defers(key) &&
            Deferred::find(session_)->is_partial_write)
            return Deferred::of(session_).postpone(check, std::move(added));
        add(check, key, std::move(added));
    }

    void look_at_removed(const WrittenRows& rows, const Constraint& line) {
        if (!rows.before) return;
        const auto key = find_constraint(context_, line.table, line.name);
        if (!key || key->is_unique || key->table != rows.topic->name) return;
        const Keys before = keys_in(rows.before, rows.names, key->table_columns);
        const Keys after = keys_in(rows.after, rows.names, key->table_columns);
        Keys removed;
        Keys moves;  // each has the old values, then the new ones
        for (std::size_t i = 0; i < before.size(); ++i) {
            if (has_null(before[i]) || (rows.after && key_text(before[i]) == key_text(after.at(i))))
                continue;
            removed.push_back(before[i]);
            if (rows.after)
                std::ranges::copy(after[i], back_inserter(moves.emplace_back(before[i])));
        }
        if (removed.empty()) return;
        claim_referenced(context_, line.table, *key, removed);
        if (checking_of(context_) == Checking::kClaimed) return;
        const KeyAction action = rows.after ? key->on_update : key->on_delete;
        act(line.table, *key, action, removed, moves);
        add({line.table, key->name, true}, *key, std::move(removed),
            action != KeyAction::kRestrict);
    }

    void act(const std::string& table, const Constraint& key, KeyAction action, const Keys& removed,
             const Keys& moves) const {
        if (action == KeyAction::kNoAction || action == KeyAction::kRestrict) return;
        // A table without a key needs row ids for every UPDATE and DELETE, even of zero rows.
        if (const contract::TopicPtr topic = find_topic(context_, table); !topic->is_keyed()) {
            if (find_referring(context_, table, key, removed).empty()) return;
            if (!topic->is_stream()) give_row_ids(session_, table);
        }
        const std::vector<std::string> columns = all_quoted(key.columns);
        const bool is_moved = action == KeyAction::kCascade && !moves.empty();
        std::vector<std::string> assignments;
        std::string pairs;
        for (std::size_t i = 0; i < columns.size(); ++i) {
            const std::string value = is_moved ? "dlog_" + std::to_string(columns.size() + i)
                                      : action == KeyAction::kSetNull ? "NULL"
                                                                      : "DEFAULT";
            assignments.push_back(columns[i] + " = " + value);
            pairs += (i == 0 ? "" : " AND ") + columns[i] + " = dlog_" + std::to_string(i);
        }
        const std::string update =
            "UPDATE " + table_sql(table) + " SET " + comma_separated(assignments);
        if (is_moved) {
            offer_keys(context_, moves);
            run_inner_rows(context_, update + " FROM " + kOfferedRows + " WHERE " + pairs);
            return;
        }
        const std::string change =
            action == KeyAction::kCascade ? "DELETE FROM " + table_sql(table) : update;
        run_inner_rows(context_, change + " WHERE " + is_among(context_, columns, removed));
    }

    DuckSession& session_;
    ClientContext& context_;
    const bool has_conflict_clause_;
    Checks checks_;
};

/// Checks `rows`, and then all other rows in the session's queue.
void check_written_rows(DuckSession& session, std::optional<WrittenRows> rows,
                        bool has_conflict_clause) {
    Checker checker(session, has_conflict_clause);
    for (; rows; rows = take_written(session.context())) {
        // Stale rows must restart the statement before they can violate a constraint.
        session.state().locks.acquire(LogTransaction::of(session.context()));
        checker.look_at(*rows);
    }
    checker.verify_all();
}

}  // namespace

void write_checked(DuckSession& session, const duckdb::SQLStatement& statement,
                   const std::function<void()>& write) {
    ClientContext& context = session.context();
    const std::string target = write_target_of(statement).table;
    if (target.empty() || checking_of(context) == Checking::kWaived) return write();
    if (HeldWrites* const held = HeldWrites::of(context)) {
        write();
        while (auto rows = take_written(context))
            held->hold([&context, rows] { add_written(context, *rows); });
        return;
    }
    // Most tables have no constraints, and their statements need no BEGIN and COMMIT.
    const auto has_constraints = [&] {
        const contract::TopicPtr topic = value_or_raise(session.state().log->find(target));
        return topic && constraints_of(topic);
    };
    if (session.transaction() == contract::TransactionState::kNone && !has_constraints()) {
        try {
            return write();
        } catch (const std::exception& thrown) {
            // `RowCollector` rejects the write if the table got a constraint during a lock wait.
            const contract::Error error = error_from(duckdb::ErrorData(thrown), {});
            if (error.sqlstate != sqlstate::kFeatureNotSupported || !has_constraints()) throw;
        }
    }
    run_in_block(session, StatementKind::kQuery, [&] {
        const CheckingScope scope(context, std::max(checking_of(context), Checking::kAfterward));
        write();
        check_written_rows(
            session, take_written(context),
            conflict_clause_of(context, statement).action != duckdb::OnConflictAction::THROW);
    });
}

void write_rows_checked(DuckSession& session, const std::function<void()>& write,
                        bool has_conflict_clause) {
    ClientContext& context = session.context();
    const CheckingScope scope(context, std::max(checking_of(context), Checking::kAfterward));
    write();
    check_written_rows(session, take_written(context), has_conflict_clause);
}

void set_partial_write(DuckSession& session, bool is_partial) {
    Deferred::find(session)->is_partial_write = is_partial;
}

void check_partial_writes(DuckSession& session) {
    const auto deferred = Deferred::find(session);
    if (deferred->has_postponed())
        run_in_block(session, StatementKind::kQuery, [&] { deferred->check_postponed(session); });
}

void defer_constraints(DuckSession& session, const std::vector<std::string>& names,
                       bool is_deferred) {
    Deferred& deferred = Deferred::of(session);
    deferred.set(names, is_deferred);
    if (!is_deferred) deferred.check(session, names);
}

void check_deferred(DuckSession& session) {
    Deferred::of(session).check(session, {});
}

}  // namespace dlog::duck
