#include "translate/expansion_limit.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include <duckdb/catalog/catalog_entry/scalar_macro_catalog_entry.hpp>
#include <duckdb/catalog/catalog_entry/view_catalog_entry.hpp>
#include <duckdb/function/scalar_macro_function.hpp>
#include <duckdb/function/table_macro_function.hpp>
#include <duckdb/parser/constraints/check_constraint.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/alter_table_info.hpp>
#include <duckdb/parser/parsed_data/create_index_info.hpp>
#include <duckdb/parser/parsed_data/create_macro_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/statement/alter_statement.hpp>
#include <duckdb/parser/statement/call_statement.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/ascii.h"
#include "base/sql_lexer.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "translate/chain_limit.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;

/// A statement may grow by a constant factor, and by so many nodes or tokens beyond that.
constexpr std::size_t kExpansionFactorMax = 16;
constexpr std::size_t kExtraNodesMax = 20'000;
constexpr std::size_t kExtraTokensMax = 50'000;
constexpr std::size_t kMacroDepthMax = 64;
/// Planning a table in FROM costs as much as so many nodes of an expression.
constexpr std::size_t kTableNodes = 8;
/// A statement may repeat a long view until it has so many nodes.
constexpr std::size_t kRepeatedNodesMax = 250'000;

[[noreturn]] void reject_expansion() {
    raise(sqlstate::kStatementTooComplex, "the expression is nested too deeply",
          "Constructs such as NULLIF, BETWEEN and CASE x WHEN repeat an operand. Compute the inner "
          "values in a subquery in FROM.");
}

/// Saturates far above the limits, so that neither products nor their sums overflow.
std::size_t capped_product(std::size_t one, std::size_t other) {
    constexpr std::size_t kCap = std::size_t{1} << 31;
    return std::min(kCap, std::min(one, kCap) * std::min(other, kCap));
}

/// The built-in macros that use an argument more than once. A test nests every macro of the
/// catalog, and so finds those that a new version of DuckDB adds.
struct CopyingMacro {
    std::string_view name;
    std::array<std::size_t, 3> copies;
};
constexpr CopyingMacro kCopyingMacros[] = {
    {"array_pop_back", {2}},
    {"array_to_string", {2}},
    {"array_to_string_comma_default", {2}},
    {"dlog_any", {2, 4}},
    {"dlog_row_place", {3}},
    {"fmod", {2, 2}},
    {"format_pg_type", {15}},
    {"json_group_array", {2}},
    {"json_group_object", {2, 2}},
    {"json_group_structure", {2}},
    {"map_to_pg_oid", {19}},
    {"nullif", {2}},
    {"round_even", {3, 3}},
    {"roundbankers", {3, 3}},
    {"split_part", {2, 2, 2}},
    {"wavg", {2, 2}},
    {"weighted_avg", {2, 2}},
};
/// The typical number of nodes that such a macro adds around its arguments.
constexpr std::size_t kBuiltinMacroNodes = 4;

/// Counts the tokens that a statement would have if the parser's copies were written out.
class TokenCounter {
  public:
    void add(SqlToken token) {
        ++written_;
        ++expanded_;
        // DuckDB reads `1when` as two tokens.
        if (token.kind == SqlToken::Kind::kWord && is_digit(token.text[0]))
            token.text.remove_prefix(token.text.find_last_of("0123456789.") + 1);
        // Any keyword is a valid label after a dot or AS.
        const bool is_label =
            token.kind == SqlToken::Kind::kWord && (previous_.is_sign('.') || previous_.is("as"));
        if (is_label) token = {};
        add_to_case(token);
        add_to_parentheses(token);
        previous_ = token;
        if (expanded_ > kExtraTokensMax + kExpansionFactorMax * written_) reject_expansion();
    }

  private:
    struct Case {
        std::size_t start = 0;
        std::optional<std::size_t> operand_size = {};
    };
    struct Parentheses {
        /// The parser copies the tokens from `start` to the closing parenthesis so many times.
        std::size_t start = 0;
        std::size_t copies = 0;
        bool is_array = false;
        bool has_window_clause = false;
        std::size_t over_count = 0;
    };

    void add_to_case(const SqlToken& token) {
        if (token.is("case")) cases_.push_back({.start = expanded_});
        if (cases_.empty()) return;
        auto& [start, operand_size] = cases_.back();
        if (token.is("when") && operand_size) expanded_ += *operand_size;
        if (token.is("when") && !operand_size) operand_size = expanded_ - start - 1;
        if (token.is("end") && operand_size) cases_.pop_back();
    }

    void add_to_parentheses(const SqlToken& token) {
        Parentheses& open = parentheses_.back();
        if (token.is_sign('(')) {
            const bool is_window = open.has_window_clause && previous_.is("as");
            parentheses_.push_back(
                {.start = expanded_,
                 .copies = is_window ? open.over_count : 0,
                 .is_array = previous_.is("array") || (previous_.is_sign('(') && open.is_array)});
        } else if (token.is_sign(')') && parentheses_.size() > 1) {
            expanded_ += capped_product(expanded_ - open.start, open.copies);
            (parentheses_.end() - 2)->over_count += open.over_count;
            parentheses_.pop_back();
        } else if (token.is("order") && open.is_array && open.copies == 0) {
            open.start = expanded_;
            open.copies = 2;
        } else if (token.is_sign(';')) {
            open = {};
        } else {
            open.over_count += token.is("over") ? 1 : 0;
            open.has_window_clause |= token.is("window");
        }
    }

    std::size_t written_ = 0;
    std::size_t expanded_ = 0;
    SqlToken previous_;
    std::vector<Case> cases_;
    std::vector<Parentheses> parentheses_ = {Parentheses()};
};

/// Whether `infer_literal_types` would give this row's literals the types of the fields that they
/// are compared with. It copies those fields.
bool is_row_with_literal(const ParsedExpression& operand) {
    if (operand.GetExpressionClass() != ExpressionClass::FUNCTION) return false;
    const auto& call = operand.Cast<duckdb::FunctionExpression>();
    return call.function_name == "row" &&
           std::ranges::any_of(call.children, [](const ExpressionTree& field) {
               return is_constant(*field) &&
                      !field->Cast<duckdb::ConstantExpression>().value.type().IsNumeric();
           });
}

/// Returns how often the binder's input or output contains this operand of a construct that is not
/// a call.
std::size_t operand_copies(const ParsedExpression& parent, const ParsedExpression& operand) {
    const duckdb::ExpressionType type = parent.GetExpressionType();
    if (parent.GetExpressionClass() == ExpressionClass::BETWEEN)
        return &operand == parent.Cast<duckdb::BetweenExpression>().input.get() ? 2 : 1;
    if (parent.GetExpressionClass() == ExpressionClass::COMPARISON) {
        const auto& both = parent.Cast<duckdb::ComparisonExpression>();
        return is_row_with_literal(&operand == both.left.get() ? *both.right : *both.left) ? 2 : 1;
    }
    if (type != duckdb::ExpressionType::COMPARE_IN &&
        type != duckdb::ExpressionType::COMPARE_NOT_IN)
        return 1;
    const auto& rows = parent.Cast<duckdb::OperatorExpression>().children;
    if (&operand != rows[0].get()) return is_row_with_literal(*rows[0]) ? 2 : 1;
    const auto has_literal = [](const ExpressionTree& row) { return is_row_with_literal(*row); };
    return 1 + static_cast<std::size_t>(std::count_if(rows.begin() + 1, rows.end(), has_literal));
}

void measure_column(ExpansionMeter& meter, const duckdb::ColumnDefinition& column) {
    if (column.Generated())
        meter.add(*column.GeneratedExpression().Copy());
    else if (column.HasDefaultValue())
        meter.add(*column.DefaultValue().Copy());
}

void measure_created(ExpansionMeter& meter, duckdb::CreateInfo& info) {
    if (info.type == duckdb::CatalogType::TABLE_ENTRY) {
        const auto& table = info.Cast<duckdb::CreateTableInfo>();
        for (const auto& column : table.columns.Logical()) measure_column(meter, column);
        for (const auto& constraint : table.constraints)
            if (constraint->type == duckdb::ConstraintType::CHECK)
                meter.add(*constraint->Cast<duckdb::CheckConstraint>().expression);
    } else if (info.type == duckdb::CatalogType::INDEX_ENTRY) {
        for (const auto& key : info.Cast<duckdb::CreateIndexInfo>().expressions) meter.add(*key);
    } else if (info.type == duckdb::CatalogType::MACRO_ENTRY) {
        // DuckDB binds the body of a new macro to check it.
        for (const auto& macro : info.Cast<duckdb::CreateMacroInfo>().macros)
            if (macro->type == duckdb::MacroType::SCALAR_MACRO)
                meter.add(*macro->Cast<duckdb::ScalarMacroFunction>().expression);
    } else if (info.type == duckdb::CatalogType::TABLE_MACRO_ENTRY) {
        for (const auto& macro : info.Cast<duckdb::CreateMacroInfo>().macros)
            if (macro->type == duckdb::MacroType::TABLE_MACRO)
                meter.add(*macro->Cast<duckdb::TableMacroFunction>().query_node);
    }
}

void measure_altered(ExpansionMeter& meter, duckdb::AlterTableInfo& info) {
    using enum duckdb::AlterTableType;
    if (info.alter_table_type == ADD_COLUMN)
        measure_column(meter, info.Cast<duckdb::AddColumnInfo>().new_column);
    if (info.alter_table_type == SET_DEFAULT)
        if (const auto& value = info.Cast<duckdb::SetDefaultInfo>().expression) meter.add(*value);
    if (info.alter_table_type == ALTER_COLUMN_TYPE)
        if (const auto& value = info.Cast<duckdb::ChangeColumnTypeInfo>().expression)
            meter.add(*value);
}

/// Measures the expressions in the definition of a temporary table, index or macro, and in CALL,
/// which `StatementWalk` does not visit.
void measure_definitions(ExpansionMeter& meter, duckdb::SQLStatement& statement) {
    using enum duckdb::StatementType;
    if (statement.type == EXPLAIN_STATEMENT)
        measure_definitions(meter, *statement.Cast<duckdb::ExplainStatement>().stmt);
    if (statement.type == CALL_STATEMENT)
        meter.add(*statement.Cast<duckdb::CallStatement>().function);
    if (statement.type == CREATE_STATEMENT)
        measure_created(meter, *statement.Cast<duckdb::CreateStatement>().info);
    if (statement.type != ALTER_STATEMENT) return;
    duckdb::AlterInfo& altered = *statement.Cast<duckdb::AlterStatement>().info;
    if (altered.type == duckdb::AlterType::ALTER_TABLE)
        measure_altered(meter, altered.Cast<duckdb::AlterTableInfo>());
}

}  // namespace

void check_parser_copies(std::string_view sql) {
    TokenCounter counter;
    SqlLexer lexer(sql);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next())
        counter.add(token);
}

void ExpansionMeter::add(ParsedExpression& expression) {
    count(expression, 1);
    if (is_excessive()) reject_expansion();
}

void ExpansionMeter::add(duckdb::QueryNode& query) {
    count(query, 1);
    if (is_excessive()) reject_chain();
}

void ExpansionMeter::add(duckdb::TableRef& table) {
    count_table(table, 1);
    if (table.type == duckdb::TableReferenceType::TABLE_FUNCTION)
        count(*table.Cast<duckdb::TableFunctionRef>().function, 1);
    if (is_excessive()) reject_chain();
}

bool ExpansionMeter::is_excessive() const {
    return expanded_ > kExtraNodesMax + kExpansionFactorMax * written_;
}

void ExpansionMeter::count(duckdb::QueryNode& query, std::size_t instances) {
    duckdb::ParsedExpressionIterator::EnumerateQueryNodeChildren(
        query, [&](ExpressionTree& part) { count(*part, instances); },
        [&](duckdb::TableRef& table) { count_table(table, instances); });
}

void ExpansionMeter::count_table(duckdb::TableRef& table, std::size_t instances) {
    if (context_ == nullptr) return;
    std::size_t node_count = kTableNodes;
    if (table.type == duckdb::TableReferenceType::BASE_TABLE)
        node_count += find_temporary(duckdb::CatalogType::TABLE_ENTRY,
                                     table.Cast<duckdb::BaseTableRef>().table_name)
                          .node_count;
    ++written_;
    expanded_ += capped_product(instances, node_count);
}

void ExpansionMeter::count(ParsedExpression& expression, std::size_t instances) {
    ++written_;
    expanded_ += instances;
    if (at_node) at_node(expression, instances);
    if (expression.GetExpressionClass() == ExpressionClass::FUNCTION)
        return count_call(expression.Cast<duckdb::FunctionExpression>(), instances);
    // Nested copies of BETWEEN become one conjunction, whose terms the optimizer compares pairwise.
    if (expression.GetExpressionClass() == ExpressionClass::BETWEEN)
        expanded_ += capped_product(instances, instances - 1);
    if (expression.GetExpressionClass() == ExpressionClass::SUBQUERY)
        count(*expression.Cast<duckdb::SubqueryExpression>().subquery->node, instances);
    duckdb::ParsedExpressionIterator::EnumerateChildren(expression, [&](ExpressionTree& operand) {
        count(*operand, capped_product(instances, operand_copies(expression, *operand)));
    });
}

void ExpansionMeter::count_call(duckdb::FunctionExpression& call, std::size_t instances) {
    if (call.filter) count(*call.filter, instances);
    if (call.order_bys)
        for (const auto& key : call.order_bys->orders) count(*key.expression, instances);
    const Macro macro = find_macro(call.function_name);
    expanded_ += capped_product(instances, macro.node_count);
    const std::size_t start = written_;
    for (std::size_t i = call.children.size(); i-- > 0;) {
        std::size_t copies = i < macro.copies.size() ? macro.copies[i] : 1;
        // A named argument, or one of the method call `a.f(b)`, may belong to any parameter.
        if (!macro.copies.empty() && (call.children[i]->HasAlias() || !call.schema.empty()))
            copies = std::ranges::max(macro.copies);
        // switch(key, map) becomes a CASE, which repeats the key for each entry of the map.
        if (i == 0 && equal_ignoring_case(call.function_name, "switch")) copies += written_ - start;
        count(*call.children[i], capped_product(instances, std::max<std::size_t>(copies, 1)));
    }
}

ExpansionMeter::Macro ExpansionMeter::find_macro(const std::string& name) {
    for (const CopyingMacro& builtin : kCopyingMacros)
        if (equal_ignoring_case(builtin.name, name))
            return {kBuiltinMacroNodes, {builtin.copies.begin(), builtin.copies.end()}};
    if (context_ == nullptr) return {};
    // A scalar macro and a table macro may have the same name.
    Macro macro = find_temporary(duckdb::CatalogType::SCALAR_FUNCTION_ENTRY, name);
    const Macro table = find_temporary(duckdb::CatalogType::TABLE_FUNCTION_ENTRY, name);
    macro.node_count += table.node_count;
    macro.copies.resize(std::max(macro.copies.size(), table.copies.size()));
    for (std::size_t i = 0; i < table.copies.size(); ++i) macro.copies[i] += table.copies[i];
    return macro;
}

ExpansionMeter::Macro ExpansionMeter::find_temporary(duckdb::CatalogType type,
                                                     const std::string& name) {
    // A recursive macro finds this empty entry. DuckDB's depth limit stops its expansion.
    if (const auto [known, is_new] = temporary_objects_[type].try_emplace(name); !is_new) {
        // The uses in the statement itself add up, but do not multiply as those in a chain do.
        if (macro_depth_ == 0 && expanded_ < kRepeatedNodesMax)
            written_ += known->second.written_count / kExpansionFactorMax;
        return known->second;
    }
    auto entry = duckdb::Catalog::GetCatalog(*context_, TEMP_CATALOG)
                     .GetEntry(*context_, DEFAULT_SCHEMA, {type, name},
                               duckdb::OnEntryNotFound::RETURN_NULL);
    using enum duckdb::CatalogType;
    if (!entry || (entry->type != VIEW_ENTRY && entry->type != MACRO_ENTRY &&
                   entry->type != TABLE_MACRO_ENTRY))
        return {};
    if (++macro_depth_ > kMacroDepthMax) reject_chain();
    const std::size_t outer_written = written_;
    const std::size_t outer_expanded = expanded_;
    auto outer_at_node = std::exchange(at_node, nullptr);
    Macro macro;
    if (entry->type == VIEW_ENTRY)
        count(*entry->Cast<duckdb::ViewCatalogEntry>().GetQuery().node, 1);
    else
        for (const auto& overload : entry->Cast<duckdb::MacroCatalogEntry>().macros)
            count_overload(*overload, macro);
    macro.node_count = std::exchange(expanded_, outer_expanded) - outer_expanded;
    // The text of a query counts as written once, so that a long view can be used.
    if (entry->type == MACRO_ENTRY) written_ = outer_written;
    macro.written_count = written_ - outer_written;
    at_node = std::move(outer_at_node);
    --macro_depth_;
    return temporary_objects_[type][name] = std::move(macro);
}

void ExpansionMeter::count_overload(duckdb::MacroFunction& overload, Macro& macro) {
    const auto& parameters = overload.parameters;
    macro.copies.resize(std::max(macro.copies.size(), parameters.size()));
    at_node = [&](const ParsedExpression& part, std::size_t instances) {
        if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return;
        for (std::size_t i = 0; i < parameters.size(); ++i)
            if (equal_ignoring_case(part.Cast<duckdb::ColumnRefExpression>().GetColumnName(),
                                    parameters[i]->GetName()))
                macro.copies[i] += instances;
    };
    if (overload.type == duckdb::MacroType::SCALAR_MACRO)
        count(*overload.Cast<duckdb::ScalarMacroFunction>().expression, 1);
    else
        count(*overload.Cast<duckdb::TableMacroFunction>().query_node, 1);
}

void check_temporary_objects(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
    constexpr const char* kHasMacros = "dlog_has_macros";
    duckdb::CreateInfo* const created = statement.type == duckdb::StatementType::CREATE_STATEMENT
                                            ? statement.Cast<duckdb::CreateStatement>().info.get()
                                            : nullptr;
    using enum duckdb::CatalogType;
    if (created != nullptr && (created->type == MACRO_ENTRY || created->type == TABLE_MACRO_ENTRY ||
                               created->type == VIEW_ENTRY))
        context.registered_state->GetOrCreate<duckdb::ClientContextState>(kHasMacros);
    if (!context.registered_state->Get<duckdb::ClientContextState>(kHasMacros)) {
        ExpansionMeter meter;
        return measure_definitions(meter, statement);
    }
    context.RunFunctionInTransaction([&] {
        ExpansionMeter meter(&context);
        StatementWalk walk;
        walk.at_expression = [&](const ExpressionTree& part) {
            ExpansionMeter(&context).add(*part);
        };
        walk.at_table = [&](const TableTree& table) { meter.add(*table); };
        walk.visit(statement);
        measure_definitions(meter, statement);
    });
}

}  // namespace dlog::duck
