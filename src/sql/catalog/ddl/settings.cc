#include "ddl/settings.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/key_partition.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/errors.h"
#include "ddl/generated.h"
#include "ddl/indexes.h"
#include "ddl/recorded_columns.h"
#include "ddl/schemas.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "schema/descriptor_settings.h"
#include "schema/key_text.h"
#include "serde/cdc/table_format.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

using contract::Field;
using schema::Constraint;
using schema::ConstraintKind;

namespace {

/// Moves the settings that `Table` has in a parsed form to `table`.
Done take_definition(Settings& settings, Table& table) {
    schema::Descriptor next{.schema = {table.fields, table.dropped},
                            .constraints = table.constraints,
                            .indexes = table.indexes};
    for (const auto name :
         {schema::kSetting, schema::kConstraintsSetting, schema::kIndexesSetting}) {
        const auto given = settings.extract(std::string(name));
        if (given.empty()) continue;
        if (const auto parsed = schema::set_setting(next, name, given.mapped()); !parsed)
            return fail(sqlstate::kInvalidParameterValue,
                        "invalid value for setting " + given.key() + ": " + parsed.error());
    }
    table.fields = std::move(next.schema.columns);
    table.dropped = std::move(next.schema.dropped);
    table.constraints = std::move(next.constraints);
    table.indexes = std::move(next.indexes);
    return {};
}

/// Marks the members that `table` no longer declares as dropped, so that a later column of the same
/// name does not show their values.
void keep_dropped(const Table& before, Table& table) {
    contract::DroppedColumns members = before.dropped;
    for (std::size_t i = 0; i < before.fields.size(); ++i)
        members.emplace(id_at(before, i), before.fields[i].member());
    for (const auto& [old_id, member] : members) {
        if (std::ranges::count(table.fields, member, &Field::member) > 0 ||
            std::ranges::count(table.dropped | std::views::values, member) > 0)
            continue;
        const auto end = static_cast<std::int32_t>(table.fields.size() + table.dropped.size() + 1);
        std::int32_t id = std::min(old_id, end);
        while (!table.dropped.emplace(id, member).second) ++id;
    }
}

bool has_same_key(const Table& one, const Table& other) {
    return std::ranges::equal(
        schema::key_columns_of(one.fields), schema::key_columns_of(other.fields),
        [](const Field& was, const Field& now) {
            return was.member() == now.member() &&
                   (was.type == now.type || schema::have_same_keys(was.type, now.type));
        });
}

/// SQL stores a copy of a type's definition, by which DROP TYPE and ALTER TYPE find the column.
Done check_no_user_type(Database& database, std::string_view type) {
    for (const std::string& name : parser::type_names_in(type)) {
        std::string domain;
        DLOG_TRY_ASSIGN(const auto found, find_user_type(database, quoted(name), &domain));
        if (found)
            return reject("the setting schema cannot name the type " + quoted(name),
                          "Use CREATE TABLE, or ALTER TABLE ... ADD COLUMN.");
    }
    return {};
}

/// The engine would ignore a constraint that follows a type's name.
Done check_type(Database& database, const Field& field) {
    if (parser::has_constraint(field.type))
        return reject(
            "the setting schema cannot have a constraint, as on column " + quoted(field.name),
            "Use the setting constraints, or SQL.");
    DLOG_TRY(check_no_user_type(database, field.type));
    DLOG_TRY(database.type_name(engine_type(field.type)));
    return {};
}

Done check_expression_of(Database& database, const Table& table, Field field) {
    if (field.is_generated()) return check_generation(database, table, field);
    return set_default(database, field, std::string(field.default_value));
}

/// The checks of one change. `before_` and `table_` are the old and the new definition.
class SettingsChange {
  public:
    SettingsChange(Database& database, Table& table)
        : database_(database), before_(table), table_(table) {}

    Done run(Settings settings) {
        DLOG_TRY(take_definition(settings, table_));
        if (!before_.topic->is_stream() && !table_.fields.empty()) keep_dropped(before_, table_);
        if (table_.fields.size() > before_.fields.size())
            DLOG_TRY(check_column_count(table_.fields.size() + table_.dropped.size()));
        if (const auto view = settings.find("view");
            view != settings.end() && view->second.empty() && table_.fields.empty())
            DLOG_TRY(check_no_view(database_, table_.name));
        if (settings.contains(std::string(schema::kSequenceSetting)))
            return reject("a setting cannot change a sequence", "Use CREATE or ALTER SEQUENCE.");
        for (const std::string& name : table_.index_names())
            if (name != table_.key_name() && std::ranges::count(before_.index_names(), name) == 0)
                DLOG_TRY(check_free_index(database_, before_, name));
        // A topic can be created with an unknown type, which this statement may be correcting.
        was_readable_ = std::ranges::all_of(before_.fields, [&](const Field& field) {
            return database_.type_name(engine_type(field.type)).has_value();
        });
        DLOG_TRY(check_other_relations());
        DLOG_TRY(check_key(settings.contains("cleanup.policy")));
        DLOG_TRY(check_key_schemas(settings));
        DLOG_TRY_ASSIGN(const auto counts, count_retyped_values());
        DLOG_TRY(save(std::move(settings)));
        DLOG_TRY(check_kind());
        DLOG_TRY(check_view());
        for (const Field& field : table_.fields) DLOG_TRY(check_column(field));
        for (const auto& [column, count] : counts) DLOG_TRY(check_values_fit(column, count));
        DLOG_TRY(check_records_are_rows());
        DLOG_TRY(check_constraints());
        return check_indexes();
    }

  private:
    /// Whether a column is gone, or reads other values.
    bool is_changed(const Field& was) {
        const Field* const now = table_.find_field(was.name);
        return now == nullptr || now->member() != was.member() ||
               now->generation != was.generation ||
               !equal_ignoring_case(engine_type(now->type), engine_type(was.type));
    }
    bool changes_columns() {
        return !has_same_key(before_, table_) ||
               std::ranges::any_of(before_.fields, [&](auto& was) { return is_changed(was); });
    }

    /// Views, and the other ends of foreign keys and identity columns, would have to follow.
    Done check_other_relations() {
        const auto links_of = [](std::vector<Constraint> constraints) {
            const bool is_referenced =
                std::ranges::count(constraints, ConstraintKind::kReferencedBy, &Constraint::kind);
            std::erase_if(constraints, [&](const Constraint& one) {
                return one.table.empty() && one.kind != ConstraintKind::kIdentity &&
                       !(is_referenced && one.is_unique);
            });
            return constraints;
        };
        if (!std::ranges::is_permutation(links_of(before_.constraints),
                                         links_of(table_.constraints)))
            return reject("a setting cannot change the foreign keys or identity columns of " +
                              quoted(table_.name) + ", or the unique keys of a referenced table",
                          "Use ALTER TABLE ... ADD CONSTRAINT, DROP CONSTRAINT or ALTER COLUMN.");
        if (!was_readable_) return {};
        for (const Field& was : before_.fields) {
            if (!is_changed(was)) continue;
            const Field* const now = table_.find_field(was.name);
            Done unused = now == nullptr || now->member() != was.member()
                              ? check_no_view(database_, table_.name, was.name)
                              : check_no_materialized_view(database_, table_.name, was.name);
            if (!unused && unused.error().sqlstate == sqlstate::kDependentObjectsStillExist)
                unused.error().hint = "Use ALTER TABLE ... RENAME COLUMN or DROP COLUMN.";
            DLOG_TRY(std::move(unused));
        }
        return {};
    }

    /// A stream may get a key, which its records' keys then hold. A table's rows would change. In a
    /// stream that is already compacted, a record without a key is obsolete anyway.
    Done check_key(bool sets_policy) {
        if (!was_readable_ || has_same_key(before_, table_)) return {};
        if (before_.topic->is_stream()) {
            if (!sets_policy) return {};
            DLOG_TRY_ASSIGN(const bool lacks_keys, has_rows(database_, before_, "_key IS NULL"));
            if (!lacks_keys) return {};
            return reject("a setting cannot give " + quoted(table_.name) +
                              " a PRIMARY KEY, because it has records without a key",
                          "Use ALTER TABLE ... ADD PRIMARY KEY.");
        }
        DLOG_TRY_ASSIGN(const bool is_filled, has_rows(database_, before_));
        if (!is_filled) return {};
        return reject("a setting cannot change the PRIMARY KEY of " + quoted(table_.name) +
                          ", because it has rows",
                      before_.topic->has_primary_key()
                          ? "Create a new table, and fill it with INSERT INTO ... SELECT."
                          : "Use ALTER TABLE ... ADD PRIMARY KEY.");
    }

    /// A tombstone with one schema would no longer delete the record with another.
    Done check_key_schemas(const Settings& settings) {
        const std::string& keys = before_.topic->conversion.key_format;
        const auto next = settings.find("key.format");
        if (next == settings.end() || next->second.starts_with(keys) ||
            cdc::KeyFormat::prefixes_of(keys).all.empty())
            return {};
        return reject("the key.format of " + quoted(table_.name) + " cannot lose a schema",
                      "Keep its present value, or create the table again.");
    }

    /// Returns the number of rows with an `_error`, and of NULLs, in a table with a PRIMARY KEY.
    Result<std::int64_t> count_gaps(const Table& table) {
        std::string sum = "count(_error)";
        for (const Field& field : table.fields)
            if (before_.topic->find_field(field.name) && table_.find_field(field.name))
                sum += " + count(*) - count(" + quoted(field.name) + ')';
        DLOG_TRY_ASSIGN(
            const auto count,
            database_.ask("SELECT (" + sum + ")::VARCHAR FROM public." + quoted(table.name)));
        return std::stoll(count.value_or("0"));
    }

    /// Saves the table. No row may become unreadable, unless validation is off.
    Done save(Settings settings) {
        const auto converts = [](const std::string& name) {
            return name.ends_with("format") || name.starts_with("debezium.");
        };
        const bool compares = was_readable_ && before_.topic->has_primary_key() &&
                              std::ranges::any_of(settings | std::views::keys, converts);
        DLOG_TRY_ASSIGN(const std::int64_t gaps, compares ? count_gaps(before_) : 0);
        DLOG_TRY(save_table(database_, table_, std::move(settings)));
        table_ = table_of(table_.topic);
        if (!compares || table_.topic->declared_validation == false) return {};
        DLOG_TRY_ASSIGN(const std::int64_t new_gaps, count_gaps(table_));
        if (new_gaps <= gaps) return {};
        return reject("rows of " + quoted(table_.name) + " would be unreadable with these formats",
                      "TRUNCATE the table first.");
    }

    Done check_records_are_rows() {
        if (before_.topic->is_keyed() || !table_.topic->has_primary_key() ||
            table_.topic->declared_validation == false)
            return {};
        DLOG_TRY_ASSIGN(const auto error,
                        database_.ask("SELECT _error FROM public." + quoted(table_.name) +
                                      " WHERE _error IS NOT NULL LIMIT 1"));
        if (!error) return {};
        return fail(sqlstate::kIntegrityConstraintViolation,
                    quoted(table_.name) + " has a record that would not be a valid row: " + *error,
                    error->starts_with(kWrongPartitionError)
                        ? "Copy the topic with dlog topic repartition, and give the copy its key."
                        : "Set schema.validation=false to keep such records.");
    }

    Done check_kind() {
        // The transaction's own rows would be lost.
        if (table_.topic->has_row_ids() != before_.topic->has_row_ids())
            return reject("a setting cannot add or remove the row ids of " + quoted(table_.name),
                          "ALTER TABLE ... SET WITH ROWID adds them.");
        // The read makes COMMIT fail if a transaction of the stream's producers is still open. Its
        // keys could be row ids, which the table's first change would not find.
        if (before_.topic->is_stream() && table_.topic->is_keyless_table())
            DLOG_TRY(has_rows(database_, table_));
        return {};
    }

    Done check_view() {
        if (table_.topic->view == before_.topic->view || table_.topic->view.empty()) return {};
        if (has_renamed_columns(*before_.topic))
            return reject("a setting cannot replace a view whose columns were renamed",
                          "Use CREATE OR REPLACE VIEW.");
        DLOG_TRY(check_view_setting(database_, table_.topic));
        DLOG_TRY_ASSIGN(table_, read_table(database_, table_.name));
        return record_columns_above(database_, table_.name, {});
    }

    Result<std::int64_t> count_values(const std::string& column) {
        DLOG_TRY_ASSIGN(const auto count,
                        database_.ask("SELECT count(" + quoted(column) + ")::VARCHAR FROM public." +
                                      quoted(table_.name)));
        return std::stoll(count.value_or("0"));
    }

    /// A stream's readers are told of values that do not fit, so only a table's are counted.
    Result<std::map<std::string, std::int64_t>> count_retyped_values() {
        std::map<std::string, std::int64_t> counts;
        if (before_.topic->is_stream() || !was_readable_) return counts;
        for (const Field& now : table_.fields) {
            const Field* const was = before_.topic->find_member(now.member());
            if (was == nullptr || equal_ignoring_case(was->type, now.type)) continue;
            DLOG_TRY_ASSIGN(counts[now.name], count_values(was->name));
        }
        return counts;
    }

    Done check_values_fit(const std::string& column, std::int64_t count_before) {
        DLOG_TRY_ASSIGN(const std::int64_t count, count_values(column));
        const std::string& type = table_.find_field(column)->type;
        // Reads do not enforce a length or a precision.
        bool is_cut = false;
        if (has_modifier(type)) {
            DLOG_TRY_ASSIGN(
                is_cut, has_rows(database_, table_,
                                 assignment_cast(quoted(column), type) + " <> " + quoted(column)));
        }
        if (count >= count_before && !is_cut) return {};
        return fail(sqlstate::kDatatypeMismatch,
                    "column " + quoted(column) + " of " + quoted(table_.name) +
                        " has values that do not fit the type " + type,
                    "ALTER TABLE ... ALTER COLUMN ... TYPE ... USING converts them.");
    }

    Done check_column(const Field& now) {
        const Field* const was = before_.topic->find_field(now.name);
        if (now.is_generated() && changes_columns())
            DLOG_TRY(check_generation(database_, table_, now));
        if (was != nullptr && *was == now) return {};
        DLOG_TRY(check_type(database_, now));
        if (now.is_generated() || was == nullptr || was->default_value != now.default_value)
            DLOG_TRY(check_expression_of(database_, table_, now));
        if (now.domain != (was == nullptr ? "" : was->domain))
            return reject("a setting cannot change the domain of column " + quoted(now.name),
                          "Use ALTER TABLE or ALTER DOMAIN.");
        const bool needs_values = was == nullptr
                                      ? now.is_stored || !now.default_value.empty()
                                      : now.is_stored && (!was->is_stored || is_changed(*was));
        if (needs_values && !before_.topic->is_stream()) {
            DLOG_TRY_ASSIGN(const bool is_filled, has_rows(database_, table_));
            if (is_filled)
                return reject(
                    "a setting cannot fill column " + quoted(now.name),
                    "Use ALTER TABLE ... ADD COLUMN, or ALTER COLUMN ... SET EXPRESSION.");
        }
        const bool is_same = was != nullptr && !is_changed(*was);
        if (now.is_required && !(is_same && was->is_required))
            DLOG_TRY(check_filled(database_, table_, now.name));
        if (was != nullptr && !is_same)
            DLOG_TRY(record_columns_above(database_, table_.name, now.name));
        return check_domain_values(database_, table_.name, now);
    }

    Done check_constraints() {
        const bool checks_all = changes_columns();
        for (const Constraint& constraint : table_.constraints) {
            if (!checks_all && std::ranges::count(before_.constraints, constraint) > 0) continue;
            for (const std::string& column : constraint.columns)
                if (!column.empty()) DLOG_TRY(table_.field(column));
            DLOG_TRY(check_rows(database_, table_, constraint));
        }
        if (!checks_all) return {};
        return change_referring_keys(database_, table_, [&](Table& referring, Constraint& key) {
            return check_rows(database_, referring, key);
        });
    }

    Done check_indexes() {
        for (schema::Index index : table_.indexes)
            if (changes_columns() || std::ranges::count(before_.indexes, index) == 0)
                DLOG_TRY(database_.check_index(*table_.topic, index));
        return {};
    }

    Database& database_;
    const Table before_;
    Table& table_;
    bool was_readable_ = true;
};

}  // namespace

Done check_new_definition(Database& database, const std::string& name, Settings settings) {
    Table table{.name = name};
    DLOG_TRY(take_definition(settings, table));
    DLOG_TRY(check_column_count(table.fields.size() + table.dropped.size()));
    for (const Field& field : table.fields) {
        if (!field.domain.empty())
            return reject("a setting cannot give column " + quoted(field.name) + " a domain",
                          "Use CREATE TABLE.");
        DLOG_TRY(check_type(database, field));
        DLOG_TRY(check_expression_of(database, table, field));
    }
    for (const Constraint& constraint : table.constraints) {
        // These need other topics, or changes to them.
        if (constraint.is_unique || !constraint.table.empty() ||
            constraint.kind == ConstraintKind::kIdentity)
            return reject("a new topic cannot have UNIQUE, a foreign key or an identity column",
                          "Use CREATE TABLE.");
        for (const std::string& column : constraint.columns)
            if (!column.empty()) DLOG_TRY(table.field(column));
        DLOG_TRY(check_rows(database, table, constraint));
    }
    const std::vector<schema::Index> indexes = std::exchange(table.indexes, {});
    DLOG_TRY(save_table(database, table, std::move(settings)));
    for (const schema::Index& index : indexes) DLOG_TRY(add_index(database, table, index));
    if (!table.topic->view.empty()) DLOG_TRY(check_view_setting(database, table.topic));
    return database.purge(table.topic);
}

Done change_settings(Database& database, Table& table, Settings settings) {
    return SettingsChange(database, table).run(std::move(settings));
}

}  // namespace dlog::ddl
