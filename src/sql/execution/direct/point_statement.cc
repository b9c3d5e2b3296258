/// SELECT, INSERT, UPDATE and DELETE of one row by its full primary key, INSERT of one row into any
/// table, and SELECT by an indexed JSON member. Most application statements are of these kinds, and
/// DuckDB takes longer to bind one than everything else takes.
#include <algorithm>
#include <array>
#include <atomic>
#include <map>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>

#include "ddl/column_types.h"
#include "direct/direct_statement.h"
#include "direct/documents/member_index.h"
#include "direct/entity_statement.h"
#include "duck/plain_select.h"
#include "duck/plan_expressions.h"
#include "duck/types/decimals.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/literals.h"
#include "duck/vectors.h"
#include "operators/fixed_values.h"
#include "operators/insert.h"
#include "operators/keyed_scan.h"
#include "operators/keyed_write.h"
#include "tables/column_origins.h"
#include "tables/keyed_rows.h"
#include "tables/time_travel.h"
#include "translate/column_names.h"
#include "translate/operand_types.h"
#include "translate/type_modifiers.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::DataChunk;
using duckdb::ExpressionClass;
using duckdb::idx_t;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::ParsedExpression;
using duckdb::StatementType;
using duckdb::StringUtil;
using duckdb::Value;

constexpr std::array kIntegers = {LogicalTypeId::TINYINT, LogicalTypeId::SMALLINT,
                                  LogicalTypeId::INTEGER, LogicalTypeId::BIGINT};
/// The types that a CAST may name here. Parameterized types such as DECIMAL(9,2) are excluded.
constexpr std::array kCastTypes = {
    LogicalTypeId::SMALLINT,  LogicalTypeId::INTEGER,     LogicalTypeId::BIGINT,
    LogicalTypeId::BOOLEAN,   LogicalTypeId::FLOAT,       LogicalTypeId::DOUBLE,
    LogicalTypeId::VARCHAR,   LogicalTypeId::UUID,        LogicalTypeId::DATE,
    LogicalTypeId::TIMESTAMP, LogicalTypeId::TIMESTAMP_TZ};

/// A lookup by a member that has to read more rows gets a plan.
constexpr std::size_t kMemberRowsMax = 128;

struct MemberLookups : duckdb::ClientContextState {
    static MemberLookups& of(ClientContext& context) {
        return *context.registered_state->GetOrCreate<MemberLookups>("dlog_member_lookups");
    }
    std::atomic<std::int64_t> count = 0;
};

/// A value in a statement: a constant or a parameter, optionally inside a CAST, or the time.
struct GivenValue {
    Value constant;
    std::optional<std::size_t> parameter;
    bool is_now = false;  ///< CURRENT_TIMESTAMP
    /// The value's type before it is cast to the column's type.
    LogicalType type;
    /// 1 adds this value to the column's old value, -1 subtracts it, and 0 assigns it.
    int sign = 0;
};

struct PointStatement : DirectLookup {
    struct MemberCondition {
        parser::MemberPath path;
        LogicalType type;
        GivenValue value;
    };

    std::optional<DirectResult> run(ClientContext& context,
                                    const std::vector<Value>& parameters) const override;
    std::optional<DirectResult> find_by_member(ClientContext& context, KeyedTable& from,
                                               const Value& value, std::size_t most) const;

    std::string schema;
    std::string table;
    std::vector<contract::Field> fields;  ///< the table's declared columns
    std::optional<Action> action;         ///< unset for SELECT
    /// The primary key values that select the row, and the values to write, by column.
    std::map<idx_t, GivenValue> key;
    std::map<idx_t, GivenValue> values;
    /// If it is set, it selects the rows instead of `key`.
    std::optional<MemberCondition> member;
    std::optional<GivenValue> limit;
    /// The columns to read from the row, as positions in `KeyedRows::types`.
    std::vector<idx_t> columns;
    /// The result columns that are members of their column's document, by position.
    std::map<idx_t, parser::MemberPath> member_outputs;
};

/// Returns an invalid type for TRY_CAST, and for a type that has parameters or is not built in.
LogicalType plain_cast_type(const ParsedExpression& expression) {
    const auto& cast = expression.Cast<duckdb::CastExpression>();
    std::string name = cast.cast_type.ToString();
    std::erase(name, '"');
    return cast.try_cast ? LogicalTypeId::INVALID
                         : duckdb::DefaultTypeGenerator::GetDefaultType(name);
}

template <class Types>
bool is_type_among(const Types& types, const LogicalType& type) {
    return std::ranges::find(types, type.id()) != types.end();
}

/// Matches DuckDB's parse tree against the supported forms. The functions return false on a
/// mismatch.
class PointStatementReader {
  public:
    PointStatementReader(ClientContext& context, const duckdb::SQLStatement& statement,
                         PointStatement& to)
        : context_(context), statement_(statement), to_(to) {}

    bool read() {
        if (statement_.type == StatementType::SELECT_STATEMENT)
            return read_select(*statement_.Cast<duckdb::SelectStatement>().node);
        if (statement_.type == StatementType::INSERT_STATEMENT)
            return read_insert(statement_.Cast<duckdb::InsertStatement>());
        if (statement_.type == StatementType::UPDATE_STATEMENT)
            return read_update(statement_.Cast<duckdb::UpdateStatement>());
        if (statement_.type != StatementType::DELETE_STATEMENT) return false;
        const auto& remove = statement_.Cast<duckdb::DeleteStatement>();
        return remove.cte_map.map.empty() && remove.returning_list.empty() &&
               remove.using_clauses.empty() &&
               read_row(remove.table, remove.condition, Action::kDelete);
    }

  private:
    bool read_select(const duckdb::QueryNode& query) {
        const duckdb::SelectNode* const node = as_plain_select(query);
        return node != nullptr && read_row(node->from_table, node->where_clause, std::nullopt) &&
               std::ranges::all_of(node->select_list,
                                   [&](const auto& column) { return read_output(*column); }) &&
               std::ranges::all_of(node->modifiers,
                                   [&](const auto& modifier) { return read_limit(*modifier); });
    }

    bool read_insert(const duckdb::InsertStatement& insert) {
        const auto list = insert.GetValuesList();
        const bool is_plain = list && list->values.size() == 1 &&
                              insert.select_statement->node->modifiers.empty() &&
                              insert.cte_map.map.empty() && insert.returning_list.empty() &&
                              !insert.on_conflict_info && insert.catalog.empty() &&
                              insert.column_order == duckdb::InsertColumnOrder::INSERT_BY_POSITION;
        if (!is_plain || !find(insert.schema, insert.table) || table_->topic()->is_live())
            return false;
        to_.action = Action::kInsert;
        const auto& values = list->values[0];
        const auto& names = insert.columns;
        if (values.size() != (names.empty() ? types_.size() : names.size())) return false;
        for (idx_t i = 0; i < values.size(); ++i) {
            const auto column = names.empty() ? i : column_named(names[i]);
            if (!column || !set(*column, read_value(*values[i], types_[*column]))) return false;
        }
        // `run` writes NULL to omitted columns, so columns with defaults need a plan.
        for (const auto& column : table_->GetColumns().Logical())
            if (column.HasDefaultValue() && !to_.values.contains(column.Logical().index))
                return false;
        return true;
    }

    bool read_update(const duckdb::UpdateStatement& update) {
        const auto& assigned = *update.set_info;
        if (!update.cte_map.map.empty() || !update.returning_list.empty() || update.from_table ||
            !read_row(update.table, assigned.condition, Action::kUpdate))
            return false;
        for (idx_t i = 0; i < assigned.columns.size(); ++i) {
            const auto column = column_named(assigned.columns[i]);
            if (!column || to_.key.contains(*column)) return false;
            auto value = read_sum(*assigned.expressions[i], *column);
            if (!value) value = read_value(*assigned.expressions[i], types_[*column]);
            if (!set(*column, std::move(value))) return false;
        }
        return true;
    }

    /// Reads the table, and a condition that fixes its full key. `action` is unset for SELECT,
    /// whose condition may fix a member instead.
    bool read_row(const duckdb::unique_ptr<duckdb::TableRef>& from,
                  const duckdb::unique_ptr<ParsedExpression>& condition,
                  std::optional<Action> action) {
        if (!condition || !from || from->type != duckdb::TableReferenceType::BASE_TABLE ||
            from->sample || !from->column_name_alias.empty())
            return false;
        const auto& table = from->Cast<duckdb::BaseTableRef>();
        name_ = table.alias.empty() ? table.table_name : table.alias;
        if (table.at_clause || !table.catalog_name.empty() ||
            !find(table.schema_name, table.table_name) || !is_keyed(*table_))
            return false;
        if (!action && read_member_condition(*condition)) return true;
        if (table_->topic()->is_live() || !read_key(*condition) ||
            to_.key.size() != table_->Cast<KeyedTable>().key_columns().size())
            return false;
        to_.action = action;
        if (!action) return true;
        // Read the columns in the order that `change_row` expects.
        for (idx_t i = 0; i < types_.size(); ++i) to_.columns.push_back(i);
        for (const RowPart part : {RowPart::kOffset, RowPart::kKey, RowPart::kRest,
                                   RowPart::kPartition, RowPart::kTimestamp, RowPart::kError})
            to_.columns.push_back(types_.size() + static_cast<idx_t>(part));
        return true;
    }

    bool find(const std::string& schema, const std::string& name) {
        table_ = find_log_table(context_, schema, name);
        if (table_ == nullptr || table_->topic()->fields.empty()) return false;
        types_ = table_->GetTypes();
        to_.schema = schema;
        to_.table = name;
        to_.fields = table_->topic()->fields;
        return true;
    }

    /// Accepts `a = 1 AND b = $1`, where each comparison is on a different key column.
    bool read_key(const ParsedExpression& condition) {
        if (condition.GetExpressionType() == duckdb::ExpressionType::CONJUNCTION_AND)
            return std::ranges::all_of(condition.Cast<duckdb::ConjunctionExpression>().children,
                                       [&](const auto& part) { return read_key(*part); });
        if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return false;
        const auto& equal = condition.Cast<duckdb::ComparisonExpression>();
        const bool is_turned = !column_in(*equal.left);
        const auto column = column_in(is_turned ? *equal.right : *equal.left);
        const ParsedExpression& other = is_turned ? *equal.left : *equal.right;
        if (!column || !table_->topic()->fields[field_index(table_->sources()[*column])].is_key)
            return false;
        auto value = read_compared(other, types_[*column]);
        return value && to_.key.emplace(*column, *std::move(value)).second;
    }

    /// Accepts `doc->>'email' = $1` and `(doc->>'n')::int = 7`, whether or not they have an index.
    bool read_member_condition(const ParsedExpression& condition) {
        if (condition.GetExpressionType() != duckdb::ExpressionType::COMPARE_EQUAL) return false;
        const auto& equal = condition.Cast<duckdb::ComparisonExpression>();
        const bool is_cast = equal.left->GetExpressionClass() == ExpressionClass::CAST;
        const LogicalType type = is_cast ? plain_cast_type(*equal.left) : LogicalType::VARCHAR;
        parser::MemberPath path;
        if ((is_cast && !is_type_among(kIntegers, type)) ||
            !read_member(is_cast ? *equal.left->Cast<duckdb::CastExpression>().child : *equal.left,
                         path) ||
            !path.is_text)
            return false;
        if (is_cast)
            path.integer_bits = static_cast<int>(8 * duckdb::GetTypeIdSize(type.InternalType()));
        if (auto value = read_compared(*equal.right, type))
            to_.member = {.path = std::move(path), .type = type, .value = *std::move(value)};
        return to_.member.has_value();
    }

    /// Accepts a JSON column, followed by any number of `->`, `->>`, `#>` and `#>>` with keys.
    bool read_member(const ParsedExpression& expression, parser::MemberPath& path) const {
        if (const auto column = column_in(expression)) {
            path.column = table_->GetColumn(duckdb::LogicalIndex(*column)).Name();
            return holds_json(types_[*column]);
        }
        if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return false;
        const auto& call = expression.Cast<duckdb::FunctionExpression>();
        const std::string name(plain_name(call.function_name));
        // Without the prefix, the operator is DuckDB's own, which reads its operand as a path.
        if (!call.is_operator || name == call.function_name || call.children.size() != 2 ||
            !read_member(*call.children[0], path) || path.is_text)
            return false;
        const ParsedExpression* operand = call.children[1].get();
        if (operand->GetExpressionClass() == ExpressionClass::CAST &&
            (name.starts_with('#') ? cast_type_text(statement_, operand).starts_with("text[]")
                                   : plain_cast_type(*operand) == LogicalType::VARCHAR))
            operand = operand->Cast<duckdb::CastExpression>().child.get();
        if (operand->GetExpressionClass() != ExpressionClass::CONSTANT) return false;
        // The parser of index keys decides which operands are keys.
        const std::string text =
            'c' + name + operand->Cast<duckdb::ConstantExpression>().value.ToSQLString();
        const auto step = parser::parse_member_path(text);
        // The binder rejects a key that looks like one of DuckDB's paths.
        if (!step || step->keys.empty() || step->keys[0].starts_with('$')) return false;
        path.keys.insert(path.keys.end(), step->keys.begin(), step->keys.end());
        path.is_text = step->is_text;
        return true;
    }

    /// Reads the value that an expression of `type` must equal.
    std::optional<GivenValue> read_compared(const ParsedExpression& other,
                                            const LogicalType& type) {
        auto value = read_value(other, type);
        if (!value || !is_exact(type)) return std::nullopt;
        // DuckDB casts a string literal to the column's type, and compares integers in the wider
        // type.
        const bool is_text = other.GetExpressionClass() == ExpressionClass::CONSTANT &&
                             value->type.id() == LogicalTypeId::VARCHAR;
        const bool are_integers =
            is_type_among(kIntegers, type) && is_type_among(kIntegers, value->type);
        return is_text || are_integers || value->type == type ? value : std::nullopt;
    }

    /// Accepts a column or `*` in the select list, and in a lookup by a member also a member.
    bool read_output(const ParsedExpression& expression) {
        const auto add = [&](const duckdb::ColumnDefinition& column, const std::string& name) {
            to_.columns.push_back(column.Logical().index);
            to_.names.push_back(name);
            to_.types.push_back(column.Type());
            const idx_t place = to_.columns.back();
            to_.declared_types.push_back(place < to_.fields.size() ? to_.fields[place].type : "");
        };
        if (const auto column = column_in(expression)) {
            const auto& found = table_->GetColumn(duckdb::LogicalIndex(*column));
            add(found, expression.HasAlias() ? expression.GetAlias() : found.Name());
            return true;
        }
        if (parser::MemberPath path; to_.member && read_member(expression, path)) {
            add(table_->GetColumn(path.column), expression.GetAlias());
            if (path.is_text) to_.types.back() = LogicalType::VARCHAR;
            to_.declared_types.back().clear();
            to_.member_outputs.emplace(to_.types.size() - 1, std::move(path));
            return true;
        }
        if (expression.GetExpressionClass() != ExpressionClass::STAR) return false;
        const auto& star = expression.Cast<duckdb::StarExpression>();
        if (!star.exclude_list.empty() || !star.replace_list.empty() || !star.rename_list.empty() ||
            star.expr || star.columns || star.HasAlias() ||
            !(star.relation_name.empty() || StringUtil::CIEquals(star.relation_name, name_)))
            return false;
        for (const auto& column : table_->GetColumns().Logical()) add(column, column.Name());
        return true;
    }

    bool read_limit(const duckdb::ResultModifier& modifier) {
        if (modifier.type != duckdb::ResultModifierType::LIMIT_MODIFIER) return false;
        const auto& limit = modifier.Cast<duckdb::LimitModifier>();
        if (limit.limit && !limit.offset) to_.limit = read_value(*limit.limit, LogicalType::BIGINT);
        return to_.limit && is_type_among(kIntegers, to_.limit->type);
    }

    /// `wanted` is the type to give a parameter without a cast.
    std::optional<GivenValue> read_value(const ParsedExpression& expression,
                                         const LogicalType& wanted) {
        const ParsedExpression* inner = &expression;
        GivenValue given;
        if (is_current_timestamp(expression)) {
            if (wanted != LogicalType::TIMESTAMP && wanted != LogicalType::TIMESTAMP_TZ)
                return std::nullopt;
            given.is_now = true;
            given.type = LogicalType::TIMESTAMP_TZ;
            return given;
        }
        // For a DECIMAL column, a numeric parameter keeps the digits of its value.
        const auto* const number =
            wanted.id() == LogicalTypeId::DECIMAL ? numeric_parameter(expression) : nullptr;
        const bool is_cast =
            number == nullptr && expression.GetExpressionClass() == ExpressionClass::CAST;
        if (number != nullptr) inner = number;
        if (is_cast) {
            given.type = plain_cast_type(expression);
            if (!is_type_among(kCastTypes, given.type)) return std::nullopt;
            inner = expression.Cast<duckdb::CastExpression>().child.get();
        }
        if (inner->GetExpressionClass() == ExpressionClass::CONSTANT) {
            given.constant = inner->Cast<duckdb::ConstantExpression>().value;
            if (!is_cast) given.type = given.constant.type();
            return given;
        }
        if (inner->GetExpressionClass() != ExpressionClass::PARAMETER) return std::nullopt;
        if (!is_cast) given.type = wanted;
        given.parameter =
            statement_.named_param_map.at(inner->Cast<duckdb::ParameterExpression>().identifier) -
            1;
        // A parameter that appears twice gets its type from both uses, which needs the planner.
        if (*given.parameter >= to_.parameter_types.size() ||
            to_.parameter_types[*given.parameter].IsValid())
            return std::nullopt;
        to_.parameter_types[*given.parameter] = given.type;
        return given;
    }

    /// DuckDB parses the keyword as a column.
    bool is_current_timestamp(const ParsedExpression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::COLUMN_REF) return false;
        const auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
        return names.size() == 1 && StringUtil::CIEquals(names[0], "current_timestamp") &&
               !column_named(names[0]);
    }

    /// Accepts `n + 1`, `n - $1` and similar, where `n` is the assigned column.
    std::optional<GivenValue> read_sum(const ParsedExpression& expression, idx_t column) {
        if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return std::nullopt;
        const auto& sum = expression.Cast<duckdb::FunctionExpression>();
        const bool is_sum = sum.function_name == "+" || sum.function_name == "-";
        if (!is_sum || sum.children.size() != 2 || column_in(*sum.children[0]) != column ||
            !is_type_among(kIntegers, types_[column]))
            return std::nullopt;
        auto value = read_value(*sum.children[1], types_[column]);
        if (!value || !is_type_among(kIntegers, value->type)) return std::nullopt;
        value->sign = sum.function_name == "+" ? 1 : -1;
        return value;
    }

    bool set(idx_t column, std::optional<GivenValue> value) {
        return value && to_.values.emplace(column, *std::move(value)).second;
    }

    std::optional<idx_t> column_named(const std::string& name) const {
        if (!table_->ColumnExists(name)) return std::nullopt;
        return table_->GetColumn(name).Logical().index;
    }
    std::optional<idx_t> column_in(const ParsedExpression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::COLUMN_REF) return std::nullopt;
        const auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
        const bool is_own =
            names.size() == 1 || (names.size() == 2 && StringUtil::CIEquals(names[0], name_));
        return is_own ? column_named(names.back()) : std::nullopt;
    }

    ClientContext& context_;
    const duckdb::SQLStatement& statement_;
    PointStatement& to_;
    LogTable* table_ = nullptr;
    std::string name_;  ///< the table's name or alias in the statement
    duckdb::vector<LogicalType> types_;
};

/// Returns nothing if the cast fails or needs a plan.
std::optional<Value> cast(ClientContext& context, const Value& value, const LogicalType& type) {
    Value result(type);
    if (value.IsNull()) return result;
    // Most keys are BIGINT, which can hold every other integer type.
    if (type == LogicalType::BIGINT && is_type_among(kIntegers, value.type()))
        return Value::BIGINT(value.GetValue<std::int64_t>());
    if (is_inexact_cast(value.type(), type)) return std::nullopt;
    std::string reason;
    const bool fits = literal_of(context, value, type).TryCastAs(context, type, result, &reason);
    if (!fits || result.IsNull()) return std::nullopt;
    return result;
}

std::optional<Value> value_as(ClientContext& context, const GivenValue& given,
                              const LogicalType& type, const std::vector<Value>& parameters) {
    if (given.is_now) {
        const duckdb::timestamp_tz_t now(context.ActiveTransaction().start_timestamp);
        return cast(context, Value::TIMESTAMPTZ(now), type);
    }
    const Value& from = given.parameter ? parameters.at(*given.parameter) : given.constant;
    const auto own = cast(context, from, given.type);
    return own ? cast(context, *own, type) : std::nullopt;
}

/// Adds the value to the column's old value, or subtracts it.
std::optional<Value> sum_of(ClientContext& context, const GivenValue& given, const Value& old,
                            const std::vector<Value>& parameters) {
    const auto added = value_as(context, given, given.type, parameters);
    if (!added) return std::nullopt;
    if (old.IsNull() || added->IsNull()) return Value(old.type());
    const duckdb::hugeint_t first(old.GetValue<std::int64_t>());
    const duckdb::hugeint_t second(added->GetValue<std::int64_t>());
    return cast(context, Value::HUGEINT(given.sign > 0 ? first + second : first - second),
                old.type());
}

std::optional<DirectResult> PointStatement::find_by_member(ClientContext& context, KeyedTable& from,
                                                           const Value& value,
                                                           std::size_t most) const {
    // Only a plan pads the `char(n)` fields of a row value.
    if (as_of(context) || !member_index_of(from, member->path) ||
        std::ranges::any_of(types, contains_rows))
        return std::nullopt;
    const std::size_t capacity = std::min(most, kMemberRowsMax);
    auto result = duckdb::make_uniq<DataChunk>();
    result->Initialize(duckdb::Allocator::DefaultAllocator(), types, capacity);
    std::size_t match_count = 0;
    const auto add = [&](DataChunk& rows, idx_t row) {
        if (++match_count > capacity) return;
        const idx_t end = result->size();
        for (idx_t i = 0; i < types.size(); ++i) {
            const auto path = member_outputs.find(i);
            if (path == member_outputs.end())
                duckdb::VectorOperations::Copy(rows.data[i], result->data[i], row + 1, row, end);
            else if (const auto text = member_value(bytes_at(rows.data[i], row), path->second))
                set_text(result->data[i], end, *text);
            else
                duckdb::FlatVector::SetNull(result->data[i], end, true);
        }
        result->SetCardinality(end + 1);
    };
    const MemberSearch search{.table = from,
                              .path = member->path,
                              .values = {value.ToString()},
                              .columns = columns,
                              .rows_max = kMemberRowsMax};
    // `rows_max` applies to each part of a row store, so their sum can exceed it.
    if (find_members(context, search, add) != MembersFound::kExact ||
        std::min(match_count, most) > capacity)
        return std::nullopt;
    ++MemberLookups::of(context).count;
    return DirectResult{.rows = std::move(result)};
}

std::optional<DirectResult> PointStatement::run(ClientContext& context,
                                                const std::vector<Value>& parameters) const {
    LogTable* const from = find_log_table(context, schema, table);
    if (from == nullptr || from->topic()->fields != fields) return std::nullopt;
    const auto most = limit ? value_as(context, *limit, LogicalType::BIGINT, parameters)
                            : Value::BIGINT(INT64_MAX);
    if (!most || most->IsNull() || most->GetValue<std::int64_t>() < 1) return std::nullopt;
    if (member) {
        const auto value = value_as(context, member->value, member->type, parameters);
        // `fields` does not tell whether a table without a primary key has row ids.
        if (!value || value->IsNull() || !is_keyed(*from)) return std::nullopt;
        return find_by_member(context, from->Cast<KeyedTable>(), *value,
                              static_cast<std::size_t>(most->GetValue<std::int64_t>()));
    }
    const auto row_types = from->GetTypes();
    FoundRow found;
    if (action == Action::kInsert) {
        found.row = duckdb::make_uniq<duckdb::DataChunk>();
        found.row->Initialize(duckdb::Allocator::DefaultAllocator(), row_types, 1);
        for (idx_t i = 0; i < row_types.size(); ++i) found.row->SetValue(i, 0, Value(row_types[i]));
        found.row->SetCardinality(1);
    } else {
        std::vector<Value> parts;
        for (const auto& [column, given] : key) {
            const auto part = value_as(context, given, row_types[column], parameters);
            if (!part || part->IsNull()) return std::nullopt;
            const std::string& type = fields[field_index(from->sources()[column])].type;
            parts.push_back(ddl::is_padded(type) ? fit_value(*part, kAnyChar) : *part);
        }
        found = look_up_row(context, from->Cast<KeyedTable>(), parts, columns, action.has_value());
    }
    if (!found.is_known) return std::nullopt;
    if (!action) return DirectResult{.rows = std::move(found.row)};
    if (!found.row) return DirectResult{};
    for (const auto& [column, given] : values) {
        const auto value = given.sign == 0
                               ? value_as(context, given, row_types[column], parameters)
                               : sum_of(context, given, found.row->GetValue(column, 0), parameters);
        if (!value) return std::nullopt;
        const std::string& type = fields[field_index(from->sources()[column])].type;
        // The writer does not round the values of an UPDATE.
        const bool is_rounded = action == Action::kUpdate && ddl::precision_of(type);
        found.row->SetValue(column, 0, is_rounded ? fit_value(*value, type) : *value);
    }
    std::vector<bool> is_assigned(row_types.size());
    for (const auto& [column, given] : values) is_assigned[column] = true;
    if (is_keyed(*from))
        change_row(context, from->Cast<KeyedTable>(), *action, *found.row, std::move(is_assigned));
    else
        append_rows(context, *from, *found.row);
    return DirectResult{.changed = from->topic()};
}

}  // namespace

std::unique_ptr<DirectLookup> recognize_lookup(ClientContext& context,
                                               const duckdb::SQLStatement& statement,
                                               ReadTriplePattern read_pattern) {
    auto point = std::make_unique<PointStatement>();
    point->parameter_types.resize(statement.named_param_map.size());
    if (!PointStatementReader(context, statement, *point).read() ||
        !std::ranges::all_of(point->parameter_types, &LogicalType::IsValid))
        return recognize_entity(context, statement, read_pattern);
    point->is_writing = point->action.has_value();
    return point;
}

void add_member_lookups_function(duckdb::DatabaseInstance& database) {
    duckdb::ScalarFunction function(
        "dlog_member_lookups", {}, LogicalType::BIGINT,
        [](DataChunk& /*input*/, duckdb::ExpressionState& state, duckdb::Vector& result) {
            result.Reference(Value::BIGINT(MemberLookups::of(state.GetContext()).count));
        });
    function.SetStability(duckdb::FunctionStability::VOLATILE);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    info.internal = true;
    const duckdb::Connection connection(database);
    ClientContext& context = *connection.context;
    context.RunFunctionInTransaction(
        [&] { duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info); });
}

}  // namespace dlog::duck
