#include "direct/entity_statement.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <duckdb/function/function_binder.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/statement/call_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression/bound_reference_expression.hpp>
#include <duckdb/planner/expression_binder/constant_binder.hpp>

#include "duck/plain_select.h"
#include "operators/keyed_scan.h"
#include "rowstore/store_table.h"
#include "tables/keyed_rows.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::ExpressionClass;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::ParsedExpression;
using duckdb::StringUtil;
using duckdb::Value;

/// A larger result falls back to a regular plan, whose memory DuckDB accounts for.
constexpr std::size_t kRowsMax = STANDARD_VECTOR_SIZE;
constexpr std::size_t kEntityBytesMax = std::size_t{1} << 20;

struct EntityStatement : DirectLookup {
    /// `column = 'text'`, or `column = $1` if `text` is unset.
    struct Condition {
        std::size_t column = 0;  ///< a position in `columns`
        std::optional<std::string> text;
    };

    std::optional<DirectResult> run(ClientContext& context,
                                    const std::vector<Value>& parameters) const override;

    std::string table;
    std::vector<contract::Field> fields;  ///< the table's declared columns
    /// The AT clause: its unit is TIMESTAMP or VERSION. `at` is null if the statement has no AT.
    std::string unit;
    duckdb::unique_ptr<ParsedExpression> at;
    /// The columns that are read, as positions in `KeyedRows::types`, and their types.
    std::vector<idx_t> columns;
    duckdb::vector<LogicalType> column_types;
    /// The first condition is on the subject or the object.
    std::vector<Condition> conditions;
    /// The ORDER BY columns, as positions in `columns`. All are strings.
    std::vector<std::size_t> order;
    /// The result columns, computed from `columns`.
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> outputs;
};

/// Returns null unless `name` is a table of RDF triples (CREATE FACTS).
KeyedTable* find_facts(ClientContext& context, const std::string& name) {
    KeyedTable* const table = find_keyed_table(context, "", name);
    return table != nullptr && table->topic()->model == "facts" ? table : nullptr;
}

std::optional<std::string> text_in(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::CONSTANT) return std::nullopt;
    const Value& value = expression.Cast<duckdb::ConstantExpression>().value;
    if (value.IsNull() || value.type() != LogicalType::VARCHAR) return std::nullopt;
    return duckdb::StringValue::Get(value);
}

/// Returns an empty string unless the expression is an unqualified column name.
std::string name_in(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::COLUMN_REF) return {};
    const auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
    return names.size() == 1 ? names[0] : "";
}

/// Returns null unless the expression is a plain call of the function `name`.
const duckdb::FunctionExpression* as_plain_call(const ParsedExpression& expression,
                                                const char* name) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return nullptr;
    const auto& call = expression.Cast<duckdb::FunctionExpression>();
    const bool is_plain = call.function_name == name && call.schema.empty() &&
                          call.catalog.empty() && !call.distinct && !call.filter &&
                          !call.export_state && (!call.order_bys || call.order_bys->orders.empty());
    return is_plain ? &call : nullptr;
}

/// Returns nothing unless the expression is a non-NULL constant. Errors are left to the planner to
/// report.
std::optional<Value> constant_of(ClientContext& context, const ParsedExpression& expression) {
    if (expression.HasParameter() || expression.HasSubquery()) return std::nullopt;
    try {
        const auto binder = duckdb::Binder::CreateBinder(context);
        auto copy = expression.Copy();
        const auto bound = duckdb::ConstantBinder(*binder, context, "AT").Bind(copy);
        if (!bound->IsFoldable()) return std::nullopt;
        Value value = duckdb::ExpressionExecutor::EvaluateScalar(context, *bound);
        return value.IsNull() ? std::nullopt : std::optional(std::move(value));
    } catch (const std::exception&) {
        return std::nullopt;
    }
}

/// Evaluates the AT clause. Returns nothing if the value would need a cast to the unit's type.
std::optional<PointInTime> statement_time(ClientContext& context,
                                          const EntityStatement& statement) {
    const auto value = constant_of(context, *statement.at);
    const bool fits = value && (StringUtil::CIEquals(statement.unit, "timestamp")
                                    ? value->type() == LogicalType::TIMESTAMP_TZ
                                    : value->type() == LogicalType::INTEGER ||
                                          value->type() == LogicalType::BIGINT);
    if (!fits) return std::nullopt;
    return point_of(context, duckdb::BoundAtClause(statement.unit, *value));
}

/// Matches DuckDB's parse tree against the supported forms. The functions return false on a
/// mismatch.
class EntityStatementReader {
  public:
    EntityStatementReader(ClientContext& context, EntityStatement& to,
                          ReadTriplePattern read_pattern)
        : context_(context), to_(to), read_pattern_(read_pattern) {}

    bool read(const duckdb::SQLStatement& statement) {
        bool is_read = false;
        if (statement.type == duckdb::StatementType::CALL_STATEMENT)
            is_read = read_sparql(*statement.Cast<duckdb::CallStatement>().function);
        if (statement.type == duckdb::StatementType::SELECT_STATEMENT)
            is_read = read_select(*statement.Cast<duckdb::SelectStatement>().node);
        return is_read && statement.named_param_map.size() == parameter_count_ &&
               (put_first("subject") || put_first("object")) &&
               (!to_.at || statement_time(context_, to_));
    }

  private:
    bool read_select(const duckdb::QueryNode& query) {
        const duckdb::SelectNode* const plain = as_plain_select(query);
        if (plain == nullptr) return false;
        const duckdb::SelectNode& node = *plain;
        const auto& from = node.from_table;
        if (!from || from->sample || !from->column_name_alias.empty()) return false;
        const bool is_all =
            node.select_list.size() == 1 && node.select_list[0]->Equals(duckdb::StarExpression());
        if (from->type == duckdb::TableReferenceType::TABLE_FUNCTION) {
            const auto& function = from->Cast<duckdb::TableFunctionRef>();
            return is_all && !node.where_clause && node.modifiers.empty() && !function.subquery &&
                   function.with_ordinality == duckdb::OrdinalityType::WITHOUT_ORDINALITY &&
                   read_sparql(*function.function);
        }
        if (from->type != duckdb::TableReferenceType::BASE_TABLE || !node.where_clause ||
            !read_table(from->Cast<duckdb::BaseTableRef>()) || !read_condition(*node.where_clause))
            return false;
        for (const auto& modifier : node.modifiers)
            if (!read_order(*modifier)) return false;
        if (!is_all)
            return std::ranges::all_of(node.select_list,
                                       [&](const auto& each) { return read_output(*each); });
        for (const auto& column : table_->GetColumns().Logical())
            if (!add_output(column.Name(), nullptr, column.Name())) return false;
        return true;
    }

    bool read_table(const duckdb::BaseTableRef& from) {
        if (!from.catalog_name.empty() || !from.schema_name.empty() || !find(from.table_name))
            return false;
        if (!from.at_clause) return true;
        const auto at = from.at_clause->Copy();
        to_.unit = at->Unit();
        to_.at = std::move(at->ExpressionMutable());
        return StringUtil::CIEquals(to_.unit, "timestamp") ||
               StringUtil::CIEquals(to_.unit, "version");
    }

    bool read_condition(const ParsedExpression& condition) {
        if (condition.GetExpressionType() == duckdb::ExpressionType::CONJUNCTION_AND)
            return std::ranges::all_of(condition.Cast<duckdb::ConjunctionExpression>().children,
                                       [&](const auto& part) { return read_condition(*part); });
        if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return false;
        const auto& equal = condition.Cast<duckdb::ComparisonExpression>();
        const bool is_parameter = equal.right->GetExpressionClass() == ExpressionClass::PARAMETER;
        const auto text = text_in(*equal.right);
        if (is_parameter ? ++parameter_count_ > 1 : !text) return false;
        return add_condition(name_in(*equal.left), text);
    }

    bool read_order(const duckdb::ResultModifier& modifier) {
        if (modifier.type != duckdb::ResultModifierType::ORDER_MODIFIER) return false;
        for (const auto& key : modifier.Cast<duckdb::OrderModifier>().orders) {
            const auto column = add_text(name_in(*key.expression));
            if (!column || key.type == duckdb::OrderType::DESCENDING) return false;
            to_.order.push_back(*column);
        }
        return true;
    }

    /// Accepts a column, or epoch_ms() of a column.
    bool read_output(const ParsedExpression& expression) {
        const std::string& alias = expression.GetAlias();
        // In ORDER BY, an alias would take precedence over a column of the same name.
        if (!alias.empty() && !to_.order.empty()) return false;
        const auto* const call = as_plain_call(expression, "epoch_ms");
        if (call != nullptr)
            return call->children.size() == 1 && !call->children[0]->HasAlias() &&
                   add_output(name_in(*call->children[0]), "epoch_ms",
                              alias.empty() ? "epoch_ms" : alias);
        const std::string name = name_in(expression);
        const std::string spelled =
            table_->ColumnExists(name) ? table_->GetColumn(name).Name() : name;
        return add_output(name, nullptr, alias.empty() ? spelled : alias);
    }

    bool read_sparql(const ParsedExpression& expression) {
        const auto* const call = as_plain_call(expression, "sparql");
        if (read_pattern_ == nullptr || call == nullptr || call->children.size() < 2) return false;
        const auto name = text_in(*call->children[0]);
        const auto text = text_in(*call->children[1]);
        if (!name || !text || call->children[0]->HasAlias() || call->children[1]->HasAlias())
            return false;
        for (std::size_t i = 2; i < call->children.size(); ++i)
            if (!read_option(*call->children[i])) return false;
        const auto pattern = read_pattern_(*text);
        if (!pattern || !find(*name)) return false;
        for (const auto& [column, term] : pattern->conditions)
            if (!add_condition(column, term)) return false;
        // DuckDB adds numeric suffixes to subquery columns whose names differ only in case.
        duckdb::case_insensitive_set_t names;
        return std::ranges::all_of(pattern->outputs, [&](const auto& output) {
            return names.insert(output.variable).second &&
                   add_output(output.column, has_terms_.value_or(false) ? nullptr : "sparql_text",
                              output.variable);
        });
    }

    bool read_option(const ParsedExpression& option) {
        if (option.GetAlias() == "at" && !to_.at) {
            to_.unit = "timestamp";
            to_.at = option.Copy();
            return true;
        }
        if (option.GetAlias() != "terms" || has_terms_) return false;
        const auto value = constant_of(context_, option);
        if (!value || value->type() != LogicalType::BOOLEAN) return false;
        has_terms_ = value->GetValue<bool>();
        return true;
    }

    bool find(const std::string& name) {
        table_ = find_facts(context_, name);
        if (table_ == nullptr) return false;
        to_.table = name;
        to_.fields = table_->topic()->fields;
        types_ = KeyedRows::types(*table_);
        return true;
    }

    /// Returns the column's position among the columns that are read.
    std::optional<std::size_t> add_column(const std::string& name) {
        idx_t column = table_->sources().size();
        if (table_->ColumnExists(name))
            column = table_->GetColumn(name).Logical().index;
        else if (name == "_timestamp" || name == "_offset")
            column +=
                static_cast<idx_t>(name == "_offset" ? RowPart::kOffset : RowPart::kTimestamp);
        else
            return std::nullopt;
        // The result size limit cannot measure nested values.
        if (types_[column].IsNested()) return std::nullopt;
        const auto known = std::ranges::find(to_.columns, column);
        if (known != to_.columns.end()) return known - to_.columns.begin();
        to_.columns.push_back(column);
        to_.column_types.push_back(types_[column]);
        return to_.columns.size() - 1;
    }

    /// Like `add_column`, but accepts only strings that are compared bytewise.
    std::optional<std::size_t> add_text(const std::string& name) {
        const auto place = add_column(name);
        if (!place) return std::nullopt;
        const LogicalType& type = to_.column_types[*place];
        return type.id() == LogicalType::VARCHAR && has_plain_bytes(type) ? place : std::nullopt;
    }

    bool add_condition(const std::string& name, std::optional<std::string> text) {
        const auto column = add_text(name);
        if (column) to_.conditions.push_back({.column = *column, .text = std::move(text)});
        return column.has_value();
    }

    /// `function` is a DuckDB function to apply to the column, or null.
    bool add_output(const std::string& name, const char* function, const std::string& shown) {
        const auto column = add_column(name);
        if (!column) return false;
        duckdb::unique_ptr<duckdb::Expression> output =
            duckdb::make_uniq<duckdb::BoundReferenceExpression>(to_.column_types[*column], *column);
        if (function != nullptr) {
            duckdb::vector<duckdb::unique_ptr<duckdb::Expression>> arguments;
            arguments.push_back(std::move(output));
            duckdb::ErrorData error;
            output = duckdb::FunctionBinder(context_).BindScalarFunction(
                DEFAULT_SCHEMA, function, std::move(arguments), error);
            if (!output) return false;
        }
        to_.names.push_back(shown);
        to_.types.push_back(output->return_type);
        to_.outputs.push_back(std::move(output));
        return true;
    }

    /// Moves the condition on this column to the front. Returns false if there is none.
    bool put_first(const std::string& name) {
        if (!table_->ColumnExists(name)) return false;
        const auto found = std::ranges::find_if(to_.conditions, [&](const auto& condition) {
            return to_.columns[condition.column] == table_->GetColumn(name).Logical().index;
        });
        if (found == to_.conditions.end()) return false;
        std::iter_swap(to_.conditions.begin(), found);
        return true;
    }

    ClientContext& context_;
    EntityStatement& to_;
    const ReadTriplePattern read_pattern_;
    KeyedTable* table_ = nullptr;
    duckdb::vector<LogicalType> types_;
    std::size_t parameter_count_ = 0;
    std::optional<bool> has_terms_;
};

std::size_t text_bytes_of(const DataChunk& rows, idx_t row) {
    std::size_t bytes = 0;
    for (const duckdb::Vector& column : rows.data)
        if (column.GetType().InternalType() == duckdb::PhysicalType::VARCHAR)
            bytes += bytes_at(column, row).size();
    return bytes;
}

/// Fills `found` with the matching triples. Returns false if there are too many, or no index.
bool find_rows(const EntityStatement& statement, RowLookup lookup, std::string_view parameter,
               DataChunk& found) {
    const auto value_of = [&](const EntityStatement::Condition& condition) {
        return condition.text ? std::string_view(*condition.text) : parameter;
    };
    std::size_t bytes = 0;
    bool is_few = true;
    const auto add = [&](DataChunk& rows, idx_t row) {
        for (const auto& condition : statement.conditions) {
            const std::string_view text = bytes_at(rows.data[condition.column], row);
            if (text.data() == nullptr || text != value_of(condition)) return;
        }
        bytes += text_bytes_of(rows, row);
        is_few = is_few && found.size() < kRowsMax && bytes <= kEntityBytesMax;
        if (!is_few) return;
        for (idx_t i = 0; i < found.ColumnCount(); ++i)
            duckdb::VectorOperations::Copy(rows.data[i], found.data[i], row + 1, row, found.size());
        found.SetCardinality(found.size() + 1);
    };
    const auto& first = statement.conditions.front();
    return lookup.find_values(statement.columns[first.column], {value_of(first)}, kRowsMax, add) &&
           is_few;
}

/// Returns false if session settings (the default sort order or NULL order) affect the result.
bool sort_rows(ClientContext& context, const std::vector<std::size_t>& order, DataChunk& rows) {
    if (order.empty()) return true;
    const auto& config = duckdb::DBConfig::GetConfig(context);
    if (config.ResolveOrder(context, duckdb::OrderType::ORDER_DEFAULT) !=
        duckdb::OrderType::ASCENDING)
        return false;
    for (const std::size_t column : order)
        if (!duckdb::FlatVector::Validity(rows.data[column]).CheckAllValid(rows.size()))
            return false;
    duckdb::SelectionVector places(0, rows.size());
    std::sort(places.data(), places.data() + rows.size(), [&](idx_t one, idx_t other) {
        for (const std::size_t column : order) {
            const duckdb::Vector& texts = rows.data[column];
            if (const auto side = bytes_at(texts, one) <=> bytes_at(texts, other); side != 0)
                return side < 0;
        }
        return false;
    });
    rows.Slice(places, rows.size());
    return true;
}

std::optional<DirectResult> EntityStatement::run(ClientContext& context,
                                                 const std::vector<Value>& parameters) const {
    KeyedTable* const from = find_facts(context, table);
    if (from == nullptr || from->topic()->fields != fields) return std::nullopt;
    if (!parameters.empty() && parameters[0].IsNull()) return std::nullopt;
    const auto time = at ? statement_time(context, *this) : std::nullopt;
    auto& transaction = LogTransaction::of(context, from->ParentCatalog());
    // The indexes lack the transaction's own writes. Time travel does not see them anyway.
    if (at ? !time : !transaction.changes(from->topic()).all().empty()) return std::nullopt;
    // The name may have belonged to another table at that time.
    if (time && transaction.find_at(table, *time) != from->topic()) return std::nullopt;
    DataChunk found;
    found.Initialize(duckdb::Allocator::DefaultAllocator(), column_types);
    const std::string parameter = parameters.empty() ? "" : duckdb::StringValue::Get(parameters[0]);
    if (!find_rows(*this, open_lookup(context, *from, columns, time), parameter, found) ||
        !sort_rows(context, order, found))
        return std::nullopt;
    if (found.size() == 0) return DirectResult{};
    auto answer = duckdb::make_uniq<DataChunk>();
    answer->Initialize(duckdb::Allocator::DefaultAllocator(), types, found.size());
    // The results may reference the executor's own vectors, so they are copied.
    duckdb::ExpressionExecutor executor(context, outputs);
    DataChunk computed;
    computed.Initialize(duckdb::Allocator::DefaultAllocator(), types);
    executor.Execute(found, computed);
    computed.Copy(*answer);
    return DirectResult{.rows = std::move(answer)};
}

}  // namespace

std::unique_ptr<DirectLookup> recognize_entity(ClientContext& context,
                                               const duckdb::SQLStatement& statement,
                                               ReadTriplePattern read_pattern) {
    for (const auto& [name, number] : statement.named_param_map)
        if (number != 1) return nullptr;
    auto entity = std::make_unique<EntityStatement>();
    entity->parameter_types.assign(statement.named_param_map.size(), LogicalType::VARCHAR);
    return EntityStatementReader(context, *entity, read_pattern).read(statement) ? std::move(entity)
                                                                                 : nullptr;
}

}  // namespace dlog::duck
