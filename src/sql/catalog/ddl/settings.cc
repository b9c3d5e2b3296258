#include "ddl/settings.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/column_types.h"
#include "ddl/columns.h"
#include "ddl/constraints.h"
#include "ddl/generated.h"
#include "ddl/recorded_columns.h"
#include "ddl/schemas.h"
#include "ddl/syntax.h"
#include "ddl/user_types.h"
#include "ddl/views.h"
#include "schema/descriptor_settings.h"
#include "schema/key_text.h"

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
    const auto key_of = [](std::vector<Field> fields) {
        std::erase_if(fields, [](const Field& field) { return !field.is_key; });
        return fields;
    };
    return std::ranges::equal(
        key_of(one.fields), key_of(other.fields), [](const Field& was, const Field& now) {
            return was.member() == now.member() &&
                   (was.type == now.type || schema::have_same_keys(was.type, now.type));
        });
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
        for (const std::string& name : table_.index_names())
            if (name != table_.key_name() && std::ranges::count(before_.index_names(), name) == 0)
                DLOG_TRY(check_free_index(database_, before_, name));
        // A topic can be created with an unknown type, which this statement may be correcting.
        was_readable_ = std::ranges::all_of(before_.fields, [&](const Field& field) {
            return database_.type_name(engine_type(field.type)).has_value();
        });
        DLOG_TRY(check_other_relations());
        DLOG_TRY(check_key(settings.contains("cleanup.policy")));
        DLOG_TRY_ASSIGN(const auto counts, count_retyped_values());
        DLOG_TRY(save_table(database_, table_, std::move(settings)));
        table_ = table_of(table_.topic);
        DLOG_TRY(check_kind());
        for (const Field& field : table_.fields) DLOG_TRY(check_column(field));
        for (const auto& [column, count] : counts) DLOG_TRY(check_values_fit(column, count));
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
            Done unused = table_.find_field(was.name) == nullptr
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
        DLOG_TRY(database_.type_name(engine_type(now.type)));
        DLOG_TRY(check_generation(database_, table_, now));
        if (was == nullptr || was->default_value != now.default_value)
            DLOG_TRY(database_.check_default(std::make_shared<contract::Topic>(), now));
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

Done change_settings(Database& database, Table& table, Settings settings) {
    return SettingsChange(database, table).run(std::move(settings));
}

}  // namespace dlog::ddl
