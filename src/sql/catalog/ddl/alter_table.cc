#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/generated.h"
#include "ddl/recorded_columns.h"
#include "ddl/relations.h"
#include "ddl/rewrites.h"
#include "ddl/sequences.h"
#include "ddl/settings.h"
#include "ddl/tables.h"
#include "ddl/user_types.h"
#include "ddl/views.h"

namespace dlog::ddl {

using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Executes the actions of one ALTER TABLE statement, saving the table after each.
class Alteration {
  public:
    Alteration(Database& database, Table table) : database_(database), table_(std::move(table)) {}

    Done run(std::span<const parser::Action> actions) {
        for (const parser::Action& action : actions) {
            // pg_dump writes ALTER TABLE for the owner of a materialized view too.
            if (!std::holds_alternative<parser::SetOwner>(action)) {
                DLOG_TRY(check_not_live(*table_.topic));
                if (!std::holds_alternative<parser::Rename>(action))
                    DLOG_TRY(check_not_external(*table_.topic, "alter"));
            }
            DLOG_TRY(std::visit([this](const auto& each) { return this->apply(each); }, action));
            DLOG_TRY(save_table(database_, table_));
        }
        // One statement may change the types on both sides of a foreign key.
        for (const parser::Action& action : actions)
            if (const auto* const change = std::get_if<parser::SetType>(&action))
                DLOG_TRY(check_key_types(database_, table_, change->column));
        return {};
    }

  private:
    // ---- The table

    Done apply(const parser::Rename& rename) {
        return rename_table(database_, table_, rename.name);
    }
    Done apply(const parser::AddRowIds& /*action*/) { return add_row_ids(database_, table_); }

    Done apply(const parser::SetOwner& change) {
        DLOG_TRY(set_owner(database_, table_.topic, change.owner));
        DLOG_TRY_ASSIGN(table_, read_table(database_, table_.name));
        return {};
    }

    Done apply(const parser::SetSettings& change) {
        DLOG_TRY_ASSIGN(Settings settings, evaluate_settings(database_, change.settings));
        return change_settings(database_, table_, std::move(settings));
    }

    Done apply(const parser::Tune& tune) {
        if (!tune.column.empty()) DLOG_TRY(table_.field(tune.column));
        return {};
    }

    /// The grammar gives the remaining actions only to types and sequences.
    Done apply(const auto& /*action*/) {
        DLOG_ASSERT(false, table_.name);
        return {};
    }

    // ---- Columns

    Done apply(const parser::AddColumn& added) {
        DLOG_TRY_ASSIGN(const ColumnDefinition column, resolve_column(database_, added.column));
        const std::string& name = column.field.name;
        if (added.is_optional && table_.field(name)) {
            database_.notice("column " + quoted(name) + " already exists, skipping");
            return {};
        }
        DLOG_TRY(add_column(database_, table_, column));
        const contract::Field field = table_.fields.back();
        if (field.is_generated()) DLOG_TRY(apply_generation(database_, table_, name));
        std::vector<Constraint> constraints = added.column.constraints;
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

    Done apply(const parser::DropColumn& drop) {
        const auto field = table_.field(drop.column);
        const bool cascades = drop.cascades;
        if (!field && drop.is_optional) {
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

    Done apply(const parser::RenameColumn& rename) {
        DLOG_TRY_ASSIGN(const contract::Field* const field, table_.field(rename.from));
        if (table_.find_field(rename.to) != nullptr)
            return fail(sqlstate::kDuplicateColumn, subject(rename.to) + " already exists");
        return rename_column(database_, table_, std::string(field->name), rename.to);
    }

    Done apply(const parser::SetType& change) {
        DLOG_TRY_ASSIGN(const contract::Field* const field, table_.field(change.column));
        const std::string name = field->name;
        DLOG_TRY(retype(*field, change));
        DLOG_TRY(save_table(database_, table_));
        return record_columns_above(database_, table_.name, name);
    }

    Done apply(const parser::SetNotNull& change) {
        DLOG_TRY_ASSIGN(contract::Field* const field, table_.field(change.column));
        field->is_required = change.is_required && !field->is_key;
        if (change.is_required) return check_filled(database_, table_, field->name);
        if (find_identity(table_, field->name) != nullptr)
            return fail(sqlstate::kSyntaxError, subject(field->name) + " is an identity column");
        if (!field->is_key) return {};
        return fail(sqlstate::kInvalidTableDefinition,
                    "column " + quoted(field->name) + " is in a primary key");
    }

    Done apply(const parser::SetExpression& change) {
        DLOG_TRY_ASSIGN(const contract::Field* const field, table_.field(change.column));
        return alter_generation(database_, table_, std::string(field->name), change);
    }

    std::string subject(const std::string& column) const {
        return "column " + quoted(column) + " of relation " + quoted(table_.name);
    }

    /// Fails for a generated column, which can have neither a default nor an identity.
    Result<contract::Field*> plain_field(const std::string& column) {
        DLOG_TRY_ASSIGN(contract::Field* const field, table_.field(column));
        if (!field->is_generated()) return field;
        return fail(sqlstate::kSyntaxError, subject(field->name) + " is a generated column",
                    "Use SET EXPRESSION AS (...) or DROP EXPRESSION.");
    }

    Done apply(const parser::SetDefault& change) {
        DLOG_TRY_ASSIGN(contract::Field* const field, plain_field(change.column));
        if (find_identity(table_, field->name) == nullptr)
            return set_default(database_, *field, change.value);
        return fail(sqlstate::kSyntaxError, subject(field->name) + " is an identity column",
                    "Use ALTER COLUMN ... DROP IDENTITY first.");
    }

    Done apply(const parser::AddIdentity& added) {
        DLOG_TRY_ASSIGN(contract::Field* const field, plain_field(added.column));
        if (!field->is_required && !field->is_key)
            return fail(
                sqlstate::kObjectNotInPrerequisiteState,
                subject(field->name) + " must be declared NOT NULL before identity can be added");
        return add_identity(database_, table_, *field, added.identity);
    }

    Result<Constraint*> identity_of(const contract::Field& field) {
        if (Constraint* const identity = find_identity(table_, field.name)) return identity;
        return fail(sqlstate::kObjectNotInPrerequisiteState,
                    subject(field.name) + " is not an identity column");
    }

    Done apply(const parser::DropIdentity& drop) {
        DLOG_TRY_ASSIGN(contract::Field* const field, table_.field(drop.column));
        const auto identity = identity_of(*field);
        if (!identity) {
            if (!drop.is_optional) return Failure(identity.error());
            database_.notice(identity.error().message + ", skipping");
            return {};
        }
        std::erase(table_.constraints, Constraint(**identity));
        field->default_value.clear();
        return drop_sequences_of(field->name);
    }

    Done apply(const parser::AlterIdentity& change) {
        DLOG_TRY_ASSIGN(const contract::Field* const field, table_.field(change.column));
        DLOG_TRY_ASSIGN(Constraint* const identity, identity_of(*field));
        identity->is_always = change.is_always.value_or(identity->is_always);
        return change_identity_sequence(*identity, change.options);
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

    Done retype(const contract::Field& field, const parser::SetType& change) {
        const std::string name = field.name;
        std::string domain;
        DLOG_TRY_ASSIGN(const std::string type, declared_type(database_, change.type, &domain));
        const std::string value = change.value.empty() ? quoted(name) : change.value;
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

    // ---- Constraints

    Done apply(const parser::AddConstraint& added) {
        if (added.constraint.kind == ConstraintKind::kPrimaryKey)
            return add_primary_key(database_, table_, added.constraint);
        return add_constraint(database_, table_, added.constraint, added.is_valid);
    }

    bool is_key(const std::string& name) const {
        return !table_.key_columns().empty() && equal_ignoring_case(table_.key_name(), name);
    }

    /// Fails with 42704 if the table has no constraint of this name.
    Done check_exists(const std::string& name) {
        const Constraint* const found = table_.find_constraint(name);
        if (is_key(name) || (found != nullptr && found->kind != ConstraintKind::kIndex)) return {};
        return fail(sqlstate::kUndefinedObject, "constraint " + quoted(name) + " of relation " +
                                                    quoted(table_.name) + " does not exist");
    }

    Done apply(const parser::DropConstraint& drop) {
        if (Done exists = check_exists(drop.name); !exists) {
            if (!drop.is_optional) return exists;
            database_.notice(exists.error().message + ", skipping");
            return {};
        }
        if (is_key(drop.name)) return drop_primary_key(database_, table_, drop.cascades);
        return drop_constraint(database_, table_, drop.name, drop.cascades);
    }

    Done apply(const parser::ValidateConstraint& validation) {
        const std::string& name = validation.name;
        DLOG_TRY(check_exists(name));
        return is_key(name) ? Done() : check_rows(database_, table_, *table_.find_constraint(name));
    }

    Done apply(const parser::RenameConstraint& rename) {
        DLOG_TRY(check_exists(rename.from));
        DLOG_TRY(database_.check_deferred());
        return rename_constraint(database_, table_, rename.from, rename.to);
    }

    Database& database_;
    Table table_;
};

Done retype_temporary(Database& database, const std::string& table, const std::string& column,
                      const std::string& written) {
    DLOG_TRY_ASSIGN(const std::string type, declared_type(database, written));
    DLOG_TRY(database.set_temporary_type(table, column, type));
    if (has_modifier(type))
        DLOG_TRY(database.ask("UPDATE temp." + quoted(table) + " SET " + quoted(column) + " = " +
                              quoted(column)));
    return {};
}

/// DuckDB runs the statement, which can have only one action. It ignores type lengths and
/// precisions, so they are tracked here.
Done alter_temporary_table(Database& database, const parser::Alter& alter,
                           const std::string& text) {
    DLOG_TRY(database.run_as_written(text));
    const std::string& table = alter.name;
    if (const auto* const drop = alter.first<parser::DropColumn>())
        return database.set_temporary_type(table, drop->column, "");
    if (const auto* const rename = alter.first<parser::RenameColumn>()) {
        const std::string type = database.temporary_type(table, rename->from);
        DLOG_TRY(database.set_temporary_type(table, rename->from, ""));
        return database.set_temporary_type(table, rename->to, type);
    }
    if (const auto* const change = alter.first<parser::SetType>())
        return retype_temporary(database, table, change->column, change->type);
    const auto* const added = alter.first<parser::AddColumn>();
    if (added == nullptr ||
        (added->is_optional && !database.temporary_type(table, added->column.name).empty()))
        return {};
    return retype_temporary(database, table, added->column.name, added->column.type);
}

}  // namespace

Done alter_table(Database& database, const parser::Alter& alter, const std::string& text) {
    const std::string& name = alter.name;
    if (!text.empty() && database.is_temporary(name))
        return alter_temporary_table(database, alter, text);
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
    if (topic == nullptr && !alter.is_optional) return Failure(database.missing(name));
    if (topic == nullptr) {
        database.notice("relation " + quoted(name) + " does not exist, skipping");
        return {};
    }
    if (!topic->object.empty()) return check_is_table(*topic);
    // pg_dump and Rails write ALTER TABLE for sequences too.
    if (topic->sequence) return alter_sequence(database, alter);
    const bool is_view =
        topic->is_materialized() || (!topic->view.empty() && topic->fields.empty());
    const bool renames = alter.first<parser::Rename>() || alter.first<parser::RenameColumn>();
    if (is_view && renames && alter.actions.size() == 1) return alter_view(database, alter, text);
    return Alteration(database, table_of(topic)).run(alter.actions);
}

}  // namespace dlog::ddl
