#include "commands/sqlfunctions/function_statement.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/sqlstate.h"
#include "commands/sqlfunctions/calls.h"
#include "ddl/dependents.h"
#include "ddl/errors.h"
#include "ddl/relations.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "pgcatalog/types.h"
#include "schema/authors.h"
#include "schema/dependencies.h"
#include "schema/names.h"
#include "schema/object.h"
#include "schema/pipeline.h"
#include "session/session.h"
#include "statements/parser/fragments.h"
#include "statements/routines/routine.h"
#include "tables/stored_view.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using routines::Routine;

/// Returns one spelling for each type. As in PostgreSQL, a function ignores type modifiers.
std::string canonical_type(const std::string& type) {
    if (const auto known = pgcatalog::parse_type(type))
        return pgcatalog::type_name(known->oid, -1).value_or(type);
    const auto stored = parser::parse_type_name(type);
    if (!stored || !stored->may_be_stored()) return type;
    return schema::quoted_name(stored->name) + (stored->dimensions == 0 ? "" : "[]");
}

std::string signature_of(const Routine& routine) {
    return '(' +
           joined(routine.inputs(), ", ",
                  [](const routines::Parameter& input) { return canonical_type(input.type); }) +
           ')';
}

/// Executes one statement.
class FunctionChange {
  public:
    FunctionChange(DuckSession& session, ddl::Database& database)
        : session_(session), context_(session.context()), database_(database) {}

    void operator()(const parser::CreateFunction& created) {
        lock(created.name);
        define(created.routine, created.replaces);
    }

    void operator()(const parser::DropFunctions& drop) {
        std::vector<std::string> gone;
        for (const parser::FunctionName& function : drop.functions) {
            const auto routine = find_existing(function, drop.is_optional);
            if (routine == overloads_.end()) continue;
            overloads_.erase(routine);
            save(true);
            gone.push_back(name_);
        }
        for (const std::string& name : gone) drop_callers(name, drop.cascades);
    }

    void operator()(const parser::AlterFunction& alter) {
        const auto routine = find_existing(alter.function, false);
        if (const auto* const options = std::get_if<routines::Options>(&alter.action)) {
            routine->apply(*options);
            return save(true);
        }
        if (const auto* const change = std::get_if<parser::SetOwner>(&alter.action))
            return value_or_raise(ddl::set_owner(database_, topic_, change->owner));
        if (overloads_.size() > 1)
            reject("a function with overloads cannot be renamed",
                   "Drop it, and create it with the new name.");
        const std::string& name = std::get<parser::Rename>(alter.action).name;
        check_not_builtin(name);
        value_or_raise(ddl::rename_function(database_, topic_, name));
    }

    void operator()(const parser::CommentOnFunction& comment) {
        find_existing(comment.function, false)->comment = comment.text;
        save(true);
    }

  private:
    /// Locks the function if it exists, and loads its overloads.
    void lock(const std::string& name) {
        name_ = name;
        topic_ = value_or_raise(database_.lock(name_ + std::string(names::kFunctionEnding)));
        if (topic_ && topic_->object_kind() != "function")
            raise(sqlstate::kWrongObjectType, "the topic " + topic_->name + " is not a function");
        overloads_.clear();
        const auto* const recorded = topic_ ? ddl::recorded_dependencies(*topic_) : nullptr;
        dependencies_ = recorded ? *recorded : std::vector<schema::Dependency>();
        // An invalid definition can still be replaced.
        if (topic_)
            overloads_ = routines::parse_overloads(topic_->object_definition())
                             .value_or(std::vector<Routine>(1));
    }

    std::vector<Routine>::iterator find_existing(const parser::FunctionName& wanted,
                                                 bool is_optional) {
        lock(wanted.name);
        auto found = overloads_.begin();
        std::string signature;
        if (wanted.parameters) {
            signature = signature_of({*wanted.parameters});
            found = std::ranges::find(overloads_, signature, signature_of);
        } else if (overloads_.size() > 1) {
            raise(sqlstate::kAmbiguousFunction,
                  "function name " + ddl::quoted(name_) + " is not unique",
                  "Specify the argument list to select the function unambiguously.");
        }
        if (found != overloads_.end()) return found;
        const std::string function = "function " + name_ + signature;
        if (!is_optional) raise(sqlstate::kUndefinedFunction, function + " does not exist");
        value_or_raise(database_.skip_drop(function));
        return found;
    }

    void check_not_builtin(const std::string& name) {
        const names::Name parts = SessionScope(context_).split(name);
        bool is_taken = value_or_raise(database_.find(schema::function_topic_of(name))) != nullptr;
        // DuckDB's parser replaces calls of these, whatever their schema.
        constexpr std::array kSyntax = {"if", "ifnull", "date", "count", "construct_array"};
        is_taken |= std::ranges::contains(kSyntax, lower_ascii(parts.object));
        if (parts.schema == names::kPublic)
            context_.RunFunctionInTransaction(
                [&] { is_taken |= is_builtin_function(context_, parts.object); });
        if (is_taken)
            raise(sqlstate::kDuplicateFunction,
                  "a built-in or WebAssembly function named " + ddl::quoted(name) + " exists",
                  "Choose another name, or create the function in a schema and qualify its calls.");
    }

    void resolve_types(Routine& routine) {
        if (!names::parse_name(routine.result).empty() && !pgcatalog::parse_type(routine.result)) {
            const auto table =
                value_or_raise(database_.find(SessionScope(context_).full_name(routine.result)));
            if (table && table->object.empty()) {
                routine.result_table = table->name;
                routine.result.clear();
            }
        }
        const auto resolve = [&](std::string& type) {
            if (type.empty()) return;
            type = canonical_type(type);
            value_or_raise(database_.column_names("SELECT CAST(NULL AS " + type + ')'));
        };
        resolve(routine.result);
        for (routines::Parameter& parameter : routine.parameters) resolve(parameter.type);
    }

    /// The overloads share one record, so each name must mean the same in all of them.
    void add_dependencies(const Routine& routine) {
        auto added = routine.is_standard ? database_.dependencies_in(routine.query())
                                         : std::vector<schema::Dependency>();
        if (!routine.result_table.empty())
            added.push_back({routine.result_table, routine.result_table});
        for (schema::Dependency& object : added) {
            const auto known =
                std::ranges::find(dependencies_, object.written, &schema::Dependency::written);
            if (known == dependencies_.end()) {
                dependencies_.push_back(std::move(object));
                continue;
            }
            bool is_same = known->topic == object.topic;
            for (const auto& column : object.columns) {
                if (std::ranges::contains(known->columns, column)) continue;
                is_same &= std::ranges::none_of(known->columns, [&](const auto& other) {
                    return other.written == column.written || other.member == column.member;
                });
                known->columns.push_back(column);
            }
            known->is_approximate |= object.is_approximate;
            if (!is_same)
                reject(
                    "another overload was defined before a rename in " + ddl::quoted(object.topic),
                    "Drop all overloads, and create them again.");
        }
    }

    void define(Routine routine, bool replaces) {
        check_not_builtin(name_);
        resolve_types(routine);
        std::erase_if(overloads_, [](const Routine& invalid) { return invalid.body.empty(); });
        const auto old = std::ranges::find(overloads_, signature_of(routine), signature_of);
        if (old != overloads_.end()) {
            const auto result =
                std::ranges::find(dependencies_, old->result_table, &schema::Dependency::written);
            if (result != dependencies_.end()) old->result_table = result->topic;
            if (overloads_.size() == 1) dependencies_.clear();
        }
        add_dependencies(routine);
        if (old == overloads_.end()) {
            overloads_.push_back(std::move(routine));
        } else if (!replaces) {
            raise(sqlstate::kDuplicateFunction,
                  "function " + ddl::quoted(name_) + " already exists with same argument types");
        } else if (old->result != routine.result || old->result_table != routine.result_table ||
                   old->returns_set != routine.returns_set || old->outputs() != routine.outputs()) {
            raise("42P13", "cannot change return type of existing function",
                  "Use DROP FUNCTION " + name_ + signature_of(routine) + " first.");
        } else {
            routine.comment = old->comment;
            *old = std::move(routine);
        }
        save(overloads_.size() > 1);
        // A dump creates functions before their tables. Each call checks the body again.
        contract::Client* const client = session_.state().client;
        if (client != nullptr && client->setting("check_function_bodies") == "off") return;
        context_.RunFunctionInTransaction([&] { check_sql_function(context_, name_); });
    }

    /// `has_old_sql` says that some of the SQL is not from this statement.
    void save(bool has_old_sql) {
        if (overloads_.empty()) return value_or_raise(database_.purge(topic_));
        const std::string text = routines::setting_of(overloads_);
        value_or_raise(routines::parse_overloads(text.substr(text.find(' '))));
        ddl::Settings settings = {{std::string(schema::kObjectSetting), text},
                                  {std::string(schema::kDependenciesSetting),
                                   schema::dependencies_setting(text, dependencies_)}};
        if (topic_ && has_old_sql) {
            // The SQL keeps its authors, so that it does not gain this user's privileges.
            value_or_raise(ddl::check_authorship(database_, *topic_));
            schema::AuthorList authors(topic_->authors);
            authors.add(text, authors.of(topic_->object));
            if (!authors.of(text).empty())
                settings.emplace(schema::kAuthorsSetting, authors.text());
        }
        if (topic_) return value_or_raise(database_.alter(topic_, {.settings = settings}));
        settings.emplace("partitions", "1");
        value_or_raise(database_.create({.name = name_ + std::string(names::kFunctionEnding),
                                         .fields = {},
                                         .settings = settings}));
    }

    /// Handles the views that call the function, unless they still work with another overload.
    void drop_callers(const std::string& name, bool cascades) {
        const bool has_overload =
            value_or_raise(database_.find(name + std::string(names::kFunctionEnding))) != nullptr;
        for (const contract::TopicPtr& view : value_or_raise(database_.topics())) {
            if (!ddl::calls_function(database_, *view, name) ||
                !value_or_raise(database_.find(view->name)) ||
                (has_overload && ddl::columns_of_relation(database_, view->name)))
                continue;
            if (!cascades)
                raise(sqlstate::kDependentObjectsStillExist,
                      "cannot drop function " + name + " because the view " +
                          ddl::quoted(view->name) + " calls it",
                      "Add CASCADE to drop both.");
            // As for tables, a view that has records, or that the user may not drop, remains.
            if (!view->fields.empty() || !ddl::drop_view(database_, view)) continue;
            database_.notice("drop cascades to view " + view->name);
            value_or_raise(ddl::drop_views_of(database_, view->name));
        }
    }

    DuckSession& session_;
    duckdb::ClientContext& context_;
    ddl::Database& database_;
    std::string name_;
    contract::TopicPtr topic_;
    std::vector<Routine> overloads_;
    std::vector<schema::Dependency> dependencies_;
};

}  // namespace

void run_function_command(DuckSession& session, ddl::Database& database,
                          const parser::FunctionCommand& command) {
    std::visit(FunctionChange(session, database), command);
}

bool drops_temporary_macro(DuckSession& session, const parser::FunctionCommand& command) {
    const auto* const drop = std::get_if<parser::DropFunctions>(&command);
    if (drop == nullptr) return false;
    duckdb::ClientContext& context = session.context();
    bool is_found = false;
    context.RunFunctionInTransaction([&] {
        using enum duckdb::CatalogType;
        for (const auto type : {MACRO_ENTRY, TABLE_MACRO_ENTRY})
            if (duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                    .GetEntry(context, DEFAULT_SCHEMA, {type, drop->functions.at(0).name},
                              duckdb::OnEntryNotFound::RETURN_NULL))
                is_found = true;
    });
    return is_found;
}

}  // namespace dlog::duck
