#include "ddl/dependents.h"

#include <algorithm>
#include <functional>
#include <set>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/recorded_columns.h"
#include "ddl/schemas.h"
#include "ddl/table.h"
#include "ddl/views.h"
#include "schema/authors.h"
#include "schema/descriptor_settings.h"
#include "schema/names.h"
#include "schema/object.h"
#include "statements/live/definition.h"
#include "statements/names/binding.h"
#include "statements/routines/routine.h"

namespace dlog::ddl {
namespace {

using ReferenceForm = names::Reference::Form;

/// Returns a text with only its references to the table.
names::ReferencingSql references_to(Database& database, std::string_view sql,
                                    const contract::Topic& table) {
    names::ReferencingSql found = database.references(sql);
    std::erase_if(found.references, [&](const names::Reference& each) {
        const auto& parts = each.parts;
        if (each.kind != names::Kind::kRelation || parts.empty() ||
            each.form > ReferenceForm::kColumn || !equal_ignoring_case(parts.back(), table.name) ||
            (parts.size() > 1 && names::is_system_schema(parts[parts.size() - 2])))
            return true;
        // Another topic may differ only in case.
        const contract::TopicPtr topic = database.find(parts.back()).value_or(nullptr);
        return topic == nullptr || topic->name != table.name;
    });
    return found;
}

/// Like `references_to`, for a function.
names::ReferencingSql calls_of(Database& database, std::string_view sql, const std::string& name) {
    if (!mentions(sql, name)) return {std::string(sql)};
    names::ReferencingSql found = database.references(sql);
    std::erase_if(found.references, [&](const names::Reference& each) {
        return each.kind != names::Kind::kFunction || !equal_ignoring_case(each.parts.back(), name);
    });
    return found;
}

/// Replaces the string of each `'name'::regclass` that `rename` returns another name for.
std::string with_regclass_replaced(
    Database& database, const std::string& sql,
    const std::function<std::optional<std::string>(const names::Parts&)>& rename) {
    if (!mentions(sql, "regclass")) return sql;
    return with_references_replaced(database.references(sql), [&](const names::Reference& each) {
        const bool is_name = each.form == ReferenceForm::kRegclass && !each.parts.empty();
        return (is_name ? rename(each.parts) : std::nullopt).transform(sql_string);
    });
}

std::string with_regclass_renamed(Database& database, const std::string& sql,
                                  const names::Name& from, const names::Name& to) {
    return with_regclass_replaced(database, sql, [&](const names::Parts& parts) {
        const std::string_view schema = parts.size() > 1 ? parts.end()[-2] : names::kPublic;
        return parts.back() == from.object && schema == from.schema
                   ? std::optional(schema::quoted_name(to.schema) + '.' +
                                   schema::quoted_name(to.object))
                   : std::nullopt;
    });
}

std::string with_table_renamed(Database& database, const std::string& sql,
                               const contract::Topic& table, const std::string& name) {
    // A common table expression may have the new name.
    const std::string target =
        (mentions(sql, name) && !name.contains('.') ? "public." : "") + schema::quoted_name(name);
    const names::ReferencingSql found = references_to(database, sql, table);
    const std::string rest = with_references_replaced(found, [](const names::Reference& each) {
        return each.form == ReferenceForm::kColumn ? std::nullopt : std::optional<std::string>(" ");
    });
    const bool needs_alias = mentions(rest, table.name) || mentions(rest, name);
    return with_references_replaced(found, [&](const names::Reference& each) {
        const std::string old = schema::quoted_name(each.parts.back());
        return each.form == ReferenceForm::kUnaliased && needs_alias ? target + " AS " + old
               : each.form == ReferenceForm::kColumn                 ? old
               : each.form == ReferenceForm::kLiteral                ? in_quotes(target, '\'')
               : each.form == ReferenceForm::kRawLiteral             ? in_quotes(name, '\'')
                                                                     : target;
    });
}

/// Replaces the table by a subquery in which the column has its old name. It lists only the columns
/// that the query uses, because listed columns cannot be dropped.
std::string with_column_renamed(Database& database, const std::string& query,
                                const contract::Topic& table,
                                const std::vector<std::string>& columns, const std::string& from,
                                const std::string& to) {
    auto used = database.used_columns(query, table.name, columns);
    if (!used.contains(from) && !mentions(query, to)) return query;
    std::vector<std::string> list;
    for (const std::string& column : columns)
        if (used.erase(column) > 0)
            list.push_back((column == from ? schema::quoted_name(to) + " AS " : "") +
                           schema::quoted_name(column));
    list.append_range(used);  // the system columns
    if (list.empty()) list.emplace_back("NULL AS unused");
    const names::ReferencingSql found = references_to(database, query, table);
    return with_references_replaced(found, [&](const names::Reference& each) {
        const std::string old = schema::quoted_name(each.parts.back());
        const std::string rows = "(SELECT " + joined(list) + " FROM " +
                                 found.text.substr(each.begin, each.end - each.begin) + ')';
        return each.form == ReferenceForm::kUnaliased ? rows + " AS " + old
               : each.form == ReferenceForm::kColumn  ? old
                                                      : rows;
    });
}

/// A rename, as its dependents see it.
struct Renaming {
    const contract::Topic& table;
    /// Whether the query of this view has to change.
    std::function<bool(const contract::Topic& view)> concerns;
    std::function<std::string(const std::string& sql)> rewrite;
    /// Whether the rewritten view is valid.
    std::function<bool(const contract::Topic& view)> accepts;
    std::string table_name;  ///< after the rename
};

/// Returns the new definition of a view or function, or an empty string if it does not change. As
/// in PostgreSQL, a function body in quotes is not a dependency.
std::string followed_definition(const contract::Topic& topic, const Renaming& renaming) {
    if (topic.name == renaming.table.name) return {};
    if (!topic.view.empty()) return renaming.concerns(topic) ? renaming.rewrite(topic.view) : "";
    if (topic.object_kind() != "function") return {};
    auto overloads = routines::parse_overloads(topic.object_definition());
    if (!overloads) return {};
    const std::string before = routines::setting_of(*overloads);
    // As with views, SQL whose author may not read the table must not block its owner.
    const auto concerns = [&](const std::string& query) {
        schema::AuthorList authors;
        authors.add(query, schema::AuthorList(topic.authors).of(topic.object));
        return renaming.concerns({.name = topic.name,
                                  .view = query,
                                  .authors = authors.text(),
                                  .tenant_prefix = topic.tenant_prefix});
    };
    for (routines::Routine& routine : *overloads) {
        if (routine.result_table == renaming.table.name &&
            concerns("TABLE " + quoted(routine.result_table)))
            routine.result_table = renaming.table_name;
        if (routine.is_standard && concerns(routine.query()))
            routine.body = renaming.rewrite(routine.query()).substr(sizeof "SELECT");
    }
    const std::string after = routines::setting_of(*overloads);
    return after == before ? "" : after;
}

Failure cannot_follow(const contract::Topic& dependent, const Renaming& renaming,
                      const std::string& reason) {
    return fail(sqlstate::kDependentObjectsStillExist,
                "cannot rename " + quoted(renaming.table.name) + " or its columns because " +
                    quoted(dependent.name) + " reads it, and " + reason,
                "Drop it, and create it with the new name afterwards.");
}

/// A new query is computed from the start, which windows and continuous queries cannot be.
Done add_stale_view(const contract::Topic& view, const Renaming& renaming, StaleViews& stale) {
    if (!view.is_materialized()) return cannot_follow(view, renaming, "is a continuous query");
    if (!view.live.is_own) return cannot_follow(view, renaming, "belongs to another user");
    DLOG_TRY_ASSIGN(const live::Definition definition, live::read_definition(view.live.query));
    stale[view.name] = {view.live.query, renaming.rewrite(definition.query)};
    return {};
}

Result<StaleViews> follow(Database& database, const Renaming& renaming) {
    std::set<std::string> done;
    std::vector<contract::Topic> views;
    StaleViews stale;
    // While this waits for a lock, other transactions can rename and replace views.
    for (bool has_waited = true; std::exchange(has_waited, false);) {
        DLOG_TRY_ASSIGN(const auto topics, database.topics());
        for (const contract::TopicPtr& listed : topics) {
            if (listed->is_live() && renaming.concerns(*listed))
                DLOG_TRY(add_stale_view(*listed, renaming, stale));
            if (done.contains(listed->name) || followed_definition(*listed, renaming).empty())
                continue;
            if (!database.may_alter(listed->name))
                return cannot_follow(*listed, renaming, "you may not alter it");
            has_waited = true;
            done.insert(listed->name);
            DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(listed->name));
            const std::string definition = topic ? followed_definition(*topic, renaming) : "";
            if (definition.empty()) continue;
            for (const contract::TopicPtr& live : topics)
                if (live->is_live() && database.view_refers_to(*live, topic->name, {}))
                    DLOG_TRY(add_stale_view(*live, renaming, stale));
            DLOG_TRY(redefine(database, topic, definition));
            if (!topic->view.empty()) views.push_back({.name = topic->name, .view = definition});
        }
    }
    // These checks come last, because the views may read each other.
    for (const contract::Topic& view : views)
        if (!renaming.accepts(view))
            return cannot_follow(view, renaming, "its query cannot be rewritten");
    return stale;
}

}  // namespace

Done replace_stale_views(Database& database, const StaleViews& views) {
    for (const auto& [name, view] : views) {
        DLOG_TRY_ASSIGN(const contract::TopicPtr topic, database.lock(name));
        if (topic == nullptr || topic->live.query != view.old_definition)
            return fail(sqlstate::kSerializationFailure,
                        "another session has changed " + quoted(name) + " concurrently");
        const Done replaced = database.replace_view_query(topic, view.query);
        if (!replaced && replaced.error().sqlstate == sqlstate::kInvalidTableDefinition)
            return fail(sqlstate::kDependentObjectsStillExist,
                        "the materialized view " + quoted(name) +
                            " cannot follow this rename: " + replaced.error().message,
                        "Drop it, and create it with the new name afterwards.");
        DLOG_TRY(replaced);
    }
    return {};
}

Result<StaleViews> follow_table(Database& database, const contract::Topic& table,
                                const std::string& name) {
    const auto reads_table = [&](const contract::Topic& view) {
        return database.view_refers_to(view, table.name, {});
    };
    DLOG_TRY_ASSIGN(const names::Name from, split_name(database, table.name));
    DLOG_TRY_ASSIGN(const names::Name to, split_name(database, name));
    const auto concerns = [&](const contract::Topic& view) {
        if (reads_table(view)) return true;
        // Anybody can write such a literal, so it must not block the table's owner.
        return with_regclass_renamed(database, view.view, from, to) != view.view &&
               split_name(database, view.name).value_or(names::Name()).database == from.database &&
               database.may_alter(view.name);
    };
    const auto rewrite = [&](const std::string& sql) {
        return with_regclass_renamed(database, with_table_renamed(database, sql, table, name), from,
                                     to);
    };
    return follow(database, {.table = table,
                             .concerns = concerns,
                             .rewrite = rewrite,
                             .accepts =
                                 [&](const contract::Topic& view) {
                                     // The check ignores case, so it cannot tell these two names
                                     // apart.
                                     return equal_ignoring_case(name, table.name) ||
                                            !reads_table(view);
                                 },
                             .table_name = name});
}

Done follow_column(Database& database, const contract::Topic& table,
                   const std::vector<std::string>& columns, const std::string& from,
                   const std::string& to) {
    const auto concerns = [&](const contract::Topic& view) {
        if (database.view_refers_to(view, table.name, from)) return true;
        // The new name must neither hide a column of another table, nor change a NATURAL JOIN.
        return (!view.is_live() || view.is_materialized()) &&
               (database.view_refers_to(view, table.name, to) ||
                (mentions(view.view, "natural") && database.view_refers_to(view, table.name, {})));
    };
    const auto rewrite = [&](const std::string& sql) {
        return with_column_renamed(database, sql, table, columns, from, to);
    };
    const auto binds = [&](const contract::Topic& view) {
        return columns_of_relation(database, view.name).has_value();
    };
    DLOG_TRY_ASSIGN(const StaleViews stale,
                    follow(database, {table, concerns, rewrite, binds, table.name}));
    return replace_stale_views(database, stale);
}

Result<std::string> with_regclass_qualified(Database& database, const std::string& sql) {
    Done done;
    std::string qualified = with_regclass_replaced(database, sql, [&](const names::Parts& parts) {
        if (parts.size() != 1 || !done) return std::optional<std::string>();
        auto name = database.ask(
            "SELECT quote_ident(nspname) || '.' || quote_ident(relname) FROM pg_catalog.pg_class c "
            "JOIN pg_catalog.pg_namespace n ON n.oid = relnamespace "
            "WHERE NOT starts_with(nspname, 'pg_') AND c.oid = to_regclass(" +
            sql_string(quoted(parts[0])) + ')');
        if (!name) done = Failure(name.error());
        return name.value_or(std::nullopt);
    });
    DLOG_TRY(done);
    return qualified;
}

Result<std::vector<std::string>> columns_of_relation(Database& database, const std::string& name) {
    return database.column_names("TABLE public." + quoted(name));
}

bool calls_function(Database& database, const contract::Topic& view, const std::string& name) {
    return view.may_depend_on(name) && !calls_of(database, view.view, name).references.empty();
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
    const auto calls_it = [&](const contract::Topic& view) {
        return calls_function(database, view, old);
    };
    const auto rewrite = [&](const std::string& sql) {
        return with_references_replaced(calls_of(database, sql, old),
                                        [&](const names::Reference&) { return quoted(name); });
    };
    // A view's columns and aliases may be named after the function.
    const auto keeps_names = [&](auto&) { return local_name(database, name) == own_name; };
    DLOG_TRY_ASSIGN(const StaleViews stale,
                    follow(database, {*function, calls_it, rewrite, keeps_names, topic}));
    DLOG_TRY(database.rename(function, topic));
    return replace_stale_views(database, stale);
}

Done redefine(Database& database, const contract::TopicPtr& topic, const std::string& definition) {
    const bool is_view = !topic->view.empty();
    Settings settings = {{std::string(is_view ? "view" : schema::kObjectSetting), definition}};
    if (is_view)
        settings.emplace(schema::kViewColumnsSetting, view_columns_for_query(*topic, definition));
    schema::AuthorList list(topic->authors);
    const schema::Authors authors = list.of(is_view ? topic->view : topic->object);
    if (!authors.empty()) {
        // The node would replace other authors by an unknown one, who may read nothing.
        DLOG_TRY_ASSIGN(const auto user, database.ask("SELECT 'User:' || current_user::TEXT"));
        const auto is_other = [&](const auto& one) { return one.substr(0, one.find(' ')) != user; };
        if (std::ranges::any_of(authors, is_other)) {
            DLOG_TRY_ASSIGN(const auto is_super,
                            database.ask("SELECT 'yes' FROM pg_catalog.pg_roles "
                                         "WHERE rolname = current_user AND rolsuper"));
            if (!is_super)
                return fail(sqlstate::kInsufficientPrivilege,
                            "permission denied: " + quoted(topic->name) +
                                " must be changed too, and another user wrote it",
                            "Run the statement as that user, or as an administrator.");
        }
        list.add(definition, authors);
        settings.emplace(schema::kAuthorsSetting, list.text());
    }
    return database.alter(topic, {.settings = settings});
}

}  // namespace dlog::ddl
