#include "streaming/live_stages.h"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>
#include <vector>

#include <duckdb/common/type_visitor.hpp>
#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/ascii.h"
#include "duck/statement_walk.h"
#include "duck/types/jsonb_type.h"
#include "session/group_by.h"
#include "streaming/live_contents.h"
#include "streaming/live_subqueries.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::ParsedExpression;
using duckdb::ResultModifierType;
using duckdb::SelectNode;
using ExpressionTest = std::function<bool(const ParsedExpression&)>;

constexpr const char* kStateAlias = "$state";
/// A refresh reads all ranked rows of each partition that it affects.
constexpr std::int64_t kRankMax = 10'000;

ExpressionTree state_column(std::size_t place) {
    return column_named(kStateAlias, '$' + std::to_string(place));
}

ExpressionTest is_of_class(ExpressionClass wanted) {
    return [wanted](const ParsedExpression& part) { return part.GetExpressionClass() == wanted; };
}

template <class Modifier>
Modifier* find_modifier(const SelectNode& select) {
    for (const auto& modifier : select.modifiers)
        if (modifier->type == Modifier::TYPE) return &modifier->template Cast<Modifier>();
    return nullptr;
}

bool is_unnamed_row(const duckdb::LogicalType& type) {
    return type.id() == duckdb::LogicalTypeId::STRUCT && duckdb::StructType::IsUnnamed(type);
}

/// Whether the SELECTs, of which each is the FROM of the one before, certainly read the column
/// `name` of the last one's FROM.
bool is_read_by(std::span<SelectNode* const> selects, std::string name) {
    const auto is_it = [&](const ParsedExpression& part) {
        return part.GetExpressionClass() == ExpressionClass::COLUMN_REF &&
               equal_ignoring_case(part.Cast<duckdb::ColumnRefExpression>().GetColumnName(), name);
    };
    for (SelectNode* const select : selects | std::views::reverse) {
        bool is_read = select->where_clause && has_part(*select->where_clause, is_it);
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
            *select, [&](const ExpressionTree& key) { is_read |= has_part(*key, is_it); });
        std::string passed;
        for (const ExpressionTree& output : select->select_list) {
            if (is_it(*output))
                passed = output->GetName();
            else if (!is_star(*output))
                is_read |= has_part(*output, is_it);
            else if (!output->Cast<duckdb::StarExpression>().exclude_list.contains(
                         duckdb::QualifiedColumnName(name)))
                passed = name;
        }
        if (is_read || passed.empty()) return is_read;
        name = std::move(passed);
    }
    return true;
}

/// Splits one SELECT, which it changes into its part of the second stage.
class StageSplitter {
  public:
    /// `outer` are the SELECTs around `select`, from the outermost one.
    StageSplitter(LiveSession& session, SelectNode& select, std::span<SelectNode* const> outer)
        : session_(session),
          select_(select),
          outer_(outer),
          parent_(outer.empty() ? nullptr : outer.back()),
          contents_(query_contents(session, select)),
          outer_names_(contents_.names) {
        if (parent_ != nullptr)
            std::ranges::copy(
                parent_->from_table->column_name_alias | std::views::take(outer_names_.size()),
                outer_names_.begin());
    }

    bool split(Stages& stages, const live::Definition& definition) {
        const duckdb::case_insensitive_set_t names(contents_.names.begin(), contents_.names.end());
        if (contents_.has_unnest || select_.sample || has_star(select_) ||
            names.size() < contents_.names.size())
            return false;
        const auto* const distinct = find_modifier<duckdb::DistinctModifier>(select_);
        const bool is_distinct = distinct != nullptr && distinct->distinct_on_targets.empty() &&
                                 contents_.aggregate_count + contents_.window_count == 0;
        if (is_distinct) {
            remove_distinct();
            select_.aggregate_handling = duckdb::AggregateHandling::FORCE_AGGREGATES;
        }
        const bool is_grouped = is_distinct || contents_.aggregate_count > 0;
        if (!(is_grouped ? split_groups(stages) : split_ranks(stages))) return false;
        if (computes_unread_ || (is_distinct && stages.key_count == 0)) return false;
        if (definition.is_final && !stages.window) return false;
        if (definition.is_final)
            columns_.push_back(call_of("dlog_micros", stages.window->end->Copy()));
        if (parent_ == nullptr && select_.from_table->type != duckdb::TableReferenceType::JOIN)
            require_keys(definition.options.key, stages.key_count);
        return move_input(stages);
    }

  private:
    void remove_distinct() {
        std::erase_if(select_.modifiers, [](const auto& modifier) {
            return modifier->type == ResultModifierType::DISTINCT_MODIFIER;
        });
    }

    /// A NULL in a declared key must fail the first stage, where its record is still known.
    void require_keys(const std::vector<std::string>& names, std::size_t key_count) {
        for (const std::string& name : names) {
            const ParsedExpression* const output = output_named(duckdb::ColumnRefExpression(name));
            const duckdb::ConstantExpression message{
                duckdb::Value("the query returns NULL in the key column \"" + name + '"')};
            for (std::size_t i = 0; output != nullptr && i < key_count; ++i) {
                if (!output->Equals(*state_column(i))) continue;
                // DuckDB may reorder conditions, so this one repeats the others.
                const ExpressionTree passes =
                    select_.where_clause ? select_.where_clause->Copy() : expression_of("true");
                add_condition(
                    select_.where_clause,
                    expression_of("CASE WHEN $1 IS NULL AND $2 THEN error($3) ELSE true END",
                                  {columns_[i].get(), passes.get(), &message}));
            }
        }
    }

    /// Moves FROM, WHERE and GROUP BY to the first stage.
    bool move_input(Stages& stages) {
        SelectTree first = select_of("SELECT 1", std::move(select_.from_table));
        first->select_list = std::move(columns_);
        first->where_clause = std::move(select_.where_clause);
        set_groups(*first, std::move(select_.groups.group_expressions));
        set_groups(select_, {});
        select_.from_table = as_table(select_of("SELECT 1"), kStateAlias);
        select_.where_clause = std::move(select_.having);
        for (std::size_t i = 0; i < contents_.names.size(); ++i)
            select_.select_list.at(i)->SetAlias(contents_.names[i]);
        const auto types = session_.types_of(*first);
        if (!types) return false;
        // An aggregate in a macro has stayed, and would now combine the groups.
        if (query_contents(session_, *reading_state(select_, first->Copy(), *types))
                .aggregate_count != query_contents(session_, *first).aggregate_count)
            return false;
        for (std::size_t i = 0; i < types->size(); ++i) {
            const duckdb::LogicalType& type = (*types)[i];
            if (duckdb::TypeVisitor::Contains(type, is_unnamed_row)) return false;
            if (!holds_json(type)) continue;
            if (i < compared_count_ || type.IsNested()) return false;
            first->select_list[i] = expression_of("$1::VARCHAR", {first->select_list[i].get()});
        }
        stages.types = *types;
        stages.first = std::move(first);
        return true;
    }

    ExpressionTree stored(const ParsedExpression& part) {
        const ExpressionTree column = copy_of(part);
        for (std::size_t i = 0; i < columns_.size(); ++i)
            if (columns_[i]->Equals(*column)) return state_column(i);
        columns_.push_back(column->Copy());
        return state_column(columns_.size() - 1);
    }

    /// Returns the output that an unqualified name refers to, or null.
    const ParsedExpression* output_named(const ParsedExpression& part) const {
        if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return nullptr;
        const auto& column = part.Cast<duckdb::ColumnRefExpression>();
        for (std::size_t i = 0; !column.IsQualified() && i < contents_.names.size(); ++i)
            if (equal_ignoring_case(contents_.names[i], column.GetColumnName()))
                return select_.select_list.at(i).get();
        return nullptr;
    }

    /// Calls `change` for each expression that is evaluated after GROUP BY.
    void for_late_expressions(const std::function<void(ExpressionTree&)>& change) {
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(
            select_, [&](ExpressionTree& key) {
                // In ORDER BY and DISTINCT ON, an output hides an input column of the same name.
                if (output_named(*key) == nullptr) change(key);
            });
        if (select_.having) change(select_.having);
        if (select_.qualify) change(select_.qualify);
        const auto is_operation = [&](const ParsedExpression& part) {
            return part.GetExpressionClass() != ExpressionClass::COLUMN_REF &&
                   !is_aggregate(session_.context(), part);
        };
        for (std::size_t i = 0; i < select_.select_list.size(); ++i) {
            std::size_t column = columns_.size();
            change(select_.select_list[i]);
            for (; column < columns_.size() && !is_read_by(outer_, outer_names_.at(i)); ++column)
                computes_unread_ |= has_part(*columns_[column], is_operation);
        }
    }

    // ---- Groups

    bool split_groups(Stages& stages) {
        if (!expand_groups(session_.context(), select_)) return false;
        const ExpressionTrees& groups = select_.groups.group_expressions;
        for (const ExpressionTree& group : groups) columns_.push_back(copy_of(*group));
        stages.key_count = compared_count_ = groups.size();
        for_late_expressions([&](ExpressionTree& expression) {
            replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
                if (const auto group = place_of_group(groups, part)) return state_column(*group);
                return is_aggregate(session_.context(), part) ? stored(part) : nullptr;
            });
        });
        return !columns_.empty();
    }

    // ---- Ranks

    /// Replaces the names of outputs that FROM does not have with their expressions.
    void expand_aliases(ExpressionTree& expression) {
        replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
            const ParsedExpression* const output = output_named(part);
            if (output == nullptr || binds_in(session_, part, select_.from_table->Copy()))
                return nullptr;
            return copy_of(*output);
        });
    }

    /// Returns the expression that a key of ORDER BY or DISTINCT ON stands for.
    ExpressionTree sort_expression(const ParsedExpression& key) {
        if (const ParsedExpression* const output = output_named(key)) return copy_of(*output);
        const bool is_literal = key.GetExpressionClass() == ExpressionClass::CONSTANT;
        if (const auto place = is_literal ? integer_of(key) : std::nullopt)
            return copy_of(*select_.select_list.at(static_cast<std::size_t>(*place - 1)));
        ExpressionTree expression = copy_of(key);
        expand_aliases(expression);
        return expression;
    }

    /// Returns nullopt for anything but a constant integer between 0 and `kRankMax`.
    std::optional<std::int64_t> integer_of(const ParsedExpression& expression) {
        if (has_part(expression, is_of_class(ExpressionClass::COLUMN_REF)) ||
            expression.IsWindow() || expression.HasSubquery())
            return std::nullopt;
        const duckdb::Value value = constant_value(session_.context(), expression);
        if (value.IsNull() || !value.type().IsIntegral()) return std::nullopt;
        const auto number = value.GetValue<std::int64_t>();
        return number >= 0 && number <= kRankMax ? std::optional(number) : std::nullopt;
    }

    /// Returns a number that no rank which passes the condition exceeds.
    std::optional<std::int64_t> bound_in(const ParsedExpression& condition,
                                         const ExpressionTest& is_rank) {
        ExpressionType type = condition.GetExpressionType();
        if (type == ExpressionType::CONJUNCTION_AND) {
            for (const auto& part : condition.Cast<duckdb::ConjunctionExpression>().children)
                if (const auto bound = bound_in(*part, is_rank)) return bound;
        }
        if (type == ExpressionType::COMPARE_BETWEEN) {
            const auto& between = condition.Cast<duckdb::BetweenExpression>();
            if (is_rank(*between.input)) return integer_of(*between.upper);
        }
        if (condition.GetExpressionClass() != ExpressionClass::COMPARISON) return std::nullopt;
        const auto& sides = condition.Cast<duckdb::ComparisonExpression>();
        const bool is_left = is_rank(*sides.left);
        if (!is_left && !is_rank(*sides.right)) return std::nullopt;
        if (!is_left) type = duckdb::FlipComparisonExpression(type);
        const auto bound = integer_of(is_left ? *sides.right : *sides.left);
        if (bound && type == ExpressionType::COMPARE_LESSTHAN) return *bound - 1;
        const bool is_inclusive = type == ExpressionType::COMPARE_LESSTHANOREQUALTO ||
                                  type == ExpressionType::COMPARE_EQUAL;
        return is_inclusive ? bound : std::nullopt;
    }

    std::optional<std::int64_t> bound_of(const ParsedExpression& numbering) {
        const auto is_it = [&](const ParsedExpression& part) { return part.Equals(numbering); };
        if (const auto bound = select_.qualify ? bound_in(*select_.qualify, is_it) : std::nullopt)
            return bound;
        if (parent_ == nullptr || !parent_->where_clause || has_limit(select_) ||
            has_modifier(select_, ResultModifierType::DISTINCT_MODIFIER))
            return std::nullopt;
        return bound_in(*parent_->where_clause, [&](const ParsedExpression& part) {
            if (part.GetExpressionClass() != ExpressionClass::COLUMN_REF) return false;
            const auto& path = part.Cast<duckdb::ColumnRefExpression>().column_names;
            if (path.size() > 1 && !equal_ignoring_case(path[0], parent_->from_table->alias))
                return false;
            for (std::size_t i = 0; path.size() <= 2 && i < outer_names_.size(); ++i)
                if (equal_ignoring_case(outer_names_[i], path.back()))
                    return is_it(*select_.select_list[i]);
            return false;
        });
    }

    /// The columns are the partition keys, a placeholder for the rank, and the sort keys.
    void add_sort_columns(Ranking& ranking, const ExpressionTrees& partitions,
                          const duckdb::vector<duckdb::OrderByNode>& orders, bool are_clauses) {
        const auto add = [&](const ParsedExpression& key) {
            columns_.push_back(are_clauses ? sort_expression(key) : copy_of(key));
        };
        for (const ExpressionTree& partition : partitions) add(*partition);
        ranking.partition_count = partitions.size();
        columns_.push_back(expression_of("0::BIGINT"));
        for (const duckdb::OrderByNode& order : orders) {
            const duckdb::OrderByNode stored_order(order.type, order.null_order,
                                                   duckdb::make_uniq<duckdb::ColumnRefExpression>(
                                                       'c' + std::to_string(columns_.size())));
            ranking.order.push_back(stored_order.ToString());
            add(*order.expression);
        }
        compared_count_ = columns_.size();
    }

    /// Returns the limit of ranks if the SELECT's only window function is a bounded row_number().
    std::optional<std::int64_t> read_numbering(Ranking& ranking) {
        ExpressionTree numbering;
        bool has_others = false;
        for_late_expressions([&](const ExpressionTree& expression) {
            has_part(*expression, [&](const ParsedExpression& part) {
                if (part.GetExpressionClass() != ExpressionClass::WINDOW) return false;
                if (!numbering) numbering = copy_of(part);
                has_others |= !part.Equals(*numbering);
                return false;
            });
        });
        if (!numbering || has_others ||
            numbering->GetExpressionType() != ExpressionType::WINDOW_ROW_NUMBER)
            return std::nullopt;
        const auto& window = numbering->Cast<duckdb::WindowExpression>();
        if (!window.arg_orders.empty()) return std::nullopt;
        add_sort_columns(ranking, window.partitions, window.orders, false);
        return bound_of(*numbering);
    }

    /// Returns the limit of ranks for DISTINCT ON, or else for ORDER BY with LIMIT.
    std::optional<std::int64_t> read_modifiers(Ranking& ranking) {
        const auto* const distinct = find_modifier<duckdb::DistinctModifier>(select_);
        const auto* const order = find_modifier<duckdb::OrderModifier>(select_);
        const auto* const limit = find_modifier<duckdb::LimitModifier>(select_);
        if (distinct != nullptr) {
            const duckdb::vector<duckdb::OrderByNode> none;
            add_sort_columns(ranking, distinct->distinct_on_targets,
                             order != nullptr ? order->orders : none, true);
            remove_distinct();
            return 1;
        }
        if (order == nullptr || limit == nullptr || !limit->limit) return std::nullopt;
        const auto count = integer_of(*limit->limit);
        const auto skipped = limit->offset ? integer_of(*limit->offset) : 0;
        if (!count || !skipped) return std::nullopt;
        add_sort_columns(ranking, {}, order->orders, true);
        // An enclosing array_agg, for example, keeps this order.
        select_.modifiers = std::move(select_of(R"(SELECT 1 ORDER BY "$state"."$0")")->modifiers);
        skipped_ = *skipped;
        return *count + *skipped;
    }

    /// Whether QUALIFY or an enclosing WHERE has more than the bound on the rank.
    bool has_other_conditions() const {
        const auto count_in = [](const ExpressionTree& condition) {
            if (!condition) return 0;
            return condition->GetExpressionType() == ExpressionType::CONJUNCTION_AND ? 2 : 1;
        };
        int count = count_in(select_.qualify);
        for (const SelectNode* const select : outer_) count += count_in(select->where_clause);
        return count > 1;
    }

    bool split_ranks(Stages& stages) {
        if (select_.having) return false;
        expand_aliases(select_.qualify);
        Ranking& ranking = stages.ranking.emplace();
        const auto limit =
            contents_.window_count > 0 ? read_numbering(ranking) : read_modifiers(ranking);
        if (!limit || *limit < 1) return false;
        ranking.limit = *limit;
        stages.key_count = ranking.key_count();
        const ExpressionTree rank = state_column(ranking.partition_count);
        // The first stage computes the outputs, so that it can skip a record for which they fail.
        // It stores only their inputs if a condition may exclude the row before they are needed.
        const bool is_filtered = contents_.window_count > 0 && has_other_conditions();
        for_late_expressions([&](ExpressionTree& expression) {
            if (expression->Equals(*rank)) return;
            const bool is_needed =
                !is_filtered && !has_part(*expression, is_of_class(ExpressionClass::WINDOW));
            replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
                if (part.GetExpressionClass() == ExpressionClass::WINDOW) return rank->Copy();
                const auto is_column = is_of_class(ExpressionClass::COLUMN_REF);
                return (is_needed ? has_part(part, is_column) : is_column(part)) ? stored(part)
                                                                                 : nullptr;
            });
        });
        select_.having = std::move(select_.qualify);
        if (skipped_ > 0)
            select_.having = expression_of("$1 > " + std::to_string(skipped_), {rank.get()});
        return true;
    }

    LiveSession& session_;
    SelectNode& select_;
    const std::span<SelectNode* const> outer_;
    const SelectNode* const parent_;
    const QueryContents contents_;
    /// The names of the outputs in `parent_`.
    std::vector<std::string> outer_names_;
    /// Whether the first stage could fail, and skip a record, for a value that the query ignores.
    bool computes_unread_ = false;
    /// The columns of the first stage. It groups or sorts by the first `compared_count_` ones.
    ExpressionTrees columns_;
    std::size_t compared_count_ = 0;
    std::int64_t skipped_ = 0;  ///< the OFFSET
};

}  // namespace

std::optional<Stages> split_stages(LiveSession& session, QueryTree query,
                                   const live::Definition& definition) {
    std::vector<SelectNode*> outer;
    QueryTree* inner = &query;
    for (;;) {
        SelectNode& select = (*inner)->Cast<SelectNode>();
        if (select_in(*select.from_table) == nullptr || is_plain_subquery(*select.from_table))
            break;
        outer.push_back(&select);
        inner = &select.from_table->Cast<duckdb::SubqueryRef>().subquery->node;
    }
    Stages stages{.first = nullptr, .window = expand_windows_in(session, *inner)};
    if (!StageSplitter(session, (*inner)->Cast<SelectNode>(), outer).split(stages, definition))
        return std::nullopt;
    (void)expand_windows_in(session, query);
    stages.second = std::move(query);
    return stages;
}

QueryTree reading_state(const duckdb::QueryNode& second, QueryTree rows,
                        const duckdb::vector<duckdb::LogicalType>& types) {
    const auto names = numbered_names("$", types.size());
    const SelectTree typed = select_of("SELECT 1", as_table(std::move(rows), "rows", names));
    typed->select_list.clear();
    for (std::size_t i = 0; i < types.size(); ++i)
        typed->select_list.push_back(
            duckdb::make_uniq<duckdb::CastExpression>(types[i], column_named("rows", names[i])));
    const auto statement = statement_of(second.Copy());
    StatementWalk walk;
    walk.at_table = [&](TableTree& table) {
        if (table->alias == kStateAlias) table = as_table(typed->Copy(), kStateAlias, names);
    };
    walk.visit(*statement);
    return std::move(statement->node);
}

bool pass_state_keys(SelectNode& second, std::size_t key_count) {
    SelectNode* const inner = select_in(*second.from_table);
    const std::string alias = second.from_table->alias;
    if (inner == nullptr || has_modifier(second, ResultModifierType::DISTINCT_MODIFIER) ||
        second.sample || second.from_table->sample ||
        (alias != kStateAlias && !pass_state_keys(*inner, key_count)))
        return false;
    for (std::size_t i = 0; i < key_count; ++i) {
        const std::string name = "$key" + std::to_string(i);
        pass_hidden_column(second, alias, alias == kStateAlias ? '$' + std::to_string(i) : name,
                           name);
    }
    return true;
}

bool has_limit_at_any_level(const SelectNode& second) {
    const SelectNode* const inner = select_in(*second.from_table);
    return has_limit(second) || (inner != nullptr && has_limit_at_any_level(*inner));
}

}  // namespace dlog::duck
