#include "ddl/dependents.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/recorded_columns.h"
#include "ddl/schemas.h"
#include "schema/authors.h"
#include "schema/dependencies.h"
#include "schema/descriptor_settings.h"
#include "statements/live/definition.h"
#include "statements/names/binding.h"

namespace dlog::ddl {
namespace {

using schema::Dependency;

/// Returns the view's dependencies on the relation, one for each spelling of its name.
std::vector<Dependency> dependencies_on(Database& database, const contract::Topic& view,
                                        const std::string& relation) {
    std::vector<Dependency> found;
    if (const auto* const recorded = recorded_dependencies(view)) {
        for (const Dependency& object : *recorded)
            if (object.topic == relation) found.push_back(object);
        return found;
    }
    const std::string query =
        view.is_live() ? live::read_definition(view.live.query).value_or(live::Definition()).query
                       : view.view;
    if (!lower_ascii(query).contains(lower_ascii(relation))) return found;
    // The relation may have been dropped, which leaves only the query's spelling of its name.
    for (Dependency& object : database.dependencies_in(query))
        if (equal_ignoring_case(object.topic, relation)) found.push_back(std::move(object));
    return found;
}

Failure cannot_follow(const contract::Topic& dependent, const std::string& object,
                      const std::string& reason) {
    return fail(sqlstate::kDependentObjectsStillExist,
                "cannot rename " + quoted(object) + " or its columns because " +
                    quoted(dependent.name) + " uses it, and " + reason,
                "Drop it, and create it with the new name afterwards.");
}

}  // namespace

const std::vector<Dependency>* recorded_dependencies(const contract::Topic& topic) {
    return schema::describes(topic.dependencies, schema::sql_of(topic))
               ? &topic.dependencies.objects
               : nullptr;
}

std::map<std::string, std::string> view_settings(Database& database, const std::string& query) {
    return {{std::string(schema::kViewSetting), query},
            {std::string(schema::kDependenciesSetting),
             schema::dependencies_setting(query, database.dependencies_in(query))}};
}

bool reads(Database& database, const contract::Topic& view, const std::string& table,
           const std::string& column) {
    if (view.name == table) return false;
    if (view.is_live() ? !schema::has_input(view.live.inputs, table) : view.view.empty())
        return false;
    if (view.is_live() && column.empty()) return database.may_read(view, table);
    const auto objects = dependencies_on(database, view, table);
    if (objects.empty() || !database.may_read(view, table)) return false;
    if (column.empty()) return true;
    std::string member = column;
    if (const contract::TopicPtr topic = database.find(table).value_or(nullptr))
        for (const contract::Field& field : visible_columns(*topic))
            if (field.name == column) member = field.member();
    return std::ranges::any_of(objects, [&](const Dependency& object) {
        return std::ranges::contains(object.columns, member, &Dependency::UsedColumn::member);
    });
}

bool calls_function(Database& database, const contract::Topic& view, const std::string& name) {
    if (view.view.empty() || !view.may_depend_on(name)) return false;
    if (const auto* const recorded = recorded_dependencies(view))
        return std::ranges::contains(*recorded, name + std::string(names::kFunctionEnding),
                                     &Dependency::topic);
    return mentions(view.view, name) &&
           std::ranges::any_of(database.references(view.view).references, [&](const auto& each) {
               return each.kind == names::Kind::kFunction &&
                      equal_ignoring_case(each.parts.back(), name);
           });
}

Done record_dependents(Database& database, const std::string& relation) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& listed : topics) {
        if (!reads(database, *listed, relation)) continue;
        DLOG_TRY_ASSIGN(const contract::TopicPtr view, database.lock(listed->name));
        if (view == nullptr || recorded_dependencies(*view) != nullptr) continue;
        if (view->is_live()) return cannot_follow(*view, relation, "SQL did not create it");
        if (!database.may_alter(view->name))
            return cannot_follow(*view, relation, "you may not alter it");
        DLOG_TRY(check_authorship(database, *view));
        DLOG_TRY(database.alter(view, {.settings = view_settings(database, view->view)}));
    }
    return {};
}

Done check_dependents(Database& database, const std::string& relation) {
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& topic : topics) {
        const bool is_function_of_it = topic->object_kind() == "function" &&
                                       !dependencies_on(database, *topic, relation).empty();
        if (!is_function_of_it && !reads(database, *topic, relation)) continue;
        if (const Done follows = database.check_present_names(topic); !follows)
            return cannot_follow(*topic, relation, follows.error().message);
    }
    return {};
}

Result<std::string> with_regclass_qualified(Database& database, const std::string& sql) {
    if (!mentions(sql, "regclass")) return sql;
    Done done;
    const auto qualify = [&](const names::Reference& each) -> std::optional<std::string> {
        if (each.form != names::Reference::Form::kRegclass || each.parts.size() != 1 || !done)
            return std::nullopt;
        auto name = database.ask(
            "SELECT quote_ident(nspname) || '.' || quote_ident(relname) FROM pg_catalog.pg_class c "
            "JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace "
            "WHERE NOT starts_with(nspname, 'pg_') AND c.oid = to_regclass(" +
            sql_string(quoted(each.parts[0])) + ')');
        if (!name) done = Failure(name.error());
        return name.value_or(std::nullopt).transform(sql_string);
    };
    std::string qualified = with_references_replaced(database.references(sql), qualify);
    DLOG_TRY(done);
    return qualified;
}

Result<std::vector<std::string>> columns_of_relation(Database& database, const std::string& name) {
    return database.column_names("TABLE public." + quoted(name));
}

Done rename_function(Database& database, const contract::TopicPtr& function,
                     const std::string& name) {
    const std::string old =
        function->name.substr(0, function->name.size() - names::kFunctionEnding.size());
    const std::string topic = name + std::string(names::kFunctionEnding);
    DLOG_TRY_ASSIGN(const contract::TopicPtr other, database.find(topic));
    if (other != nullptr)
        return fail(sqlstate::kDuplicateFunction, "function " + quoted(name) + " already exists");
    DLOG_TRY_ASSIGN(const std::string own_name, local_name(database, old));
    DLOG_TRY_ASSIGN(const auto topics, database.topics());
    for (const contract::TopicPtr& view : topics)
        if (calls_function(database, *view, old) &&
            (local_name(database, name) != own_name || recorded_dependencies(*view) == nullptr))
            return cannot_follow(*view, old, "may have a column that is named after it");
    return database.rename(function, topic);
}

Done check_authorship(Database& database, const contract::Topic& topic) {
    const schema::Authors authors = schema::AuthorList(topic.authors).of(schema::sql_of(topic));
    if (authors.empty()) return {};
    DLOG_TRY_ASSIGN(const auto user, database.ask("SELECT 'User:' || current_user::TEXT"));
    const auto is_other = [&](const auto& one) { return one.substr(0, one.find(' ')) != user; };
    if (std::ranges::none_of(authors, is_other)) return {};
    DLOG_TRY_ASSIGN(const auto is_super, database.ask("SELECT 'yes' FROM pg_catalog.pg_roles "
                                                      "WHERE rolname = current_user AND rolsuper"));
    if (is_super) return {};
    return fail(sqlstate::kInsufficientPrivilege,
                "permission denied: " + quoted(topic.name) +
                    " must be changed too, and another user wrote it",
                "Run the statement as that user, or as an administrator.");
}

}  // namespace dlog::ddl
