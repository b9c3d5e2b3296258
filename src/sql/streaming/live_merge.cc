#include "streaming/live_merge.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>

#include "base/ascii.h"
#include "duck/types/jsonb_type.h"
#include "duck/types/sort_key.h"
#include "duck/types/vector_type.h"
#include "session/group_by.h"

namespace dlog::duck {
namespace {

using duckdb::ParsedExpression;

struct Mergeable {
    std::string_view name;
    /// Combines two values, either of which may be NULL.
    const char* pair;
    /// Combines any number of values.
    const char* many;
};

constexpr std::array kMergeables = {
    Mergeable{"count_star", "$1 + coalesce($2, 0)", "sum($1)"},
    Mergeable{"count", "$1 + coalesce($2, 0)", "sum($1)"},
    Mergeable{"sum", "coalesce($1 + $2, $1, $2)", "sum($1)"},
    Mergeable{"min", "least($1, $2)", "min($1)"},
    Mergeable{"max", "greatest($1, $2)", "max($1)"},
    Mergeable{"bool_and", "least($1, $2)", "min($1)"},
    Mergeable{"bool_or", "greatest($1, $2)", "max($1)"},
};

/// Returns the function name of a call with no DISTINCT, no ORDER BY and at most one argument, or
/// "".
std::string plain_call(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return {};
    const auto& call = expression.Cast<duckdb::FunctionExpression>();
    const bool is_ordered = call.order_bys && !call.order_bys->orders.empty();
    if (call.distinct || is_ordered || call.export_state || call.children.size() > 1) return {};
    return lower_ascii(call.function_name);
}

const Mergeable* find_mergeable(const ParsedExpression& expression) {
    const auto* const found =
        std::ranges::find(kMergeables, plain_call(expression), &Mergeable::name);
    return found == kMergeables.end() ? nullptr : found;
}

/// Returns "max" for `arg_max(value, by)`, "min" for `arg_min`, and otherwise null.
const char* extreme_of_argument(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return nullptr;
    const auto& call = expression.Cast<duckdb::FunctionExpression>();
    if (call.distinct || call.export_state || call.children.size() != 2 ||
        (call.order_bys && !call.order_bys->orders.empty()))
        return nullptr;
    const std::string name = lower_ascii(call.function_name);
    if (name == "arg_max" || name == "argmax" || name == "max_by") return "max";
    return name == "arg_min" || name == "argmin" || name == "min_by" ? "min" : nullptr;
}

/// Returns the aggregate for the `by` of the row that `arg_max(value, by)` chooses.
ExpressionTree chosen_extreme(const ParsedExpression& expression) {
    ExpressionTree extreme = copy_of(expression);
    auto& call = extreme->Cast<duckdb::FunctionExpression>();
    call.function_name = extreme_of_argument(expression);
    add_condition(call.filter, expression_of("$1 IS NOT NULL", {call.children[0].get()}));
    call.children.erase(call.children.begin());
    return extreme;
}

ExpressionTree merged_column(const char* prefix, std::size_t number) {
    return column_named("$merged", prefix + std::to_string(number));
}

class MergePlanner {
  public:
    MergePlanner(const duckdb::SelectNode& select, const std::vector<std::string>& names,
                 MergeOptions options)
        : select_(select),
          groups_(select.groups.group_expressions),
          names_(names),
          subtracts_(options.subtracts),
          merges_arguments_(options.merges_arguments) {}

    MergePlan make() {
        MergePlan plan;
        plan.merged = select_of("SELECT 1");
        ExpressionTrees& outputs = plan.merged->select_list;
        outputs.clear();
        for (const ExpressionTree& output : select_.select_list)
            replace_parts(outputs.emplace_back(output->Copy()),
                          [&](const ParsedExpression& part) { return merged_value(part); });
        // Without GROUP BY the result always has one row, so its group is never deleted as empty.
        ExpressionTree is_empty = expression_of("false");
        if (subtracts_ && !groups_.empty())
            is_empty = expression_of("$1 = 0", {merged_state(*expression_of("count(*)")).get()});
        plan.partials = copy_of(select_);
        plan.partials->select_list.clear();
        for (std::size_t i = 0; i < groups_.size(); ++i) {
            outputs.push_back(merged_column("$k", i));
            plan.partials->select_list.push_back(copy_of(*groups_[i]));
        }
        for (const ExpressionTree& state : states_) {
            plan.partials->select_list.push_back(state->Copy());
            plan.state_names.push_back(name_of(*state, plan.hidden.size()));
            if (std::ranges::count(names_, plan.state_names.back()) > 0) continue;
            plan.hidden.push_back(state->Copy());
            plan.hidden_names.push_back(plan.state_names.back());
        }
        for (const ExpressionTree& state : plan.hidden) outputs.push_back(merged_state(*state));
        if (subtracts_) outputs.push_back(std::move(is_empty));
        plan.merged_names = numbered_names("$k", groups_.size());
        for (const char* const prefix : {"$new", "$old"})
            std::ranges::move(numbered_names(prefix, states_.size()),
                              back_inserter(plan.merged_names));
        return plan;
    }

    SelectTree regroup(const duckdb::vector<duckdb::LogicalType>& state_types) const {
        SelectTree select = select_of("SELECT 1");
        select->select_list.clear();
        ExpressionTrees keys;
        for (std::size_t i = 0; i < groups_.size(); ++i) {
            keys.push_back(merged_column("$k", i));
            select->select_list.push_back(merged_column("$k", i));
        }
        set_groups(*select, std::move(keys));
        for (std::size_t i = 0; i < states_.size(); ++i)
            select->select_list.push_back(
                duckdb::make_uniq<duckdb::CastExpression>(state_types[i], regrouped_state(i)));
        return select;
    }

    /// Returns null unless every state can be subtracted exactly.
    SelectTree negate(const MergePlan& plan) const {
        SelectTree select = copy_of(*plan.partials);
        for (std::size_t i = 0; i < states_.size(); ++i) {
            const std::string name = plain_call(*states_[i]);
            const duckdb::LogicalType& type = plan.state_types[i];
            const bool is_exact = type.IsIntegral() || type.id() == duckdb::LogicalTypeId::DECIMAL;
            if (!is_exact || (name != "sum" && !name.starts_with("count"))) return nullptr;
            select->select_list[groups_.size() + i] = expression_of("-$1", {states_[i].get()});
        }
        return select;
    }

    /// A stored sum of REAL would be rounded to 6 digits by each merge.
    [[nodiscard]] bool has_real_sum(const MergePlan& plan) const {
        for (std::size_t i = 0; i < states_.size(); ++i)
            if (plain_call(*states_[i]) == "sum" &&
                (plan.state_types[i] == duckdb::LogicalType::FLOAT ||
                 is_vector(plan.state_types[i])))
                return true;
        return false;
    }

  private:
    static ExpressionTree renamed(const ParsedExpression& call, const char* function) {
        ExpressionTree other = copy_of(call);
        other->Cast<duckdb::FunctionExpression>().function_name = function;
        return other;
    }

    std::string name_of(const ParsedExpression& state, std::size_t hidden_count) const {
        for (std::size_t i = 0; i < select_.select_list.size(); ++i)
            if (select_.select_list[i]->Equals(state)) return names_.at(i);
        std::string name = "_state" + std::to_string(hidden_count);
        const auto is_taken = [&](const std::string& column) {
            return equal_ignoring_case(column, name);
        };
        while (std::ranges::any_of(names_, is_taken)) name += '_';
        return name;
    }

    [[nodiscard]] std::size_t place_of(const ParsedExpression& call) const {
        const auto known =
            std::ranges::find_if(states_, [&](const auto& each) { return each->Equals(call); });
        return static_cast<std::size_t>(known - states_.begin());
    }

    std::size_t add_state(const ParsedExpression& call) {
        const std::size_t place = place_of(call);
        if (place == states_.size()) states_.push_back(copy_of(call));
        return place;
    }

    [[nodiscard]] ExpressionTree regrouped_state(std::size_t place) const {
        const ParsedExpression& state = *states_[place];
        const ExpressionTree value = merged_column("$new", place);
        if (const char* const extreme = extreme_of_argument(state))
            return expression_of(
                std::string("arg_") + extreme + "($1, $2)",
                {value.get(), merged_column("$new", place_of(*chosen_extreme(state))).get()});
        return expression_of(find_mergeable(state)->many, {value.get()});
    }

    /// Of two rows with the same `by`, the newer one is chosen.
    ExpressionTree merged_argument(const ParsedExpression& call) {
        const std::size_t value = add_state(call);
        const std::size_t by = add_state(*chosen_extreme(call));
        const bool is_max = extreme_of_argument(call) == std::string_view("max");
        return expression_of(
            std::string("CASE WHEN $2 IS NULL OR $1 ") + (is_max ? ">=" : "<=") +
                " $2 THEN $3 ELSE $4 END",
            {merged_column("$new", by).get(), merged_column("$old", by).get(),
             merged_column("$new", value).get(), merged_column("$old", value).get()});
    }

    ExpressionTree merged_state(const ParsedExpression& call) {
        if (extreme_of_argument(call) != nullptr) return merged_argument(call);
        const std::size_t place = add_state(call);
        ExpressionTree both =
            expression_of(find_mergeable(call)->pair,
                          {merged_column("$new", place).get(), merged_column("$old", place).get()});
        if (!subtracts_ || plain_call(call) != "sum") return both;
        // The sum of no values is NULL, and not 0.
        return expression_of("CASE WHEN $1 > 0 THEN $2 END",
                             {merged_state(*renamed(call, "count")).get(), both.get()});
    }

    /// Returns the replacement of a subexpression, or null to keep it.
    ExpressionTree merged_value(const ParsedExpression& part) {
        if (const auto group = place_of_group(groups_, part)) return merged_column("$k", *group);
        if (find_mergeable(part) != nullptr ||
            (merges_arguments_ && extreme_of_argument(part) != nullptr))
            return merged_state(part);
        if (plain_call(part) != "avg") return nullptr;
        const ExpressionTree sum = merged_state(*renamed(part, "sum"));
        // A HUGEINT divisor is a `numeric`, so the quotient has the type of the average.
        return expression_of(R"("pg:/"($1, $2::HUGEINT))",
                             {sum.get(), merged_state(*renamed(part, "count")).get()});
    }

    const duckdb::SelectNode& select_;
    const ExpressionTrees& groups_;
    const std::vector<std::string>& names_;
    const bool subtracts_;
    const bool merges_arguments_;
    ExpressionTrees states_;
};

}  // namespace

bool compares_as_text(const duckdb::LogicalType& type) {
    return !needs_sort_key(type);
}

std::optional<MergePlan> plan_merge(LiveSession& session, const duckdb::SelectNode& select,
                                    const std::vector<std::string>& names,
                                    const duckdb::vector<duckdb::LogicalType>& types,
                                    MergeOptions options) {
    const bool subtracts = options.subtracts;
    if (select.having || select.select_list.size() != names.size()) return std::nullopt;
    MergePlanner planning(select, names, options);
    MergePlan plan = planning.make();
    if (plan.partials->select_list.empty()) return std::nullopt;
    auto columns = session.types_of(*plan.partials);
    // A stored record cannot distinguish JSON null from SQL NULL.
    if (!columns || std::ranges::any_of(*columns, holds_json)) return std::nullopt;
    plan.state_types.assign(columns->end() - std::ssize(plan.state_names), columns->end());
    if (planning.has_real_sum(plan)) return std::nullopt;
    columns->insert(columns->end(), plan.state_types.begin(), plan.state_types.end());
    plan.regrouped = planning.regroup(plan.state_types);
    if (subtracts) plan.negated = planning.negate(plan);
    if (subtracts && !plan.negated) return std::nullopt;
    // An unsupported aggregate was not rewritten, so it fails to bind here.
    duckdb::ColumnDataCollection no_rows(duckdb::Allocator::DefaultAllocator(), *columns);
    const SelectTree trial = copy_of(*plan.merged);
    trial->from_table = as_table(no_rows, "$merged", plan.merged_names);
    const auto merged = session.types_of(*trial);
    if (!merged || !std::equal(types.begin(), types.end(), merged->begin())) return std::nullopt;
    return plan;
}

}  // namespace dlog::duck
