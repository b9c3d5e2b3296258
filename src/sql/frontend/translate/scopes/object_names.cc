#include "translate/scopes/object_names.h"

#include <algorithm>
#include <initializer_list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <duckdb/function/scalar_macro_function.hpp>
#include <duckdb/function/table_macro_function.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/expression/type_expression.hpp>
#include <duckdb/parser/parsed_data/alter_table_info.hpp>
#include <duckdb/parser/parsed_data/create_index_info.hpp>
#include <duckdb/parser/parsed_data/create_macro_info.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/statement/list.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sql_reader.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "base/utf8.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "schema/sql_parts.h"
#include "statements/parser/placeholders.h"
#include "statements/parser/tokens.h"
#include "translate/parsing.h"
#include "translate/postgres_sql.h"
#include "translate/scopes/source_text.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::StatementType;
using names::Reference;
using NameForm = Reference::Form;

/// Limits the nesting of queries in strings, each of which is parsed again.
constexpr int kQueryStringDepthMax = 8;
/// The fields of a STRUCT are searched once for each of their types.
constexpr std::size_t kLocatedFieldsMax = 64;

/// Where a tree keeps a name: in up to four strings, or as an expression.
struct NameSite {
    std::string* catalog = nullptr;
    std::string* schema = nullptr;
    std::string* name = nullptr;
    std::string* alias = nullptr;
    ExpressionTree* expression = nullptr;
};

std::size_t byte_of(duckdb::optional_idx location) {
    return location.IsValid() ? location.GetIndex() : Reference::kNowhere;
}

const duckdb::TypeExpression* written_type(const duckdb::LogicalType& type) {
    if (type.id() != duckdb::LogicalTypeId::UNBOUND) return nullptr;
    const duckdb::ParsedExpression& written = *duckdb::UnboundType::GetTypeExpression(type);
    return written.GetExpressionClass() == ExpressionClass::TYPE
               ? &written.Cast<duckdb::TypeExpression>()
               : nullptr;
}

bool is_cast_to(const duckdb::ParsedExpression& expression,
                std::initializer_list<std::string_view> types) {
    if (expression.GetExpressionClass() != ExpressionClass::CAST) return false;
    const auto* const type = written_type(expression.Cast<duckdb::CastExpression>().cast_type);
    return type != nullptr && std::ranges::contains(types, lower_ascii(type->GetTypeName()));
}

/// Returns the value of a string constant, which may have casts that keep a name.
std::optional<std::string> name_constant(const duckdb::ParsedExpression& expression) {
    if (is_cast_to(expression, {"regclass", "text", "varchar"}))
        return name_constant(*expression.Cast<duckdb::CastExpression>().child);
    if (!is_constant(expression)) return std::nullopt;
    const duckdb::Value& value = expression.Cast<duckdb::ConstantExpression>().value;
    if (value.IsNull() || value.type().id() != duckdb::LogicalTypeId::VARCHAR) return std::nullopt;
    return duckdb::StringValue::Get(value);
}

/// The parser replaces `string` by VARCHAR and so on, even after a schema.
bool is_same_builtin(const std::string& one, const std::string& other) {
    const duckdb::LogicalTypeId type = duckdb::DefaultTypeGenerator::GetDefaultType(one);
    return type != duckdb::LogicalTypeId::INVALID &&
           type == duckdb::DefaultTypeGenerator::GetDefaultType(other);
}

/// The parser keeps no position for a type. Maps that of each `::`, CAST and string to the byte at
/// which its type begins, where a string's type is the name before it.
std::map<std::size_t, std::size_t> find_type_starts(std::string_view text) {
    const auto byte = [&](const SqlToken& token) {
        return static_cast<std::size_t>(token.text.data() - text.data());
    };
    std::map<std::size_t, std::size_t> starts;
    std::vector<SqlToken> openers;
    std::size_t name_start = 0;
    SqlLexer lexer(text);
    SqlToken second_last;
    for (SqlToken last, token = lexer.next(); token.kind != SqlToken::Kind::kEnd;
         second_last = std::exchange(last, std::exchange(token, lexer.next()))) {
        if (token.kind == SqlToken::Kind::kString) starts[byte(token)] = name_start;
        if (!token.is_sign('.') && !last.is_sign('.')) name_start = byte(token);
        if (last.is_sign(':') && second_last.is_sign(':')) starts[byte(second_last)] = byte(token);
        if (last.is("as") && !openers.empty() &&
            (openers.back().is("cast") || openers.back().is("try_cast")))
            starts[byte(openers.back())] = byte(token);
        if (token.is_sign('(')) openers.push_back(last);
        if (token.is_sign(')') && !openers.empty()) openers.pop_back();
    }
    return starts;
}

/// Lists the references of a statement, inner ones first, and their places in its tree. Their parts
/// have the parser's spelling until `spell` is called.
class NameCollector {
  public:
    explicit NameCollector(duckdb::SQLStatement& statement) : text_(statement.query) {
        walk_.at_expression = [this](ExpressionTree& expression) { add_expression(expression); };
        walk_.at_table = [this](TableTree& table) { add_from_item(*table); };
        add_statement(statement);
    }

    std::vector<Reference> references;
    std::vector<NameSite> sites;

    /// Gives a name the spelling and the bytes that it has in the text. The parser also generates
    /// calls, whose names mean a stored object only if that exists.
    void spell(Reference& reference) {
        if (reference.form > NameForm::kUnaliased && reference.form != NameForm::kColumn) return;
        if (reference.kind == names::Kind::kType ? read_type(reference) : read_name(reference))
            return;
        reference.begin = Reference::kNowhere;
        if (reference.kind == names::Kind::kFunction) reference.role = names::Role::kTentative;
        for (std::string& part : reference.parts)
            if (part != lower_ascii(part))
                part = (reference.kind == names::Kind::kRelation ? source().target_name(part)
                                                                 : source().identifier(part))
                           .name;
    }

    /// Sets the bytes of a string or an argument, whose `begin` is that of its call until then.
    void locate_argument(Reference& reference) const {
        if (reference.begin >= text_.size()) return;
        SqlReader reader(text_.substr(reference.begin));
        std::string_view argument = reader.peek().text;
        if (reference.form != NameForm::kRegclass) {
            while (!reader.is_at_end() && !reader.take_sign('(')) reader.skip();
            argument = schema::take_until(reader);
        }
        if (argument.empty()) return (void)(reference.begin = Reference::kNowhere);
        reference.begin = static_cast<std::size_t>(argument.data() - text_.data());
        reference.end = reference.begin + argument.size();
    }

  private:
    const SourceText& source() { return source_ ? *source_ : source_.emplace(text_); }

    bool read_name(Reference& reference) const {
        if (reference.begin >= text_.size()) return false;
        SqlReader reader(text_.substr(reference.begin));
        names::Parts parts;
        for (const std::string& part : reference.parts) {
            if (!parts.empty() && !reader.take_sign('.')) return false;
            const SqlToken token = reader.peek();
            parts.push_back(token.value());
            if (!equal_ignoring_case(parts.back(), part) &&
                !(reference.kind == names::Kind::kType && is_same_builtin(parts.back(), part)))
                return false;
            reference.end = static_cast<std::size_t>(token.text.end() - text_.begin());
            reader.skip();
        }
        reference.parts = std::move(parts);
        return true;
    }

    /// Until then, `begin` is the position of the type's cast, and `end` counts the earlier fields
    /// of the same type, as in `STRUCT(a mood, b mood)`.
    bool read_type(Reference& type) {
        if (!type_starts_) type_starts_ = find_type_starts(text_);
        const auto start = type_starts_->find(type.begin);
        if (start == type_starts_->end()) return false;
        std::size_t earlier_count = type.end;
        type.begin = start->second;
        if (read_name(type)) return true;
        SqlReader whole(text_.substr(start->second));
        whole.skip();
        const std::string_view fields = schema::take_bracketed(whole).value_or("");
        bool follows_dot = false;
        for (SqlReader reader(fields); !reader.is_at_end(); reader.skip()) {
            Reference field = type;
            field.begin = static_cast<std::size_t>(reader.peek().text.data() - text_.data());
            if (std::exchange(follows_dot, reader.peek().is_sign('.')) || !read_name(field))
                continue;
            // A type follows the name of a field.
            const SqlToken next = SqlLexer(text_.substr(field.end)).next();
            if ((next.kind != SqlToken::Kind::kSign && !next.is("array")) || earlier_count-- > 0)
                continue;
            type = std::move(field);
            return true;
        }
        return false;
    }

    void add(Reference reference, NameSite site) {
        references.push_back(std::move(reference));
        sites.push_back(site);
    }

    void add_name(NameSite site, names::Kind kind, names::Role role, duckdb::optional_idx at = {}) {
        Reference reference{.begin = byte_of(at), .kind = kind, .role = role};
        for (const std::string* const part : {site.catalog, site.schema, site.name})
            if (!part->empty()) reference.parts.push_back(*part);
        if (site.alias != nullptr) reference.alias = *site.alias;
        if (site.alias != nullptr && site.alias->empty()) reference.form = NameForm::kUnaliased;
        if (!site.name->empty()) add(std::move(reference), site);
    }

    // ---- Statements

    void add_statement(duckdb::SQLStatement& statement) {
        switch (statement.type) {
            case StatementType::EXPLAIN_STATEMENT:
                return add_statement(*statement.Cast<duckdb::ExplainStatement>().stmt);
            case StatementType::PREPARE_STATEMENT:
                return add_statement(*statement.Cast<duckdb::PrepareStatement>().statement);
            case StatementType::INSERT_STATEMENT:
                add_insert_target(statement.Cast<duckdb::InsertStatement>());
                break;
            case StatementType::UPDATE_STATEMENT:
                add_table(*statement.Cast<duckdb::UpdateStatement>().table);
                break;
            case StatementType::DELETE_STATEMENT:
                add_table(*statement.Cast<duckdb::DeleteStatement>().table);
                break;
            case StatementType::MERGE_INTO_STATEMENT:
                add_table(*statement.Cast<duckdb::MergeIntoStatement>().target);
                break;
            case StatementType::CREATE_STATEMENT:
                add_created(*statement.Cast<duckdb::CreateStatement>().info);
                break;
            case StatementType::ALTER_STATEMENT:
                return add_altered(*statement.Cast<duckdb::AlterStatement>().info);
            case StatementType::DROP_STATEMENT:
                return add_dropped(*statement.Cast<duckdb::DropStatement>().info);
            case StatementType::CALL_STATEMENT:
                return add_table_function(*statement.Cast<duckdb::CallStatement>().function, true);
            case StatementType::EXECUTE_STATEMENT:
                for (auto& [name, value] : statement.Cast<duckdb::ExecuteStatement>().named_values)
                    walk_.visit(value);
                return;
            case StatementType::SET_STATEMENT:
                if (statement.Cast<duckdb::SetStatement>().set_type == duckdb::SetType::SET)
                    walk_.visit(statement.Cast<duckdb::SetVariableStatement>().value);
                return;
            default:
                break;
        }
        walk_.visit(statement);
    }

    /// `table_ref` repeats the name, for ON CONFLICT and RETURNING.
    void add_insert_target(duckdb::InsertStatement& insert) {
        add_name({&insert.catalog, &insert.schema, &insert.table}, names::Kind::kRelation,
                 names::Role::kUse);
        if (insert.table_ref) add_table(*insert.table_ref);
    }

    void add_created(duckdb::CreateInfo& info) {
        using enum duckdb::CatalogType;
        const auto add_new = [&](std::string& name) {
            const names::Parts parts = {lower_ascii(info.catalog), lower_ascii(info.schema), name};
            if (!info.temporary && !names::has_temporary_schema(parts))
                add_name({&info.catalog, &info.schema, &name}, names::Kind::kRelation,
                         names::Role::kNew);
        };
        if (info.type == VIEW_ENTRY) {
            add_new(info.Cast<duckdb::CreateViewInfo>().view_name);
        } else if (info.type == TABLE_ENTRY) {
            auto& table = info.Cast<duckdb::CreateTableInfo>();
            add_new(table.table);
            for (const duckdb::ColumnDefinition& column : table.columns.Logical())
                add_column(column);
        } else if (info.type == INDEX_ENTRY) {
            auto& index = info.Cast<duckdb::CreateIndexInfo>();
            add_name({&info.catalog, &info.schema, &index.table}, names::Kind::kRelation,
                     names::Role::kTarget);
            for (ExpressionTree& key : index.parsed_expressions) walk_.visit(key);
            for (ExpressionTree& key : index.expressions) walk_.visit(key);
        } else if (info.type == MACRO_ENTRY || info.type == TABLE_MACRO_ENTRY) {
            for (const auto& macro : info.Cast<duckdb::CreateMacroInfo>().macros) {
                for (auto& [name, value] : macro->default_parameters) walk_.visit(value);
                if (macro->type == duckdb::MacroType::SCALAR_MACRO)
                    walk_.visit(macro->Cast<duckdb::ScalarMacroFunction>().expression);
                else
                    walk_.visit(*macro->Cast<duckdb::TableMacroFunction>().query_node);
            }
        }
    }

    void add_column(const duckdb::ColumnDefinition& column) {
        add_type(written_type(column.Type()));
        if (!column.HasDefaultValue()) return;
        // DuckDB has no mutable access to it. Only the children of a call are replaced.
        auto& value = const_cast<duckdb::ParsedExpression&>(column.DefaultValue());
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            value, [this](ExpressionTree& child) { walk_.visit(child); });
        add_callee(value);
    }

    /// DLog's own ALTER passes those of temporary tables on.
    void add_altered(duckdb::AlterInfo& info) {
        add_name({&info.catalog, &info.schema, &info.name}, names::Kind::kRelation,
                 names::Role::kTarget);
        if (info.type != duckdb::AlterType::ALTER_TABLE) return;
        using enum duckdb::AlterTableType;
        const duckdb::AlterTableType action = info.Cast<duckdb::AlterTableInfo>().alter_table_type;
        if (action == ADD_COLUMN) add_column(info.Cast<duckdb::AddColumnInfo>().new_column);
        if (action == SET_DEFAULT) walk_.visit(info.Cast<duckdb::SetDefaultInfo>().expression);
        if (action != ALTER_COLUMN_TYPE) return;
        auto& change = info.Cast<duckdb::ChangeColumnTypeInfo>();
        add_type(written_type(change.target_type));
        walk_.visit(change.expression);
    }

    void add_dropped(duckdb::DropInfo& info) {
        if (info.type == duckdb::CatalogType::TABLE_ENTRY ||
            info.type == duckdb::CatalogType::VIEW_ENTRY)
            add_name({&info.catalog, &info.schema, &info.name}, names::Kind::kRelation,
                     names::Role::kTarget);
    }

    // ---- Tables

    void add_table(duckdb::TableRef& ref, names::Role role = names::Role::kUse) {
        if (ref.type != duckdb::TableReferenceType::BASE_TABLE) return;
        auto& table = ref.Cast<duckdb::BaseTableRef>();
        add_name({&table.catalog_name, &table.schema_name, &table.table_name, &table.alias},
                 names::Kind::kRelation, role, table.query_location);
    }

    void add_from_item(duckdb::TableRef& ref) {
        if (ref.type == duckdb::TableReferenceType::TABLE_FUNCTION)
            return add_table_function(*ref.Cast<duckdb::TableFunctionRef>().function, false);
        if (ref.type != duckdb::TableReferenceType::BASE_TABLE) return;
        const auto& table = ref.Cast<duckdb::BaseTableRef>();
        const std::string* const with_query = walk_.with_query_of(table);
        if (with_query == nullptr) return add_table(ref);
        if (*with_query == table.table_name && *with_query == lower_ascii(*with_query)) return;
        // DuckDB ignores the case of a WITH query's name, even in quotes.
        Reference written{.begin = byte_of(ref.query_location), .parts = {table.table_name}};
        spell(written);
        if (written.parts[0] != source().with_query_name(*with_query).name)
            add_table(ref, names::Role::kTentative);
    }

    void add_table_function(duckdb::ParsedExpression& function, bool visits_arguments) {
        if (visits_arguments)
            duckdb::ParsedExpressionIterator::EnumerateChildren(
                function, [this](ExpressionTree& child) { walk_.visit(child); });
        add_callee(function, true);
    }

    // ---- Expressions

    void add_expression(ExpressionTree& expression) {
        if (expression->GetExpressionClass() != ExpressionClass::COLUMN_REF)
            return add_callee(*expression);
        const auto& parts = expression->Cast<duckdb::ColumnRefExpression>().column_names;
        if (parts.size() < 3) return;
        add({.begin = byte_of(expression->GetQueryLocation()),
             .parts = {parts.begin(), parts.end() - 1},
             .form = NameForm::kColumn},
            {.expression = &expression});
    }

    /// Adds the function of a call, or the type of a cast.
    void add_callee(duckdb::ParsedExpression& expression, bool is_in_from = false) {
        const auto add_function = [&](auto& call) {
            add_name({&call.catalog, &call.schema, &call.function_name}, names::Kind::kFunction,
                     names::Role::kUse, call.GetQueryLocation());
        };
        if (expression.GetExpressionClass() == ExpressionClass::WINDOW) {
            add_function(expression.Cast<duckdb::WindowExpression>());
        } else if (expression.GetExpressionClass() == ExpressionClass::FUNCTION) {
            auto& call = expression.Cast<duckdb::FunctionExpression>();
            if (call.is_operator) return;
            add_name_argument(call, is_in_from);
            add_function(call);
        } else if (expression.GetExpressionClass() == ExpressionClass::CAST) {
            const auto& cast = expression.Cast<duckdb::CastExpression>();
            add_cast_type(cast);
            const auto name = is_constant(*cast.child) ? name_constant(*cast.child) : std::nullopt;
            if (name && is_cast_to(cast, {"regclass"}))
                add({.begin = byte_of(cast.child->GetQueryLocation()),
                     .parts = names::parse_name(*name),
                     .form = NameForm::kRegclass},
                    {});
        }
    }

    void add_cast_type(const duckdb::CastExpression& cast) {
        // Neither a typed literal nor a cast that the parser generates has a position.
        const bool is_written = cast.GetQueryLocation().IsValid();
        const std::size_t first = references.size();
        add_type(written_type(cast.cast_type),
                 is_written ? names::Role::kUse : names::Role::kTentative);
        if (references.size() - first > kLocatedFieldsMax) return;
        std::map<names::Parts, std::size_t> counts;
        for (Reference& type : std::span(references).subspan(first)) {
            type.begin =
                byte_of(is_written ? cast.GetQueryLocation() : cast.child->GetQueryLocation());
            type.end = counts[type.parts]++;
        }
    }

    void add_type(const duckdb::TypeExpression* type, names::Role role = names::Role::kUse) {
        if (type == nullptr) return;
        bool has_elements = false;
        for (const ExpressionTree& child : type->GetChildren()) {
            if (child->GetExpressionClass() != ExpressionClass::TYPE) continue;
            add_type(&child->Cast<duckdb::TypeExpression>(), role);
            has_elements = true;
        }
        // DuckDB has no setters for these.
        const auto field = [](const std::string& part) { return const_cast<std::string*>(&part); };
        if (!has_elements)
            add_name(
                {field(type->GetCatalog()), field(type->GetSchema()), field(type->GetTypeName())},
                names::Kind::kType, role);
    }

    /// Some built-in functions take a name, or a whole query, as their first argument.
    void add_name_argument(duckdb::FunctionExpression& call, bool is_in_from) {
        const auto is_one_of = [&](std::initializer_list<std::string_view> functions) {
            return std::ranges::contains(functions, call.function_name);
        };
        const bool is_sequence =
            is_one_of({"nextval", "currval", "setval", "pg_sequence_last_value"});
        const bool is_graph =
            is_one_of({"cypher", "sparql", "facts_transact", "facts_entity", "facts_history"});
        const bool is_table =
            is_in_from && is_one_of({"query_table", "pragma_table_info", "pragma_show", "histogram",
                                     "histogram_values"});
        const bool is_query = is_in_from && call.function_name == "query";
        if (call.children.empty() || !(is_sequence || is_graph || is_table || is_query) ||
            !(call.schema.empty() || call.schema == DEFAULT_SCHEMA ||
              names::is_system_schema(call.schema)))
            return;
        ExpressionTree& argument = call.children[0];
        Reference reference{.begin = byte_of(call.GetQueryLocation())};
        if (const auto text = name_constant(*argument)) {
            reference.form = is_graph   ? NameForm::kRawLiteral
                             : is_query ? NameForm::kQuery
                                        : NameForm::kLiteral;
            reference.parts = is_graph || is_query ? names::Parts{*text} : names::parse_name(*text);
        } else if (is_sequence) {
            reference.form = NameForm::kComputed;
        } else if (is_table && argument->GetExpressionClass() == ExpressionClass::COLUMN_REF) {
            reference.begin = byte_of(argument->GetQueryLocation());
            reference.parts = argument->Cast<duckdb::ColumnRefExpression>().column_names;
        } else {
            reference.form = NameForm::kUnbindable;
            reference.parts = {"a computed argument of " + call.function_name + "()"};
        }
        add(std::move(reference), {.expression = &argument});
    }

    const std::string_view text_;
    std::optional<std::map<std::size_t, std::size_t>> type_starts_;
    std::optional<SourceText> source_;
    StatementWalk walk_;
};

[[noreturn]] void raise_located(const contract::Error& error, std::string_view text) {
    if (error.position == 0) raise(error);
    raise(error, character_position(text, error.position - 1));
}

std::vector<names::Binding> bindings_of(std::string_view text,
                                        std::span<const Reference> references,
                                        names::Binder& binder) {
    auto bindings = names::bind(text, references, binder);
    if (!bindings) raise_located(bindings.error(), text);
    return *std::move(bindings);
}

std::string stored_form_at(std::string_view sql, names::Binder& binder, int depth);

/// Returns the text of the string that replaces a name or query in a string, if it changes.
std::optional<std::string> bound_string(const Reference& reference, const names::Binding& binding,
                                        names::Binder& binder, int depth) {
    if (reference.form != NameForm::kQuery)
        return binding.topic && reference.form == NameForm::kLiteral
                   ? sql_identifier(*binding.topic)
                   : binding.topic;
    try {
        std::string query = stored_form_at(reference.parts[0], binder, depth + 1);
        return query == reference.parts[0] ? std::nullopt : std::optional(std::move(query));
    } catch (const std::exception& thrown) {
        // The position would refer to the string, and not to the statement.
        raise(error_from(duckdb::ErrorData(thrown), {}));
    }
}

/// `binding.alias` replaces the qualifiers, and `schema.table.*` needs to lose its schema.
void bind_column(ExpressionTree& expression, const Reference& reference,
                 const names::Binding& binding, std::string_view text) {
    auto& parts = expression->Cast<duckdb::ColumnRefExpression>().column_names;
    const std::string table = binding.alias.empty() ? parts[parts.size() - 2] : binding.alias;
    if (parser::is_star_at(text, reference.end))
        expression = duckdb::make_uniq<duckdb::StarExpression>(table);
    else if (!binding.alias.empty())
        parts = {table, parts.back()};
}

void bind_site(const NameSite& site, const Reference& reference, const names::Binding& binding,
               names::Binder& binder) {
    if (site.alias != nullptr && !binding.alias.empty()) *site.alias = binding.alias;
    const std::string schema(binding.is_in_public ? names::kPublic : "");
    if (site.name != nullptr && binding.topic) {
        site.catalog->clear();
        *site.schema = schema;
        *site.name =
            reference.kind == names::Kind::kFunction ? lower_ascii(*binding.topic) : *binding.topic;
    }
    if (site.expression == nullptr) return;
    ExpressionTree& argument = *site.expression;
    if (reference.form == NameForm::kComputed) {
        if (!binder.is_default())
            argument =
                call_of("dlog_full_name", duckdb::make_uniq<duckdb::CastExpression>(
                                              duckdb::LogicalType::VARCHAR, std::move(argument)));
    } else if (reference.form == NameForm::kPlain) {
        if (binding.topic)
            argument = duckdb::make_uniq<duckdb::ColumnRefExpression>(*binding.topic);
    } else if (const auto text = bound_string(reference, binding, binder, 0)) {
        argument = duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(*text));
    }
}

/// Returns the bytes at which a table could not have an alias, as in `TABLE t`.
std::set<std::size_t> find_bare_tables(std::string_view text) {
    std::set<std::size_t> starts;
    SqlLexer lexer(text);
    for (SqlToken last, token = lexer.next(); token.kind != SqlToken::Kind::kEnd;
         last = std::exchange(token, lexer.next()))
        if (parser::is_any(last, {"table", "pivot", "unpivot", "describe", "summarize"}))
            starts.insert(static_cast<std::size_t>(token.text.data() - text.data()));
    return starts;
}

/// Tells a query from an expression. One that begins with a parenthesis parses as both.
bool is_whole_query(std::string_view sql) {
    SqlReader reader(sql);
    return parser::is_any(reader.peek(), {"select", "with", "from", "table", "describe", "desc",
                                          "show", "summarize", "pivot", "unpivot"}) ||
           (reader.take({"values"}) && reader.take_sign('('));
}

/// Throws if the text does not parse. The position of an error refers to `sql`.
names::ReferencingSql parse_references(std::string_view sql) {
    const std::string prefix = is_whole_query(sql) ? "" : "SELECT ";
    const std::string query = prefix + std::string(sql);
    duckdb::Parser parser;
    try {
        const PostgresSql written(query);
        parse_with_keyword_retry(parser, written.for_parser());
        if (parser.statements.size() != 1) reject("stored SQL must be one statement");
        check_kind(*parser.statements[0]);
        parser.statements[0]->query = written.located_text(*parser.statements[0]);
    } catch (const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), query);
        error.position -= std::min(error.position, static_cast<std::uint32_t>(prefix.size()));
        raise_located(error, sql);
    }
    NameCollector collector(*parser.statements[0]);
    names::ReferencingSql found{parser.statements[0]->query.substr(prefix.size())};
    const std::set<std::size_t> bare_tables = find_bare_tables(found.text);
    for (Reference& each : collector.references) {
        const bool is_name = each.form <= NameForm::kUnaliased || each.form == NameForm::kColumn;
        is_name ? collector.spell(each) : collector.locate_argument(each);
        if (each.begin == Reference::kNowhere || each.begin < prefix.size()) {
            each.begin = Reference::kNowhere;
            continue;
        }
        each.begin -= prefix.size();
        each.end -= prefix.size();
        if (each.form == NameForm::kUnaliased && bare_tables.contains(each.begin))
            each.form = NameForm::kPlain;
    }
    found.references = std::move(collector.references);
    std::ranges::stable_sort(found.references, {}, &Reference::begin);
    // The parser copies some expressions.
    const auto is_copy = [](const Reference& one, const Reference& other) {
        return one.begin == other.begin && one.form == other.form && one.parts == other.parts;
    };
    found.references.erase(std::ranges::unique(found.references, is_copy).begin(),
                           found.references.end());
    return found;
}

std::string stored_form_at(std::string_view sql, names::Binder& binder, int depth) {
    // Only these characters can qualify a name, or need an escape. DuckDB needs AT in quotes.
    const auto is_plain = [](char c) { return c > 0 && c != '.' && c != '"' && c != '$'; };
    if (binder.is_default() && std::ranges::all_of(sql, is_plain) && !mentions(sql, "at"))
        return std::string(sql);
    if (depth > kQueryStringDepthMax)
        raise(sqlstate::kProgramLimitExceeded, "queries in strings are nested too deeply");
    const names::ReferencingSql parsed = parse_references(sql);
    const auto bindings = bindings_of(parsed.text, parsed.references, binder);
    for (std::size_t i = 0; i < bindings.size(); ++i)
        if (bindings[i].topic && parsed.references[i].begin == Reference::kNowhere)
            reject("cannot store this use of " + sql_identifier(parsed.references[i].parts.back()),
                   "Write a function as name(arguments), and a type in CAST(value AS name).");
    const auto replacement = [&](const Reference& each) -> std::optional<std::string> {
        const names::Binding& binding = bindings[&each - parsed.references.data()];
        const std::string written = parsed.text.substr(each.begin, each.end - each.begin);
        if (each.form == NameForm::kComputed && !binder.is_default() &&
            !written.starts_with("dlog_full_name"))
            return "dlog_full_name((" + stored_form_at(written, binder, depth + 1) + ")::VARCHAR)";
        if (each.form == NameForm::kColumn && !binding.alias.empty())
            return sql_identifier(binding.alias);
        if (each.form == NameForm::kColumn && parser::is_star_at(parsed.text, each.end))
            return sql_identifier(each.parts.back());
        if (each.form > NameForm::kUnaliased) {
            const auto text = bound_string(each, binding, binder, depth);
            return text ? std::optional(sql_string(*text)) : std::nullopt;
        }
        if (!binding.topic && binding.alias.empty()) return std::nullopt;
        return (binding.topic ? names::bound_name(binding) : written) +
               (binding.alias.empty() ? "" : " AS " + sql_identifier(binding.alias));
    };
    return names::with_references_replaced(parsed, replacement);
}

}  // namespace

void bind_object_names(duckdb::SQLStatement& statement,
                       const std::function<names::Binder&()>& get_binder) {
    NameCollector collector(statement);
    if (collector.references.empty()) return;
    names::Binder& binder = get_binder();
    for (Reference& each : collector.references)
        if (!binder.is_full(each.parts)) collector.spell(each);
    const auto bindings = bindings_of(statement.query, collector.references, binder);
    // An inner name comes first, so its site still exists.
    for (std::size_t i = 0; i < bindings.size(); ++i) {
        const Reference& each = collector.references[i];
        if (each.form == NameForm::kColumn)
            bind_column(*collector.sites[i].expression, each, bindings[i], statement.query);
        else
            bind_site(collector.sites[i], each, bindings[i], binder);
    }
}

contract::Result<std::string> stored_form(std::string_view sql, names::Binder& binder) {
    try {
        return stored_form_at(sql, binder, 0);
    } catch (const std::exception& thrown) {
        return std::unexpected(error_from(duckdb::ErrorData(thrown), sql));
    }
}

names::ReferencingSql find_references(std::string_view sql) {
    try {
        check_parse_cost(sql);
        names::ReferencingSql found = parse_references(sql);
        std::erase_if(found.references,
                      [](const Reference& each) { return each.begin == Reference::kNowhere; });
        return found;
    } catch (const std::exception&) {
        return {std::string(sql)};
    }
}

}  // namespace dlog::duck
