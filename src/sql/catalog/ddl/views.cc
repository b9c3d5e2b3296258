#include "ddl/views.h"

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/recorded_columns.h"
#include "ddl/relations.h"
#include "ddl/table.h"
#include "ddl/view_columns.h"
#include "schema/descriptor_settings.h"
#include "schema/external.h"
#include "schema/foreign_sql.h"
#include "schema/live.h"
#include "schema/sql_parts.h"
#include "statements/names/binding.h"
#include "statements/parser/fragments.h"

namespace dlog::ddl {

namespace {

using parser::ObjectKind;

std::string name_of(ObjectKind kind) {
    if (kind == ObjectKind::kMaterializedView) return "materialized view";
    if (kind == ObjectKind::kContinuousQuery) return "continuous query";
    return kind == ObjectKind::kView ? "view" : "table";
}

/// Returns `kTable` for anything but a view.
ObjectKind view_kind_of(const contract::Topic& topic) {
    using enum ObjectKind;
    if (topic.is_live()) return topic.is_materialized() ? kMaterializedView : kContinuousQuery;
    return topic.view.empty() ? kTable : kView;
}

std::string drop_hint(const contract::Topic& topic) {
    return "DROP " + upper_ascii(name_of(view_kind_of(topic))) + " removes it.";
}

Failure is_no(const contract::Topic& topic, ObjectKind wanted) {
    return fail(sqlstate::kWrongObjectType, quoted(topic.name) + " is not a " + name_of(wanted),
                drop_hint(topic));
}

/// In other sessions, the name of a temporary table would resolve to a different table or none.
Done check_no_temporary(Database& database, std::string_view query) {
    for (const names::Reference& table : database.references(query).references)
        if (table.kind == names::Kind::kRelation &&
            table.form <= names::Reference::Form::kUnaliased &&
            (table.parts.size() == 1 || names::has_temporary_schema(table.parts)) &&
            database.is_temporary(table.parts.back()))
            return reject(
                "a stored view cannot read the temporary table " + quoted(table.parts.back()),
                "CREATE TEMP VIEW makes a view for this session.");
    return {};
}

Done check_query(Database& database, const std::string& query) {
    // Checks only the syntax. If the `view` setting were not a SELECT, the topic's own records
    // would be returned instead.
    DLOG_TRY(database.ask("WITH unused AS (" + query + ") SELECT 1"));
    return check_no_temporary(database, query);
}

std::string with_view_columns(std::string_view query, const std::string& columns) {
    if (columns.empty()) return std::string(query);
    return "SELECT * FROM (" + std::string(query) + ") AS named (" + columns + ')';
}

/// The engine names a view's output such as `rank() OVER ()` or `n::int` after its whole text.
/// PostgreSQL's names are stored as a column list, so that existing views keep their columns.
Done name_computed_columns(Database& database, const std::string& name) {
    DLOG_TRY_ASSIGN(const Table view, read_table(database, name));
    const auto columns = recorded_columns(*view.topic);
    const auto may_be_sql = [](const contract::Field& column) {
        return column.name.find_first_of("([ ") != std::string::npos;
    };
    if (std::ranges::none_of(columns, may_be_sql)) return {};
    DLOG_TRY_ASSIGN(const auto names, database.column_names(view.topic->view));
    std::set<std::string> distinct;
    bool has_better_name = false;
    for (std::size_t i = 0; i < std::min(names.size(), columns.size()); ++i) {
        distinct.insert(lower_ascii(names[i]));
        has_better_name |= names[i] != columns[i].name && names[i] != "?column?";
    }
    if (!has_better_name || distinct.size() != columns.size()) return {};
    const std::string query = with_view_columns(view.topic->view, schema::identifiers_text(names));
    DLOG_TRY(database.alter(view.topic, {.settings = view_settings(database, query)}));
    return record_columns(database, name);
}

/// The query stays, and the record of its columns gets the new name.
Done rename_view_column(Database& database, const contract::TopicPtr& topic,
                        const parser::RenameColumn& rename) {
    const auto& [from, to] = rename;
    DLOG_TRY(check_authorship(database, *topic));
    if (recorded_columns(*topic).empty()) DLOG_TRY(record_columns(database, topic->name));
    DLOG_TRY(record_dependents(database, topic->name));
    DLOG_TRY_ASSIGN(Table view, read_table(database, topic->name));
    if (recorded_columns(*view.topic).empty())
        return reject("the view " + quoted(view.name) + " has too many columns to rename one");
    schema::ViewColumns record = view.topic->view_columns;
    const auto column = std::ranges::find(record.columns, from, &contract::Field::name);
    if (column == record.columns.end())
        return fail(sqlstate::kUndefinedColumn, "column " + quoted(from) + " does not exist");
    if (std::ranges::contains(record.columns, to, &contract::Field::name))
        return fail(sqlstate::kDuplicateColumn, "column " + quoted(to) + " of relation " +
                                                    quoted(view.name) + " already exists");
    const std::string member = column->member();
    column->name = to;
    column->set_member(member);
    for (schema::Comment& comment : view.comments)
        if (comment.kind == "column" && comment.name == from) comment.name = to;
    DLOG_TRY(save_table(
        database, view,
        {{std::string(schema::kViewColumnsSetting), schema::view_columns_text(record)}}));
    DLOG_TRY(columns_of_relation(database, view.name));
    return check_dependents(database, view.name);
}

/// Dependents know a renamed column by its first name, so the view's new query must give it that.
Done keep_members(Database& database, const contract::Topic& before) {
    DLOG_TRY_ASSIGN(const Table view, read_table(database, before.name));
    std::vector<contract::Field> columns = view.topic->view_columns.columns;
    const std::vector<contract::Field> old = recorded_columns(before);
    std::vector<std::string> members;
    for (contract::Field& column : columns) {
        const auto same = std::ranges::find(old, column.name, &contract::Field::name);
        std::string member = same == old.end() ? column.name : same->member();
        const auto is_taken = [&] {
            return std::ranges::contains(old, member, &contract::Field::member) ||
                   std::ranges::contains(members, member);
        };
        while (same == old.end() && is_taken()) member += '_';
        column.set_member(members.emplace_back(member));
    }
    const std::string query =
        with_view_columns(view.topic->view, schema::identifiers_text(members));
    Settings settings = view_settings(database, query);
    settings.emplace(schema::kViewColumnsSetting,
                     schema::view_columns_text(view_columns_of(query, std::move(columns))));
    return database.alter(view.topic, {.settings = std::move(settings)});
}

/// The tables that a live query keeps beside its topic, as functions of its name.
using PartName = std::string (*)(std::string_view view);
constexpr std::array<PartName, 3> kViewParts = {schema::state_topic_of, schema::late_topic_of,
                                                schema::errors_topic_of};

/// Returns null unless the view has created the table of that name.
Result<contract::TopicPtr> find_part(Database& database, const contract::Topic& view,
                                     PartName name_part) {
    const std::string name = name_part(view.name);
    const bool is_state = name_part == schema::state_topic_of;
    if (is_state && !schema::has_input(view.live.inputs, name)) return nullptr;
    DLOG_TRY_ASSIGN(const contract::TopicPtr table, database.find(name));
    const bool is_its_own = table != nullptr && has_owner_of(view, *table) &&
                            table->find_field(is_state ? schema::kStateKeyColumn : "source_offset");
    return is_its_own ? table : nullptr;
}

/// The view keeps its rows and its progress, which are in its topic.
Done rename_materialized_view(Database& database, const contract::TopicPtr& view,
                              const std::string& name) {
    if (!view->live.is_own)
        return fail(sqlstate::kInsufficientPrivilege, "must be owner of " + quoted(view->name));
    if (view->live.is_copy)
        return reject("cannot rename " + quoted(view->name) + " while it is a copy",
                      "Rename the original, or fail over first.");
    DLOG_TRY(check_free(database, name));
    for (const PartName name_part : kViewParts) {
        DLOG_TRY_ASSIGN(const contract::TopicPtr found, find_part(database, *view, name_part));
        DLOG_TRY(check_free(database, name_part(name)));
        if (found == nullptr) continue;
        DLOG_TRY(record_dependents(database, found->name));
        DLOG_TRY(database.rename(found, name_part(name)));
    }
    DLOG_TRY_ASSIGN(Table table, read_table(database, view->name));
    return rename_table(database, table, name);
}

}  // namespace

Done create_view(Database& database, const parser::CreateView& statement) {
    const auto& [name, replaces, is_optional, column_list, written] = statement;
    const std::string columns = schema::identifiers_text(column_list);
    DLOG_TRY_ASSIGN(const contract::TopicPtr existing,
                    replaces ? database.lock(name) : database.find(name));
    if (existing != nullptr && is_optional) {
        database.notice("relation " + quoted(name) + " already exists, skipping");
        return {};
    }
    if (existing != nullptr && replaces && view_kind_of(*existing) != ObjectKind::kView)
        return is_no(*existing, ObjectKind::kView);
    if (existing == nullptr || !replaces) DLOG_TRY(check_free(database, name));
    DLOG_TRY(check_query(database, with_view_columns(written, columns)));
    DLOG_TRY_ASSIGN(const std::string expanded, with_names_fixed(database, written));
    DLOG_TRY_ASSIGN(const std::string query, with_regclass_qualified(database, expanded));
    Settings settings = view_settings(database, with_view_columns(query, columns));
    const bool has_new_names = existing != nullptr && has_renamed_columns(*existing);
    if (has_new_names) settings.emplace(schema::kViewColumnsSetting, "");
    if (existing != nullptr) {
        DLOG_TRY(database.alter(existing, {.settings = settings}));
    } else {
        contract::NewTopic view{.name = name, .fields = {}, .settings = settings};
        view.settings.emplace("partitions", "1");
        DLOG_TRY(database.create(std::move(view)));
    }
    // This also detects recursive views, and calls to functions that are not allowed in views.
    DLOG_TRY(record_columns(database, name));
    if (columns.empty()) DLOG_TRY(name_computed_columns(database, name));
    if (existing == nullptr) return {};
    if (has_new_names) DLOG_TRY(keep_members(database, *existing));
    DLOG_TRY_ASSIGN(const Table replaced, read_table(database, name));
    const auto before = recorded_columns(*existing);
    const bool keeps_columns =
        std::ranges::mismatch(before, recorded_columns(*replaced.topic)).in1 == before.end();
    return keeps_columns ? Done() : record_columns_above(database, name, {});
}

Done check_view_setting(Database& database, const contract::TopicPtr& view) {
    const auto query = schema::self_contained(view->view);
    if (!query || !parser::begins_query(*query))
        return fail(sqlstate::kSyntaxError, "a view must be a single SELECT");
    DLOG_TRY(check_query(database, *query));
    // The copy of a view has the names that its original was written with.
    if (recorded_dependencies(*view) == nullptr)
        DLOG_TRY(database.alter(view, {.settings = view_settings(database, view->view)}));
    return record_columns(database, view->name);
}

bool has_owner_of(const contract::Topic& view, const contract::Topic& table) {
    const std::string_view caller = view.live.owner;
    return table.owner.empty() || table.owner == view.owner ||
           caller.substr(0, caller.find(' ')) == "User:" + table.owner;
}

Done drop_view_state(Database& database, const contract::Topic& view) {
    DLOG_TRY_ASSIGN(const contract::TopicPtr table,
                    find_part(database, view, schema::state_topic_of));
    return table ? database.purge(table) : Done();
}

Done drop_view(Database& database, const contract::TopicPtr& view) {
    if (!view->is_live()) return database.drop(view);
    DLOG_TRY(database.purge(view));
    for (const PartName name_part : kViewParts) {
        DLOG_TRY_ASSIGN(const contract::TopicPtr table, find_part(database, *view, name_part));
        if (table != nullptr) DLOG_TRY(database.purge(table));
    }
    return {};
}

Done drop_views(Database& database, const parser::Drop& drop) {
    const ObjectKind kind = drop.kind;
    std::vector<std::string> dropped;
    for (const std::string& name : drop.names) {
        if (kind == ObjectKind::kView && database.is_temporary(name)) {
            DLOG_TRY(database.ask("DROP VIEW temp." + quoted(name)));
            continue;
        }
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
        if (topic == nullptr && !drop.is_optional) return Failure(database.missing(name));
        if (topic == nullptr) {
            DLOG_TRY(database.skip_drop(name_of(kind) + ' ' + quoted(name)));
            continue;
        }
        if (view_kind_of(*topic) != kind) return is_no(*topic, kind);
        DLOG_TRY(drop_view(database, topic));
        dropped.push_back(topic->name);
    }
    // Check dependencies last, because the listed views may read each other.
    for (const std::string& name : dropped)
        DLOG_TRY(drop.cascades ? drop_views_of(database, name) : check_no_view(database, name));
    return {};
}

Done drop_views_of(Database& database, const std::string& table) {
    std::vector<std::string> gone = {table};
    while (!gone.empty()) {
        const std::string name = std::move(gone.back());
        gone.pop_back();
        DLOG_TRY_ASSIGN(const auto topics, database.topics());
        for (const contract::TopicPtr& listed : topics) {
            if (!reads(database, *listed, name)) continue;
            // A concurrent transaction may drop or replace the view, so lock it and check again.
            DLOG_TRY_ASSIGN(const contract::TopicPtr view, database.lock(listed->name));
            if (view == nullptr || !reads(database, *view, name)) continue;
            const bool is_only_a_view = view->is_live() || view->fields.empty();
            if (!is_only_a_view || !drop_view(database, view)) continue;
            database.notice("drop cascades to " + name_of(view_kind_of(*view)) + ' ' + view->name);
            gone.push_back(view->name);
        }
    }
    return {};
}

Done check_no_view(Database& database, const std::string& table, const std::string& column) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& topic : topics) {
        if (!reads(database, *topic, table, column)) continue;
        const std::string part = column.empty() ? "" : "column " + quoted(column) + " of ";
        return fail(
            sqlstate::kDependentObjectsStillExist,
            "cannot drop " + part + "table " + quoted(table) + " because the " +
                name_of(view_kind_of(*topic)) + ' ' + quoted(topic->name) + " reads it",
            column.empty()
                ? "Add CASCADE to drop both."
                : "Add CASCADE to drop the column anyway. The view can then no longer be queried.");
    }
    return {};
}

Done check_no_materialized_view(Database& database, const std::string& table,
                                const std::string& column) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& view : topics) {
        if (!view->is_materialized() || !reads(database, *view, table)) continue;
        const auto passes_column = [&](const contract::TopicPtr& stored) {
            return !stored->view.empty() && reads(database, *view, stored->name) &&
                   reads(database, *stored, table, column);
        };
        if (reads(database, *view, table, column) || std::ranges::any_of(topics, passes_column))
            return reject("cannot alter the type of column " + quoted(column) +
                              " because the materialized view " + quoted(view->name) + " reads it",
                          "Drop the view, and create it again afterwards.");
    }
    return {};
}

Done check_is_table(const contract::Topic& topic) {
    if (!topic.object.empty())
        return fail(sqlstate::kWrongObjectType, quoted(topic.name) + " is not a table");
    DLOG_TRY(check_not_live(topic));
    if (is_external_location(topic)) return check_not_external(topic, "drop");
    if (topic.view.empty() || !topic.fields.empty()) return {};
    return fail(sqlstate::kWrongObjectType, quoted(topic.name) + " is not a table",
                "DROP VIEW removes it.");
}

Done alter_view(Database& database, const parser::Alter& alter, const std::string& text) {
    const std::string& name = alter.name;
    if (database.is_temporary(name)) {
        DLOG_TRY(database.run_as_written(text));
        return {};
    }
    DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
    if (topic == nullptr && !alter.is_optional) return Failure(database.missing(name));
    if (topic == nullptr) {
        database.notice("relation " + quoted(name) + " does not exist, skipping");
        return {};
    }
    const ObjectKind kind = view_kind_of(*topic);
    if (kind == ObjectKind::kTable) return is_no(*topic, ObjectKind::kView);
    if (const auto* const change = alter.first<parser::SetOwner>())
        return set_owner(database, topic, change->owner);
    if (const auto* const column = alter.first<parser::RenameColumn>(); column && !topic->is_live())
        return rename_view_column(database, topic, *column);
    const auto* const rename = alter.first<parser::Rename>();
    if (rename == nullptr || kind == ObjectKind::kContinuousQuery)
        return reject("this " + name_of(kind) + " cannot be altered in that way",
                      "Drop and recreate it.");
    if (topic->is_live()) return rename_materialized_view(database, topic, rename->name);
    Table view = table_of(topic);
    return rename_table(database, view, rename->name);
}

Done check_not_live(const contract::Topic& topic) {
    if (!topic.is_live()) return {};
    return fail(sqlstate::kWrongObjectType,
                "cannot change " + name_of(view_kind_of(topic)) + ' ' + quoted(topic.name),
                "The node keeps it up to date. " + drop_hint(topic));
}

Done check_not_external(const contract::Topic& topic, std::string_view action) {
    if (!topic.external) return {};
    if (is_external_location(topic))
        return fail(sqlstate::kWrongObjectType, quoted(topic.name) + " is an external location",
                    "CREATE EXTERNAL TABLE reads its files. DROP EXTERNAL LOCATION removes it.");
    return fail(sqlstate::kWrongObjectType,
                "cannot " + std::string(action) + " external table " + quoted(topic.name),
                "Its rows are in files. CREATE TABLE ... AS SELECT copies them to a topic.");
}

bool is_external_location(const contract::Topic& topic) {
    return topic.external && topic.external->kind == schema::External::Kind::kLocation;
}

}  // namespace dlog::ddl
