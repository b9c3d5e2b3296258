#include "direct/documents/member_plan.h"

#include <optional>
#include <utility>
#include <vector>

#include <duckdb/planner/expression/list.hpp>

#include "builtins/json_parts.h"
#include "direct/documents/member_index.h"
#include "duck/plan_expressions.h"
#include "operators/index_scan.h"
#include "operators/keyed_scan.h"
#include "rowstore/scan_conditions.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::idx_t;
using duckdb::LogicalType;

int signed_bits_of(const LogicalType& type) {
    if (type == LogicalType::SMALLINT) return 16;
    if (type == LogicalType::INTEGER) return 32;
    return type == LogicalType::BIGINT ? 64 : 0;
}

/// Finds `member = constant` and `member IN (constants)` in the filters of one scan.
class MemberPlanner {
  public:
    MemberPlanner(duckdb::ClientContext& context, const duckdb::LogicalGet& scan)
        : context_(context), scan_(scan), data_(scan.bind_data->Cast<KeyedScanData>()) {}

    duckdb::unique_ptr<duckdb::LogicalOperator> plan(const Expression& condition) {
        const ExpressionType type = condition.GetExpressionType();
        if (type == ExpressionType::CONJUNCTION_AND) {
            for (const auto& part : condition.Cast<duckdb::BoundConjunctionExpression>().children)
                if (auto rows = plan(*part)) return rows;
        } else if (type == ExpressionType::COMPARE_EQUAL) {
            const auto& equal = condition.Cast<duckdb::BoundComparisonExpression>();
            return equal.left->IsFoldable() ? plan(*equal.right, {&equal.left, 1})
                                            : plan(*equal.left, {&equal.right, 1});
        } else if (type == ExpressionType::COMPARE_IN) {
            const auto& operands = condition.Cast<duckdb::BoundOperatorExpression>().children;
            return plan(*operands.at(0), {operands.data() + 1, operands.size() - 1});
        }
        return nullptr;
    }

  private:
    duckdb::unique_ptr<duckdb::LogicalOperator> plan(const Expression& member,
                                                     std::span<const BoundPtr> constants) {
        parser::MemberPath path;
        const auto index = read(member, path) ? member_index_of(data_.table, path) : std::nullopt;
        if (!index) return nullptr;
        MemberSearch search{
            .table = data_.table, .path = path, .values = {}, .columns = {}, .at = data_.at};
        for (const BoundPtr& constant : constants) {
            const auto value = value_of(*constant);
            if (!value || constant->return_type != member.return_type) return nullptr;
            if (value->IsNull()) continue;
            // An integer that is too wide for the cast equals no member.
            if (path.integer_bits == 0 ||
                is_canonical_integer(value->ToString(), path.integer_bits))
                search.values.push_back(value->ToString());
        }
        auto rows = find(std::move(search));
        if (!rows) return nullptr;
        return make_index_scan(scan_.table_index, data_.table.name, *index, std::move(rows));
    }

    /// Returns rows with the columns of the scan.
    duckdb::unique_ptr<duckdb::ColumnDataCollection> find(MemberSearch search) {
        const auto all_types = KeyedRows::types(data_.table);
        duckdb::vector<LogicalType> types;
        for (const auto& id : scan_.GetColumnIds()) {
            const auto place = keyed_column_place(data_.table, id.GetPrimaryIndex());
            // count(*) ignores the values of its placeholder column, so any column will do.
            search.columns.push_back(place.value_or(0));
            types.push_back(all_types[search.columns.back()]);
        }
        auto found = duckdb::make_uniq<duckdb::ColumnDataCollection>(context_, types);
        duckdb::DataChunk one;
        one.InitializeEmpty(types);
        const auto add = [&](duckdb::DataChunk& rows, idx_t row) {
            for (idx_t i = 0; i < types.size(); ++i) one.data[i].Slice(rows.data[i], row, row + 1);
            one.SetCardinality(1);
            found->Append(one);
        };
        if (find_members(context_, search, add) == MembersFound::kNone) return nullptr;
        return found;
    }

    std::optional<duckdb::Value> value_of(const Expression& constant) const {
        duckdb::Value value;
        if (!constant.IsFoldable() ||
            !duckdb::ExpressionExecutor::TryEvaluateScalar(context_, constant, value))
            return std::nullopt;
        return value;
    }

    /// The counterpart of `parser::parse_member_path` for bound expressions.
    bool read(const Expression& expression, parser::MemberPath& path) const {
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_COLUMN_REF) {
            const auto& binding = expression.Cast<duckdb::BoundColumnRefExpression>().binding;
            if (binding.table_index != scan_.table_index) return false;
            const idx_t column = scan_.GetColumnIds().at(binding.column_index).GetPrimaryIndex();
            if (column >= data_.table.sources().size()) return false;
            path.column = data_.table.GetColumn(duckdb::LogicalIndex(column)).Name();
            return true;
        }
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION)
            return read_step(expression.Cast<duckdb::BoundFunctionExpression>(), path);
        if (expression.GetExpressionClass() != ExpressionClass::BOUND_CAST) return false;
        const int bits = signed_bits_of(expression.return_type);
        if (bits == 0 || !read(*expression.Cast<duckdb::BoundCastExpression>().child, path) ||
            !path.is_text)
            return false;
        // A second cast widens the integer to the type of the constant.
        if (path.integer_bits != 0)
            return bits >= signed_bits_of(
                               expression.Cast<duckdb::BoundCastExpression>().child->return_type);
        path.integer_bits = bits;
        return true;
    }

    bool read_step(const duckdb::BoundFunctionExpression& call, parser::MemberPath& path) const {
        const std::string_view name = plain_name(call.function.name);
        const bool is_list = name == "#>" || name == "#>>";
        // Without the prefix, the operator is DuckDB's own, which reads its operand as a path.
        if ((!is_list && name != "->" && name != "->>") || name == call.function.name ||
            call.children.size() != 2 || !read(*call.children[0], path) || path.is_text)
            return false;
        path.is_text = name.ends_with(">>");
        const auto operand = value_of(*call.children[1]);
        if (!operand || operand->IsNull()) return false;
        for (const duckdb::Value& key : is_list ? duckdb::ListValue::GetChildren(*operand)
                                                : duckdb::vector<duckdb::Value>{*operand}) {
            if (key.IsNull() || key.type() != LogicalType::VARCHAR) return false;
            path.keys.push_back(duckdb::StringValue::Get(key));
            if (is_list && builtins::index_in(path.keys.back())) return false;
        }
        return true;
    }

    duckdb::ClientContext& context_;
    const duckdb::LogicalGet& scan_;
    const KeyedScanData& data_;
};

}  // namespace

duckdb::unique_ptr<duckdb::LogicalOperator> plan_member_lookup(
    duckdb::ClientContext& context, duckdb::LogicalGet& scan,
    std::span<duckdb::LogicalOperator* const> above) {
    if (scan.function.name != kKeyedScanName) return nullptr;
    MemberPlanner planner(context, scan);
    const duckdb::LogicalOperator* child = &scan;
    for (auto parent = above.rbegin(); parent != above.rend(); child = *parent++) {
        if (passes_rows_on(**parent, *child)) continue;
        if ((*parent)->type != Operator::LOGICAL_FILTER) break;
        for (const BoundPtr& condition : (*parent)->expressions)
            if (auto rows = planner.plan(*condition)) return rows;
    }
    return nullptr;
}

}  // namespace dlog::duck
