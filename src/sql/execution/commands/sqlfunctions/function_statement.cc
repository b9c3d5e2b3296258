#include "commands/sqlfunctions/function_statement.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/joined.h"
#include "base/sqlstate.h"
#include "commands/ddl_statement.h"
#include "commands/sqlfunctions/calls.h"
#include "ddl/dependents.h"
#include "ddl/relations.h"
#include "ddl/syntax.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "pgcatalog/engine/namespaces/session_scope.h"
#include "pgcatalog/types.h"
#include "schema/names.h"
#include "schema/object.h"
#include "schema/pipeline.h"
#include "schema/sql_parts.h"
#include "session/session.h"
#include "session/statement.h"
#include "statements/routines/routine.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using routines::Routine;

/// Returns one spelling for each type. As in PostgreSQL, a function ignores type modifiers.
std::string canonical_type(const std::string& type) {
    if (const auto known = pgcatalog::parse_type(type))
        return pgcatalog::type_name(known->oid, -1).value_or(type);
    SqlReader reader(type);
    const auto name = schema::take_relation(reader);
    if (!name || (!reader.is_at_end() && !reader.peek().is_sign('['))) return type;
    return schema::quoted_name(*name) + (reader.is_at_end() ? "" : "[]");
}

std::string signature_of(const Routine& routine) {
    return '(' +
           joined(routine.inputs(), ", ",
                  [](const routines::Parameter& input) { return canonical_type(input.type); }) +
           ')';
}

/// Parses and executes one statement, after its leading keywords.
class FunctionChange {
  public:
    FunctionChange(DuckSession& session, ddl::Database& database, const SqlReader& reader)
        : session_(session), context_(session.context()), database_(database), reader_(reader) {}

    void create() { define(false); }
    void replace() { define(true); }

    void drop() {
        const bool is_optional = reader_.take({"if", "exists"});
        std::vector<std::string> gone;
        do {
            if (const auto routine = read_existing(is_optional); routine != overloads_.end()) {
                overloads_.erase(routine);
                save(true);
                gone.push_back(name_);
            }
        } while (reader_.take_sign(','));
        const bool cascades = ddl::take_cascade(reader_);
        value_or_raise(ddl::expect_end(reader_));
        for (const std::string& name : gone) drop_callers(name, cascades);
    }

    void alter() {
        read_existing(false);
        if (reader_.take({"owner", "to"})) {
            value_or_raise(ddl::set_owner(database_, topic_, reader_));
            return value_or_raise(ddl::expect_end(reader_));
        }
        if (!reader_.take({"rename", "to"}) || overloads_.size() > 1)
            reject("only the owner of a function, and its name if it is unique, can be altered",
                   "Use CREATE OR REPLACE FUNCTION, or drop and create it.");
        const std::string name = value_or_raise(ddl::read_name(reader_));
        value_or_raise(ddl::expect_end(reader_));
        check_not_builtin(name);
        value_or_raise(ddl::rename_function(database_, topic_, name));
    }

    void comment() {
        Routine& routine = *read_existing(false);
        expect(reader_.take({"is"}));
        const auto text = reader_.take({"null"}) ? "" : schema::take_string(reader_);
        expect(text.has_value());
        value_or_raise(ddl::expect_end(reader_));
        routine.comment = *text;
        save(true);
    }

    /// DROP FUNCTION also drops a temporary macro.
    static bool is_temporary_macro(duckdb::ClientContext& context, SqlReader reader) {
        reader.take({"if", "exists"});
        const std::string name = ddl::read_relation(reader).value_or("");
        bool is_found = false;
        context.RunFunctionInTransaction([&] {
            using enum duckdb::CatalogType;
            for (const auto type : {MACRO_ENTRY, TABLE_MACRO_ENTRY})
                if (duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                        .GetEntry(context, DEFAULT_SCHEMA, {type, name},
                                  duckdb::OnEntryNotFound::RETURN_NULL))
                    is_found = true;
        });
        return is_found;
    }

  private:
    void expect(bool is_valid) {
        if (!is_valid) raise(ddl::syntax_error(reader_).error());
    }

    /// Reads the name, and locks the function if it exists.
    void read_name() {
        name_ = value_or_raise(ddl::read_relation(reader_));
        topic_ = value_or_raise(database_.lock(name_ + std::string(names::kFunctionEnding)));
        if (topic_ && topic_->object_kind() != "function")
            raise(sqlstate::kWrongObjectType, "the topic " + topic_->name + " is not a function");
        overloads_.clear();
        // An invalid definition can still be replaced.
        if (topic_)
            overloads_ = routines::parse_overloads(topic_->object_definition())
                             .value_or(std::vector<Routine>(1));
    }

    std::vector<Routine>::iterator read_existing(bool is_optional) {
        read_name();
        auto found = overloads_.begin();
        std::string signature;
        if (reader_.peek().is_sign('(')) {
            signature = signature_of({value_or_raise(routines::read_parameters(reader_))});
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
        if (parts.schema == names::kPublic)
            context_.RunFunctionInTransaction(
                [&] { is_taken |= is_builtin_function(context_, parts.object); });
        if (is_taken)
            raise(sqlstate::kDuplicateFunction,
                  "a built-in or WebAssembly function named " + ddl::quoted(name) + " exists",
                  "Choose another name, or create the function in a schema and qualify its calls.");
    }

    void resolve_types(Routine& routine) {
        SqlReader result(routine.result);
        while (result.take_name() && result.take_sign('.')) {
        }
        if (!routine.result.empty() && result.is_at_end() &&
            !pgcatalog::parse_type(routine.result)) {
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

    void define(bool replaces) {
        read_name();
        Routine routine = value_or_raise(routines::read_routine(reader_));
        value_or_raise(ddl::expect_end(reader_));
        check_not_builtin(name_);
        resolve_types(routine);
        std::erase_if(overloads_, [](const Routine& invalid) { return invalid.body.empty(); });
        const auto old = std::ranges::find(overloads_, signature_of(routine), signature_of);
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
        ddl::Settings settings = {{std::string(schema::kObjectSetting), text}};
        if (topic_)
            return value_or_raise(has_old_sql ? ddl::redefine(database_, topic_, text)
                                              : database_.alter(topic_, {.settings = settings}));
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
            if (!ddl::calls_function(*view, name) || !value_or_raise(database_.find(view->name)) ||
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
    SqlReader reader_;
    std::string name_;
    contract::TopicPtr topic_;
    std::vector<Routine> overloads_;
};

class FunctionStatement : public contract::Statement {
  public:
    using Action = void (FunctionChange::*)();

    /// `rest` is the text after the leading keywords.
    FunctionStatement(DuckSession& session, std::string_view tag, Action action,
                      std::string_view rest)
        : session_(session), tag_(tag), action_(action), rest_(rest) {}

    std::string_view tag() const override { return tag_; }
    std::span<const contract::Column> parameters() const override { return {}; }
    std::span<const contract::Column> columns() const override { return {}; }

    contract::Result<std::unique_ptr<contract::Rows>> run(
        std::span<const std::optional<std::string>> /*values*/) override {
        const auto done = run_ddl(session_, {.tag = tag_}, [&](ddl::Database& database) {
            (FunctionChange(session_, database, SqlReader(rest_)).*action_)();
            return ddl::Done();
        });
        if (!done) return std::unexpected(done.error());
        return std::make_unique<NoRows>(0);
    }

  private:
    DuckSession& session_;
    const std::string_view tag_;
    const Action action_;
    const std::string rest_;
};

}  // namespace

std::unique_ptr<contract::Statement> prepare_function_statement(DuckSession& session,
                                                                const std::string& text) {
    SqlReader reader(text);
    const auto make = [&](std::string_view tag, FunctionStatement::Action action) {
        session.expect_no_failure();
        return std::make_unique<FunctionStatement>(session, tag, action, ddl::rest_of(reader));
    };
    if (reader.take({"do"}))
        reject("DO is not supported, because PL/pgSQL is not",
               "Run the statements of the block directly.");
    if (reader.take({"alter", "function"})) return make("ALTER FUNCTION", &FunctionChange::alter);
    if (reader.take({"comment", "on", "function"}))
        return make("COMMENT", &FunctionChange::comment);
    if (reader.take({"drop", "function"})) {
        session.expect_no_failure();
        if (FunctionChange::is_temporary_macro(session.context(), reader)) return nullptr;
        return make("DROP FUNCTION", &FunctionChange::drop);
    }
    if (!reader.take({"create"})) return nullptr;
    const bool replaces = reader.take({"or", "replace"});
    if (reader.take({"function"}))
        return make("CREATE FUNCTION",
                    replaces ? &FunctionChange::replace : &FunctionChange::create);
    if (reader.take({"procedure"}) || reader.take({"aggregate"}))
        reject("procedures and user-defined aggregates are not supported",
               "CREATE FUNCTION with LANGUAGE sql stores an expression or a query.");
    if (reader.take({"trigger"}) || reader.take({"constraint", "trigger"}) ||
        reader.take({"event", "trigger"}))
        reject("CREATE TRIGGER is not supported, because PL/pgSQL is not",
               "Use a default or a generated column, or `dlog trigger` to act after the commit.");
    return nullptr;
}

}  // namespace dlog::duck
