#include "tables/column_origins.h"

#include <algorithm>
#include <optional>
#include <set>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/function/scalar/struct_utils.hpp>
#include <duckdb/planner/expression/list.hpp>
#include <duckdb/planner/operator/logical_comparison_join.hpp>
#include <duckdb/planner/operator/logical_cteref.hpp>
#include <duckdb/planner/operator/logical_delete.hpp>
#include <duckdb/planner/operator/logical_expression_get.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "base/utf8.h"
#include "builtins/engine/builtin.h"
#include "ddl/column_types.h"
#include "duck/errors.h"
#include "pgcatalog/catalog.h"
#include "pgtypes/types.h"
#include "tables/table.h"
#include "tables/written_rows.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::LogicalOperator;

/// Functions that return values of their first argument, or an array of them.
constexpr std::string_view kSelectingFunctions[] = {
    "any_value",    "array_agg", "array_extract", "array_slice", "last",         "list",
    "list_extract", "max",       "min",           "mode",        "quantile_disc"};

/// Functions whose arguments are all possible results, or elements of the resulting array.
constexpr std::string_view kUnitingFunctions[] = {
    "array_append", "array_cat", "array_prepend", "greatest", "least", "list_concat", "list_value"};

std::string declared_field_type(const contract::Topic& topic, const std::string& column) {
    const contract::Field* const field = topic.find_field(column);
    return field == nullptr ? "" : field->type;
}

std::string scanned_type(const duckdb::LogicalGet& get, duckdb::idx_t place) {
    if (place >= get.GetColumnIds().size()) return {};
    const duckdb::column_t column = get.GetColumnIds()[place].GetPrimaryIndex();
    if (column >= get.names.size()) return {};
    if (const auto table = get.GetTable())
        return declared_type_of(*table, table->GetColumn(duckdb::LogicalIndex(column)).Name());
    if (const contract::Topic* const topic = offered_topic(get))
        return declared_field_type(*topic, get.names[column]);
    if (get.function.name != "dlog_catalog") return {};
    const auto* const table = pgcatalog::find_system_relation(get.parameters.at(0).ToString(),
                                                              get.parameters.at(1).ToString());
    if (table == nullptr || column >= table->columns.size()) return {};
    // asyncpg cannot read the catalog unless `oid` and `"char"` columns report their exact types.
    const pgtypes::PgType* const type = pgtypes::find_type(table->columns[column].type.oid);
    return type == nullptr        ? ""
           : type->name == "oid"  ? "oid"
           : type->name == "char" ? "\"char\""
                                  : "";
}

/// Whether the expression is NULL or a call of error().
bool has_no_value(Expression& expression) {
    const Expression& inner = without_casts(expression);
    if (inner.GetExpressionClass() == ExpressionClass::BOUND_CONSTANT)
        return inner.Cast<duckdb::BoundConstantExpression>().value.IsNull();
    return inner.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION &&
           inner.Cast<duckdb::BoundFunctionExpression>().function.name == "error";
}

bool is_literal_or_parameter(Expression& expression) {
    const ExpressionClass kind = without_casts(expression).GetExpressionClass();
    return kind == ExpressionClass::BOUND_CONSTANT || kind == ExpressionClass::BOUND_PARAMETER;
}

/// DuckDB binds `ARRAY(query)` as a CASE that has this branch.
bool is_empty_array(Expression& expression) {
    const Expression& inner = without_casts(expression);
    if (inner.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return false;
    const auto& call = inner.Cast<duckdb::BoundFunctionExpression>();
    return call.function.name == "list_value" && call.children.empty();
}

Branches places_in(duckdb::vector<BoundPtr>& expressions) {
    Branches places;
    for (BoundPtr& expression : expressions) places.push_back(&expression);
    return places;
}

}  // namespace

Expression& without_casts(Expression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_CAST) return expression;
    return without_casts(*expression.Cast<duckdb::BoundCastExpression>().child);
}

bool contains_rows(const duckdb::LogicalType& type) {
    return duckdb::TypeVisitor::Contains(type, duckdb::LogicalTypeId::STRUCT);
}

bool is_field_selection(const Expression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return false;
    const auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
    return call.bind_info && !call.children.empty() &&
           call.children[0]->return_type.id() == duckdb::LogicalTypeId::STRUCT &&
           (call.function.name.starts_with("struct_extract") ||
            call.function.name == "array_extract");
}

std::optional<std::size_t> find_unstorable_column(
    ColumnOrigins& origins, LogicalOperator& query,
    const duckdb::vector<duckdb::LogicalType>& types) {
    const auto bindings = query.GetColumnBindings();
    for (std::size_t i = 0; i < std::min(types.size(), bindings.size()); ++i) {
        duckdb::BoundColumnRefExpression column(types[i], bindings[i]);
        const std::string type = origins.type_of(column);
        if ((ddl::is_padded(type) && !ddl::length_of(type)) || origins.has_padded_field(column))
            return i;
    }
    return std::nullopt;
}

void reject_unstorable_column(const std::string& name) {
    reject("column \"" + name + "\" cannot store char(n) values in rows, or of different lengths",
           "Cast them to text or char(n), as in coalesce(code, 'none')::text.");
}

std::string declared_type_of(const duckdb::TableCatalogEntry& table, const std::string& column) {
    if (const auto* const log = dynamic_cast<const LogTable*>(&table))
        return declared_field_type(*log->topic(), column);
    // `ddl_statement.cc` keeps a tag for each column of a temporary table.
    const auto tag = table.tags.find(column);
    return tag == table.tags.end() ? "" : tag->second;
}

void ColumnOrigins::add(LogicalOperator& plan, LogicalOperator* correlating_join) {
    for (const duckdb::idx_t index : plan.GetTableIndex()) by_index_[index] = &plan;
    // DuckDB's GetTableIndex() omits the index of an UPDATE.
    if (plan.type == Operator::LOGICAL_UPDATE)
        by_index_[plan.Cast<duckdb::LogicalUpdate>().table_index] = &plan;
    // In a fully planned statement, a correlated subquery reads the outer query's columns from this
    // operator.
    if (plan.type == Operator::LOGICAL_DELIM_GET && correlating_join != nullptr)
        by_index_[plan.GetTableIndex().at(0)] = correlating_join;
    for (const auto& child : plan.children) {
        const bool is_subquery =
            plan.type == Operator::LOGICAL_DELIM_JOIN && child == plan.children.back();
        add(*child, is_subquery ? &plan : correlating_join);
    }
}

std::string ColumnOrigins::type_of(duckdb::ColumnBinding binding) {
    const auto [known, is_new] = types_.try_emplace({binding.table_index, binding.column_index});
    const auto source = by_index_.find(binding.table_index);
    if (is_new && source != by_index_.end()) known->second = type_in(*source->second, binding);
    return known->second;
}

std::string ColumnOrigins::type_in(LogicalOperator& source, duckdb::ColumnBinding binding) {
    const duckdb::idx_t column = binding.column_index;
    switch (source.type) {
        case Operator::LOGICAL_GET: {
            const auto& get = source.Cast<duckdb::LogicalGet>();
            if (get.function.name != "unnest" || get.children.empty())
                return scanned_type(get, column);
            const auto& ids = get.GetColumnIds();
            const bool is_element = column < ids.size() && ids[column].GetPrimaryIndex() == 0;
            const std::string type = type_of(get.children[0]->GetColumnBindings().at(0));
            return is_element && ddl::is_padded(type) ? type : "";
        }
        case Operator::LOGICAL_INSERT:
        case Operator::LOGICAL_UPDATE:
        case Operator::LOGICAL_DELETE:
        case Operator::LOGICAL_MERGE_INTO: {
            const duckdb::TableCatalogEntry& table = *write_target(source);
            if (column >= table.GetColumns().LogicalColumnCount()) return {};
            return declared_type_of(table, table.GetColumn(duckdb::LogicalIndex(column)).Name());
        }
        case Operator::LOGICAL_DELIM_JOIN: {
            const auto& join = source.Cast<duckdb::LogicalComparisonJoin>();
            // A MARK join (for IN, ANY or EXISTS) outputs a boolean column of its own.
            if (join.join_type == duckdb::JoinType::MARK && binding.table_index == join.mark_index)
                return {};
            const auto& outer = join.duplicate_eliminated_columns;
            return column < outer.size() ? type_of(*outer[column]) : "";
        }
        case Operator::LOGICAL_CTE_REF:
            return type_of({source.Cast<duckdb::LogicalCTERef>().cte_index, column});
        case Operator::LOGICAL_MATERIALIZED_CTE:
        case Operator::LOGICAL_RECURSIVE_CTE: {
            // As in PostgreSQL, the non-recursive term determines the types.
            const auto bindings = source.children.at(0)->GetColumnBindings();
            return column < bindings.size() ? type_of(bindings[column]) : "";
        }
        case Operator::LOGICAL_EXCEPT: {
            // All values come from the left input.
            const auto left = source.children.at(0)->GetColumnBindings();
            const std::string type = column < left.size() ? type_of(left[column]) : "";
            return ddl::is_padded(type) ? type : padded_type_of(branches_of(source, column));
        }
        case Operator::LOGICAL_UNNEST:
        case Operator::LOGICAL_WINDOW:
            return column < source.expressions.size() ? type_of(*source.expressions[column]) : "";
        default:
            const BoundPtr* const computed = source_of(binding);
            if (computed == nullptr) {
                const Branches branches = branches_of(source, column);
                const bool is_union = source.type == Operator::LOGICAL_UNION;
                const std::string common = is_union ? common_type(branches) : "";
                return ddl::is_varchar(common) ? common : padded_type_of(branches);
            }
            // A literal in a query's output has the type `text`.
            return is_literal_or_parameter(**computed) ? "" : type_of(**computed);
    }
}

LogicalOperator* ColumnOrigins::operator_of(duckdb::idx_t table_index) const {
    const auto found = by_index_.find(table_index);
    return found == by_index_.end() ? nullptr : found->second;
}

BoundPtr* ColumnOrigins::source_of(duckdb::ColumnBinding binding) const {
    const auto found = by_index_.find(binding.table_index);
    if (found == by_index_.end()) return nullptr;
    LogicalOperator& source = *found->second;
    auto* expressions = &source.expressions;
    if (source.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY) {
        auto& aggregate = source.Cast<duckdb::LogicalAggregate>();
        if (binding.table_index == aggregate.groupings_index) return nullptr;
        if (binding.table_index == aggregate.group_index) expressions = &aggregate.groups;
    } else if (source.type != Operator::LOGICAL_PROJECTION) {
        return nullptr;
    }
    return binding.column_index < expressions->size() ? &(*expressions)[binding.column_index]
                                                      : nullptr;
}

Branches ColumnOrigins::branches_of(LogicalOperator& rows, duckdb::idx_t column) const {
    Branches all;
    if (rows.type == Operator::LOGICAL_EXPRESSION_GET)
        for (auto& row : rows.Cast<duckdb::LogicalExpressionGet>().expressions)
            if (column < row.size()) all.push_back(&row[column]);
    if (rows.type != Operator::LOGICAL_UNION && rows.type != Operator::LOGICAL_EXCEPT &&
        rows.type != Operator::LOGICAL_INTERSECT)
        return all;
    for (const auto& child : rows.children) {
        const auto bindings = child->GetColumnBindings();
        if (column >= bindings.size() || !by_index_.contains(bindings[column].table_index))
            return {};
        BoundPtr* const computed = source_of(bindings[column]);
        const Branches inner =
            computed != nullptr ? Branches{computed}
                                : branches_of(*by_index_.at(bindings[column].table_index), column);
        if (inner.empty()) return {};
        all.insert(all.end(), inner.begin(), inner.end());
    }
    return all;
}

Branches ColumnOrigins::branches_of(Expression& expression) {
    if (expression.GetExpressionType() == duckdb::ExpressionType::OPERATOR_COALESCE)
        return places_in(expression.Cast<duckdb::BoundOperatorExpression>().children);
    if (expression.GetExpressionClass() == ExpressionClass::BOUND_CASE) {
        auto& choice = expression.Cast<duckdb::BoundCaseExpression>();
        Branches results = {&choice.else_expr};
        for (auto& check : choice.case_checks) results.push_back(&check.then_expr);
        return results;
    }
    if (expression.GetExpressionClass() != ExpressionClass::BOUND_FUNCTION) return {};
    auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
    const std::string_view name = plain_name(call.function.name);
    const bool unites = std::ranges::count(kUnitingFunctions, name) > 0 ||
                        (name == "||" && call.return_type.id() == duckdb::LogicalTypeId::LIST);
    return unites ? places_in(call.children) : Branches();
}

void ColumnOrigins::collect(Expression& rows, Constructors& found) const {
    if (!contains_rows(rows.return_type)) return;
    if (rows.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF)
        return collect(rows.Cast<duckdb::BoundColumnRefExpression>().binding, found);
    if (rows.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION) {
        auto& call = rows.Cast<duckdb::BoundFunctionExpression>();
        if (call.function.name == "row" || call.function.name == "struct_pack")
            found.calls.push_back(&call);
    }
    duckdb::ExpressionIterator::EnumerateChildren(rows,
                                                  [&](Expression& part) { collect(part, found); });
}

void ColumnOrigins::collect(duckdb::ColumnBinding column, Constructors& found) const {
    LogicalOperator* const source = operator_of(column.table_index);
    const duckdb::idx_t place = column.column_index;
    if (source == nullptr || !found.visited_columns.emplace(column.table_index, place).second)
        return;
    if (BoundPtr* const computed = source_of(column)) return collect(**computed, found);
    const auto collect_input = [&](LogicalOperator& input, duckdb::idx_t at) {
        const auto bindings = input.GetColumnBindings();
        if (at < bindings.size()) collect(bindings[at], found);
    };
    switch (source->type) {
        case Operator::LOGICAL_CTE_REF:
            return collect({source->Cast<duckdb::LogicalCTERef>().cte_index, place}, found);
        case Operator::LOGICAL_UNNEST:
        case Operator::LOGICAL_WINDOW:
            if (place < source->expressions.size()) collect(*source->expressions[place], found);
            return;
        case Operator::LOGICAL_EXPRESSION_GET:
            for (BoundPtr* const value : branches_of(*source, place)) collect(**value, found);
            return;
        case Operator::LOGICAL_DELIM_JOIN: {
            auto& outer =
                source->Cast<duckdb::LogicalComparisonJoin>().duplicate_eliminated_columns;
            if (place < outer.size()) collect(*outer[place], found);
            return;
        }
        case Operator::LOGICAL_GET:  // `FROM unnest(array)` has its argument as an input.
            if (!source->children.empty()) collect_input(*source->children[0], 0);
            return;
        case Operator::LOGICAL_MATERIALIZED_CTE:
            return collect_input(*source->children.at(0), place);
        case Operator::LOGICAL_UNION:
        case Operator::LOGICAL_EXCEPT:
        case Operator::LOGICAL_INTERSECT:
        case Operator::LOGICAL_RECURSIVE_CTE:
            for (const auto& child : source->children) collect_input(*child, place);
            return;
        default:
            return;
    }
}

Branches ColumnOrigins::fields_of(Expression& rows) const {
    Constructors found;
    collect(rows, found);
    Branches fields;
    for (auto* const call : found.calls)
        for (BoundPtr& field : call->children) fields.push_back(&field);
    return fields;
}

bool ColumnOrigins::has_padded_field(Expression& rows) {
    return std::ranges::any_of(fields_of(rows),
                               [&](BoundPtr* field) { return ddl::is_padded(type_of(**field)); });
}

std::string ColumnOrigins::type_of_field(duckdb::BoundFunctionExpression& extraction) {
    // In a recursive query, a field may be computed from itself.
    const auto [known, is_new] = field_types_.try_emplace(&extraction, kLiteralType);
    if (!is_new) return known->second;
    Expression& row = *extraction.children[0];
    const duckdb::idx_t place = extraction.bind_info->Cast<duckdb::StructExtractBindData>().index;
    Constructors found;
    collect(row, found);
    Branches fields;
    bool is_nested = false;
    for (auto* const call : found.calls) {
        if (place < call->children.size()) fields.push_back(&call->children[place]);
        for (const BoundPtr& field : call->children) is_nested |= contains_rows(field->return_type);
    }
    // `found` mixes the constructors of all nesting levels, so the field is ambiguous.
    if (is_nested && extraction.return_type == duckdb::LogicalType::VARCHAR &&
        has_padded_field(row))
        reject("selecting a text field from nested rows with a char(n) field is not supported",
               "Cast the char(n) fields to text.");
    return known->second = is_nested ? "" : padded_type_of(fields);
}

std::string ColumnOrigins::type_of(Expression& expression) {
    if (is_literal_or_parameter(expression)) return std::string(kLiteralType);
    switch (expression.GetExpressionClass()) {
        case ExpressionClass::BOUND_COLUMN_REF:
            return type_of(expression.Cast<duckdb::BoundColumnRefExpression>().binding);
        case ExpressionClass::BOUND_REF: {
            const duckdb::idx_t place = expression.Cast<duckdb::BoundReferenceExpression>().index;
            return place < row_types_.size() ? row_types_[place] : "";
        }
        case ExpressionClass::BOUND_UNNEST: {
            Expression& array = *expression.Cast<duckdb::BoundUnnestExpression>().child;
            const std::string type = type_of(array);
            return type == kLiteralType || ddl::is_padded(type) ? type : "";
        }
        case ExpressionClass::BOUND_AGGREGATE: {
            auto& call = expression.Cast<duckdb::BoundAggregateExpression>();
            return type_of_call(call.function.name, call.children);
        }
        case ExpressionClass::BOUND_WINDOW: {
            // A non-aggregate window function returns a number, or its argument as lag() does.
            auto& call = expression.Cast<duckdb::BoundWindowExpression>();
            return type_of_call(call.aggregate ? call.aggregate->name : "any_value", call.children);
        }
        case ExpressionClass::BOUND_FUNCTION: {
            auto& call = expression.Cast<duckdb::BoundFunctionExpression>();
            if (is_field_selection(call)) return type_of_field(call);
            const Branches branches = branches_of(expression);
            return branches.empty() ? type_of_call(plain_name(call.function.name), call.children)
                                    : padded_type_of(branches);
        }
        default:
            return common_type(branches_of(expression));
    }
}

std::string ColumnOrigins::type_of_call(std::string_view name,
                                        duckdb::vector<BoundPtr>& arguments) {
    if (arguments.empty()) return {};
    Expression& first = *arguments[0];
    if (name == kModifierFunction) {
        const Expression& length = without_casts(*arguments.back());
        if (first.return_type != duckdb::LogicalType::VARCHAR) return {};
        if (length.GetExpressionClass() != ExpressionClass::BOUND_CONSTANT) return "VARCHAR";
        return "VARCHAR(" + length.Cast<duckdb::BoundConstantExpression>().value.ToString() + ')';
    }
    if (name == kFitFunction) {
        const std::string* const declared = literal_in(*arguments.back());
        if (declared == nullptr || *declared != kAnyChar) return declared ? *declared : "";
        // A cast to `bpchar` keeps the length.
        if (const std::string* const text = literal_in(without_casts(first)))
            return *declared + '(' + std::to_string(count_characters(*text)) + ')';
        const std::string own = type_of(first);
        return ddl::is_padded(own) ? own : *declared;
    }
    // DuckDB wraps a scalar subquery in first().
    const bool keeps_all = name == "array_agg" || name == "first";
    if (!keeps_all && std::ranges::count(kSelectingFunctions, name) == 0) return {};
    const std::string type = type_of(first);
    return (keeps_all && type != kLiteralType) || ddl::is_padded(type) ? type : "";
}

bool ColumnOrigins::is_text(Expression& value) {
    const std::string type = type_of(value);
    return type != kLiteralType && !ddl::is_padded(type) && !ddl::is_varchar(type);
}

/// PostgreSQL 15 §10.5: the text types cast implicitly to each other, so the first one wins. Each
/// branch is visited once, or nested branches would take exponential time.
std::string ColumnOrigins::common_type(const Branches& branches) {
    std::set<std::string> types;
    std::optional<std::string> first;
    std::set<std::optional<std::size_t>> lengths;
    for (BoundPtr* const branch : branches) {
        if (has_no_value(**branch)) continue;
        const std::string& type = *types.insert(type_of(**branch)).first;
        if (is_empty_array(**branch)) continue;
        if (!first && type != kLiteralType) first = type;
        if (types.size() > 1 && first && !ddl::is_padded(*first)) return {};
        // A literal of the same length, as in `coalesce(flag, 'N')`, keeps the type.
        const std::string* const text = literal_in(without_casts(**branch));
        if (text != nullptr && !(*branch)->return_type.IsNested())
            lengths.insert(count_characters(*text));
        else
            lengths.insert(ddl::is_padded(type) ? ddl::length_of(type) : std::nullopt);
    }
    if (types.size() <= 1 || !first) return first.value_or("");
    if (!ddl::is_padded(*first)) return {};
    return lengths.size() > 1 ? std::string(kAnyChar) : *first;
}

std::string ColumnOrigins::padded_type_of(const Branches& branches) {
    const std::string type = common_type(branches);
    return ddl::is_padded(type) ? type : "";
}

std::vector<std::string> stored_types_of(ColumnOrigins& origins, LogicalOperator& query,
                                         const duckdb::vector<duckdb::LogicalType>& types) {
    constexpr std::string_view kText = "VARCHAR";
    const auto bindings = query.GetColumnBindings();
    std::vector<std::string> stored;
    for (std::size_t i = 0; i < types.size(); ++i) {
        const bool has_no_type = types[i].id() == duckdb::LogicalTypeId::SQLNULL;
        std::string& type = stored.emplace_back(has_no_type ? kText : types[i].ToString());
        if (!type.starts_with(kText) || i >= bindings.size()) continue;
        const std::string declared = origins.type_of(bindings[i]);
        if (!ddl::is_padded(declared)) continue;
        const auto length = ddl::length_of(declared);
        type.replace(0, kText.size(),
                     std::string(kAnyChar) + (length ? '(' + std::to_string(*length) + ')' : ""));
    }
    return stored;
}

const duckdb::TableCatalogEntry* write_target(LogicalOperator& plan) {
    switch (plan.type) {
        case Operator::LOGICAL_INSERT:
            return &plan.Cast<duckdb::LogicalInsert>().table;
        case Operator::LOGICAL_UPDATE:
            return &plan.Cast<duckdb::LogicalUpdate>().table;
        case Operator::LOGICAL_DELETE:
            return &plan.Cast<duckdb::LogicalDelete>().table;
        case Operator::LOGICAL_MERGE_INTO:
            return &plan.Cast<duckdb::LogicalMergeInto>().table;
        default:
            return nullptr;
    }
}

}  // namespace dlog::duck
