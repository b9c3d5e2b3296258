#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/generated.h"
#include "ddl/recorded_columns.h"
#include "ddl/relations.h"
#include "ddl/rewrites.h"
#include "ddl/sequences.h"
#include "ddl/settings.h"
#include "ddl/syntax.h"
#include "ddl/tables.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "schema/sql_parts.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Executes the actions of one ALTER TABLE statement, saving the table after each.
class Alteration {
  public:
    Alteration(Database& database, SqlReader& reader, Table table)
        : database_(database), reader_(reader), table_(std::move(table)) {}

    Done run() {
        do {
            DLOG_TRY(run_action());
            DLOG_TRY(save_table(database_, table_));
        } while (reader_.take_sign(','));
        return expect_end(reader_);
    }

  private:
    Done run_action() {
        // pg_dump writes ALTER TABLE for the owner of a materialized view too.
        if (reader_.take({"owner", "to"})) return change_owner();
        DLOG_TRY(check_not_live(*table_.topic));
        if (SqlReader ahead = reader_; !ahead.take({"rename", "to"}))
            DLOG_TRY(check_not_external(*table_.topic, "alter"));
        if (reader_.take({"add"})) return is_at_constraint(reader_) ? add_rule() : add_field();
        if (reader_.take({"drop", "constraint"})) return drop_rule();
        if (reader_.take({"drop"})) return drop_field();
        if (reader_.take({"validate", "constraint"})) return validate_rule();
        if (reader_.take({"rename"})) return rename();
        if (reader_.take({"set", "with", "rowid"})) return add_row_ids(database_, table_);
        if (SqlReader ahead = reader_; ahead.take({"set"}) && ahead.peek().is_sign('(')) {
            reader_ = ahead;
            DLOG_TRY_ASSIGN(Settings settings, read_settings(database_, reader_));
            return change_settings(database_, table_, std::move(settings));
        }
        if (take_storage_action()) return {};
        if (reader_.take({"alter"}) && !reader_.peek().is("constraint")) return alter_field();
        if (reader_.peek().kind != SqlToken::Kind::kWord) return syntax_error(reader_);
        return reject_action();
    }

    /// Dumps have these actions. They tune PostgreSQL's storage and replication, and change no
    /// result, so they are ignored.
    bool take_storage_action() {
        if (!reader_.take({"replica", "identity"}) && !reader_.take({"cluster", "on"}) &&
            !reader_.take({"set", "without", "cluster"}) &&
            !reader_.take({"set", "without", "oids"}) && !reader_.take({"set", "logged"}) &&
            !reader_.take({"set", "unlogged"}))
            return false;
        (void)schema::take_until(reader_);
        return true;
    }

    Failure reject_action() const {
        return reject("unsupported ALTER TABLE action: " + upper_ascii(reader_.peek().value()),
                      "It can add, drop, change and rename columns and constraints, rename the "
                      "table, and SET (name = value) for the topic's settings.");
    }

    Done change_owner() {
        DLOG_TRY(set_owner(database_, table_.topic, reader_));
        DLOG_TRY_ASSIGN(table_, read_table(database_, table_.name));
        return {};
    }

    Result<contract::Field*> read_field() {
        DLOG_TRY_ASSIGN(const std::string name, read_name(reader_));
        return table_.field(name);
    }

    Done add_field() {
        reader_.take({"column"});
        const bool is_optional = reader_.take({"if", "not", "exists"});
        DLOG_TRY_ASSIGN(ColumnDefinition column, read_column(database_, reader_));
        const std::string& name = column.field.name;
        if (is_optional && table_.field(name)) {
            database_.notice("column " + quoted(name) + " already exists, skipping");
            return {};
        }
        DLOG_TRY(add_column(database_, table_, column));
        const contract::Field field = table_.fields.back();
        if (field.is_generated()) DLOG_TRY(apply_generation(database_, table_, name));
        std::vector<Constraint>& constraints = column.constraints;
        sort_for_adding(constraints);
        if (!constraints.empty() && constraints[0].kind == ConstraintKind::kPrimaryKey) {
            DLOG_TRY(add_primary_key(database_, table_, std::move(constraints[0]), name));
            constraints.erase(constraints.begin());
        } else if (!field.default_value.empty()) {
            if (!column.member.empty())
                return reject(
                    "a column cannot be added with both MEMBER and a default, which "
                    "would overwrite the member's values",
                    "Add the column, then use ALTER COLUMN ... SET DEFAULT.");
            DLOG_TRY(fill_column(database_, table_, name));
        }
        DLOG_TRY(save_table(database_, table_));
        if (field.is_required) DLOG_TRY(check_filled(database_, table_, name));
        DLOG_TRY(check_domain_values(database_, table_.name, field));
        for (Constraint& constraint : constraints)
            DLOG_TRY(add_constraint(database_, table_, std::move(constraint)));
        return {};
    }

    Done drop_field() {
        reader_.take({"column"});
        const bool is_optional = reader_.take({"if", "exists"});
        const auto field = read_field();
        const bool cascades = take_cascade(reader_);
        if (!field && is_optional && field.error().sqlstate == sqlstate::kUndefinedColumn) {
            database_.notice(field.error().message + ", skipping");
            return {};
        }
        if (!field) return Failure(field.error());
        const std::string name = (*field)->name;
        if (!cascades) DLOG_TRY(check_no_view(database_, table_.name, name));
        if ((*field)->is_key) DLOG_TRY(drop_primary_key(database_, table_, cascades));
        return drop_column(name, cascades);
    }

    Done drop_column(const std::string& name, bool cascades) {
        DLOG_TRY_ASSIGN(const auto users, generated_from(database_, table_, name));
        for (const std::string& user : users) {
            if (!cascades)
                return fail(sqlstate::kDependentObjectsStillExist,
                            "cannot drop column " + quoted(name) + " because generated column " +
                                quoted(user) + " depends on it",
                            "Use DROP ... CASCADE to drop the dependent objects too.");
            database_.notice("drop cascades to column " + quoted(user));
            DLOG_TRY(drop_dependents(user, cascades));
            remove_column(table_, user);
        }
        DLOG_TRY(drop_dependents(name, cascades));
        remove_column(table_, name);
        return {};
    }

    /// As in PostgreSQL, dropping a column drops the table's constraints and indexes on it.
    Done drop_dependents(const std::string& column, bool cascades) {
        for (const Constraint& constraint : std::vector(table_.constraints)) {
            DLOG_TRY_ASSIGN(const bool is_used, uses_column(database_, table_, constraint, column));
            if (!is_used) continue;
            if (constraint.kind == ConstraintKind::kIdentity)
                std::erase(table_.constraints, constraint);
            else
                DLOG_TRY(drop_constraint(database_, table_, constraint.name, cascades));
        }
        std::erase_if(table_.indexes, [&](const schema::Index& index) {
            return index.label.empty() && std::ranges::any_of(index.columns, [&](const auto& one) {
                       return equal_ignoring_case(one.name, column);
                   });
        });
        table_.set_comment("column", column, "");
        return drop_sequences_of(column, cascades);
    }

    Done drop_sequences_of(const std::string& column, bool cascades = false) {
        DLOG_TRY_ASSIGN(const auto sequences, owned_sequences(database_, table_.name, column));
        for (const contract::TopicPtr& sequence : sequences) {
            DLOG_TRY(detach_sequence(database_, sequence, cascades, {table_.name}));
            DLOG_TRY(database_.drop(sequence));
        }
        return {};
    }

    Done alter_field() {
        reader_.take({"column"});
        DLOG_TRY_ASSIGN(contract::Field* const field, read_field());
        if (reader_.take({"set", "data", "type"}) || reader_.take({"type"})) {
            const std::string name = field->name;
            DLOG_TRY(retype(*field));
            DLOG_TRY(save_table(database_, table_));
            return record_columns_above(database_, table_.name, name);
        }
        if (reader_.take({"set", "statistics"}) || reader_.take({"set", "storage"}) ||
            reader_.take({"set", "compression"}))  // See take_storage_action.
            return schema::take_until(reader_).empty() ? syntax_error(reader_) : Done();
        if (SqlReader ahead = reader_;
            (ahead.take({"set"}) || ahead.take({"reset"})) && schema::take_bracketed(ahead)) {
            reader_ = ahead;  // The only options of a column are estimates for the planner.
            return {};
        }
        if (reader_.take({"set", "not", "null"})) {
            field->is_required = !field->is_key;
            return check_filled(database_, table_, field->name);
        }
        if (reader_.take({"drop", "not", "null"})) {
            field->is_required = false;
            if (!field->is_key) return {};
            return fail(sqlstate::kInvalidTableDefinition,
                        "column " + quoted(field->name) + " is in a primary key");
        }
        if (SqlReader ahead = reader_; field->is_generated() || ahead.take({"set", "expression"}) ||
                                       ahead.take({"drop", "expression"}))
            return alter_generation(database_, reader_, table_, field->name);
        if (reader_.take({"add", "generated"})) {
            DLOG_TRY_ASSIGN(const Identity identity, read_identity(reader_));
            return add_identity(database_, table_, *field, identity);
        }
        Constraint* const identity = find_identity(table_, field->name);
        if (identity != nullptr) return alter_identity(*field, *identity);
        if (reader_.take({"drop", "identity", "if", "exists"})) return {};
        if (reader_.take({"drop", "default"})) return set_default(database_, *field, {});
        if (!reader_.take({"set", "default"})) return reject_action();
        const std::string_view sql = schema::take_until(reader_);
        return sql.empty() ? syntax_error(reader_) : set_default(database_, *field, sql);
    }

    Done alter_identity(contract::Field& field, Constraint& identity) {
        if (reader_.take({"drop", "identity"})) {
            reader_.take({"if", "exists"});
            std::erase(table_.constraints, Constraint(identity));
            field.default_value.clear();
            return drop_sequences_of(field.name);
        }
        schema::SequenceOptions options;
        while (reader_.peek().kind == SqlToken::Kind::kWord) {
            const char* const place = reader_.peek().text.data();
            if (reader_.take({"set", "generated", "always"})) identity.is_always = true;
            if (reader_.take({"set", "generated", "by", "default"})) identity.is_always = false;
            reader_.take({"set"});
            if (!schema::read_sequence_options(reader_, options)) return syntax_error(reader_);
            if (reader_.peek().text.data() == place || reader_.peek().is("default"))
                return fail(sqlstate::kSyntaxError,
                            "column " + quoted(field.name) + " is an identity column",
                            "Use ALTER COLUMN ... DROP IDENTITY first.");
        }
        return change_identity_sequence(identity, options);
    }

    /// Alters an identity column's sequence. A table's settings can name any sequence, so this
    /// first checks that the sequence is owned by the table.
    Done change_identity_sequence(const Constraint& identity,
                                  const schema::SequenceOptions& options) {
        DLOG_TRY_ASSIGN(const Table sequence, load_table(database_, identity.name));
        const auto& definition = sequence.topic->sequence;
        if (!definition || definition->owner_table != table_.name)
            return fail(sqlstate::kObjectNotInPrerequisiteState,
                        "sequence " + quoted(sequence.name) + " is not owned by table " +
                            quoted(table_.name),
                        "Drop the column's identity, and add it again.");
        return change_sequence(database_, sequence.topic, options);
    }

    Done retype(const contract::Field& field) {
        const std::string name = field.name;
        std::string domain;
        DLOG_TRY_ASSIGN(const std::string type, read_type(database_, reader_, &domain));
        const std::string value =
            reader_.take({"using"}) ? std::string(schema::take_until(reader_)) : quoted(name);
        if (value.empty()) return syntax_error(reader_);
        DLOG_TRY(check_no_materialized_view(database_, table_.name, name));
        DLOG_TRY_ASSIGN(const auto users, generated_from(database_, table_, name));
        if (!users.empty())
            return reject(
                "cannot alter type of a column used by a generated column",
                "Drop column " + quoted(users[0]) + " first, and add it again afterward.");
        if (field.is_generated()) {
            if (value != quoted(name))
                return fail(sqlstate::kInvalidTableDefinition,
                            "cannot specify USING when altering type of generated column");
            table_.find_field(name)->type = type;
            table_.find_field(name)->domain = domain;
            DLOG_TRY(apply_generation(database_, table_, name));
            return check_domain_values(database_, table_.name, *table_.find_field(name));
        }
        DLOG_TRY(set_domain(database_, table_, name, {}));
        DLOG_TRY(change_type(database_, table_, name, type, value));
        DLOG_TRY(set_domain(database_, table_, name, domain));
        if (table_.find_field(name)->is_required) DLOG_TRY(check_filled(database_, table_, name));
        const Constraint* const identity = find_identity(table_, name);
        if (identity == nullptr) return {};
        if (sequence_type(type).empty())
            return fail(sqlstate::kInvalidParameterValue,
                        "identity column type must be smallint, integer, or bigint");
        return change_identity_sequence(*identity, {.type = std::string(sequence_type(type))});
    }

    Done add_rule() {
        DLOG_TRY_ASSIGN(Constraint constraint, read_named_constraint(reader_));
        if (constraint.kind == ConstraintKind::kPrimaryKey)
            return add_primary_key(database_, table_, std::move(constraint));
        const bool checks_rows = constraint.is_unique || !reader_.take({"not", "valid"});
        return add_constraint(database_, table_, std::move(constraint), checks_rows);
    }

    bool is_key(const std::string& name) const {
        return !table_.key_columns().empty() && equal_ignoring_case(table_.key_name(), name);
    }

    /// Fails with 42704 if the table has no constraint of this name.
    Result<std::string> read_rule() {
        DLOG_TRY_ASSIGN(std::string name, read_name(reader_));
        const Constraint* const found = table_.find_constraint(name);
        if (is_key(name) || (found != nullptr && found->kind != ConstraintKind::kIndex))
            return name;
        return fail(sqlstate::kUndefinedObject, "constraint " + quoted(name) + " of relation " +
                                                    quoted(table_.name) + " does not exist");
    }

    Done drop_rule() {
        const bool is_optional = reader_.take({"if", "exists"});
        const auto name = read_rule();
        const bool cascades = take_cascade(reader_);
        if (!name && is_optional && name.error().sqlstate == sqlstate::kUndefinedObject) {
            database_.notice(name.error().message + ", skipping");
            return {};
        }
        if (!name) return Failure(name.error());
        if (is_key(*name)) return drop_primary_key(database_, table_, cascades);
        return drop_constraint(database_, table_, *name, cascades);
    }

    Done validate_rule() {
        DLOG_TRY_ASSIGN(const std::string name, read_rule());
        return is_key(name) ? Done() : check_rows(database_, table_, *table_.find_constraint(name));
    }

    Result<std::string> read_new_name() {
        if (!reader_.take({"to"})) return syntax_error(reader_);
        return read_name(reader_);
    }

    Done rename() {
        if (reader_.peek().is("to")) {
            DLOG_TRY_ASSIGN(const std::string name, read_new_name());
            return rename_table(database_, table_, name);
        }
        if (reader_.take({"constraint"})) {
            DLOG_TRY_ASSIGN(const std::string from, read_rule());
            DLOG_TRY_ASSIGN(const std::string to, read_new_name());
            DLOG_TRY(database_.check_deferred());
            return rename_constraint(database_, table_, from, to);
        }
        reader_.take({"column"});
        DLOG_TRY_ASSIGN(const contract::Field* const field, read_field());
        DLOG_TRY_ASSIGN(const std::string to, read_new_name());
        if (table_.find_field(to) != nullptr)
            return fail(sqlstate::kDuplicateColumn, "column " + quoted(to) + " of relation " +
                                                        quoted(table_.name) + " already exists");
        return rename_column(database_, table_, std::string(field->name), to);
    }

    Database& database_;
    SqlReader& reader_;
    Table table_;
};

/// DuckDB runs the statement but ignores type lengths and precisions, so they are tracked here.
Done alter_temporary_table(Database& database, SqlReader& reader, const std::string& table,
                           const std::string& text) {
    DLOG_TRY(database.ask(text));
    const bool is_added = reader.take({"add"});
    const bool is_renamed = reader.take({"rename"});
    const bool is_dropped = reader.take({"drop"});
    if (!is_added && !is_renamed && !is_dropped && !reader.take({"alter"})) return {};
    for (const char* const word : {"to", "constraint", "primary", "unique", "check", "foreign"})
        if (reader.peek().is(word)) return {};
    reader.take({"column"});
    reader.take({"if", "exists"});
    const bool is_optional = reader.take({"if", "not", "exists"});
    DLOG_TRY_ASSIGN(const std::string column, read_name(reader));
    const std::string before = database.temporary_type(table, column);
    if (is_renamed || is_dropped) {
        DLOG_TRY(database.set_temporary_type(table, column, ""));
        if (!reader.take({"to"})) return {};
        DLOG_TRY_ASSIGN(const std::string name, read_name(reader));
        return database.set_temporary_type(table, name, before);
    }
    if (is_optional && !before.empty()) return {};
    reader.take({"set", "data"});
    if (!is_added && !reader.take({"type"})) return {};
    DLOG_TRY_ASSIGN(const std::string type, read_type(database, reader));
    DLOG_TRY(database.set_temporary_type(table, column, type));
    if (has_modifier(type))
        DLOG_TRY(database.ask("UPDATE temp." + quoted(table) + " SET " + quoted(column) + " = " +
                              quoted(column)));
    return {};
}

}  // namespace

Done alter_table(Database& database, SqlReader& reader, const std::string& text) {
    SqlReader sequence = reader;
    const bool is_optional = reader.take({"if", "exists"});
    reader.take({"only"});
    DLOG_TRY_ASSIGN(const std::string name, read_relation(reader));
    if (database.is_temporary(name)) return alter_temporary_table(database, reader, name, text);
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
    if (topic == nullptr && !is_optional) return Failure(database.missing(name));
    if (topic == nullptr) {
        database.notice("relation " + quoted(name) + " does not exist, skipping");
        return {};
    }
    if (!topic->object.empty()) return check_is_table(*topic);
    // pg_dump and Rails write ALTER TABLE for sequences too.
    if (topic->sequence) return alter_sequence(database, sequence);
    const bool is_view =
        topic->is_materialized() || (!topic->view.empty() && topic->fields.empty());
    if (is_view && reader.peek().is("rename")) return alter_view(database, sequence, text);
    return Alteration(database, reader, table_of(topic)).run();
}

}  // namespace dlog::ddl
