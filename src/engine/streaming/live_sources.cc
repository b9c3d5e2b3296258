#include "streaming/live_sources.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include <duckdb/parser/expression/between_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/comparison_expression.hpp>
#include <duckdb/parser/expression/conjunction_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/ascii.h"
#include "duck/errors.h"
#include "session/windows.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::ParsedExpression;
using duckdb::TableReferenceType;

const std::string& alias_of(const duckdb::BaseTableRef& table) {
    return table.alias.empty() ? table.table_name : table.alias;
}

/// A column of a source, plus an optional constant interval.
struct Moment {
    std::size_t source = 0;
    const ParsedExpression* column = nullptr;
    std::int64_t shift_us = 0;
};

class SourceReader {
  public:
    explicit SourceReader(LiveSession& session) : session_(session) {}

    std::vector<LiveSource> read(const duckdb::SelectNode& select) {
        if (!read_from(*select.from_table)) return {};
        if (select.where_clause) add_conditions(*select.where_clause, true);
        check_tied();
        if (std::ranges::count_if(sources_, &LiveSource::is_log) == 2)
            for (const auto& [condition, always_holds] : conditions_)
                if (always_holds) read_interval(*condition);
        return std::move(sources_);
    }

  private:
    bool read_from(const duckdb::TableRef& from) {
        if (from.sample || !from.column_name_alias.empty()) return false;
        if (from.type == TableReferenceType::JOIN) return read_join(from.Cast<duckdb::JoinRef>());
        if (from.type != TableReferenceType::BASE_TABLE) return false;
        const auto& table = from.Cast<duckdb::BaseTableRef>();
        const bool is_public = table.schema_name.empty() || table.schema_name == "public";
        contract::TopicPtr topic = value_or_raise(session_.pinned().find(table.table_name));
        if (!is_public || table.at_clause || topic == nullptr || !topic->view.empty()) return false;
        sources_.push_back({.alias = alias_of(table), .topic = std::move(topic)});
        return true;
    }

    bool read_join(const duckdb::JoinRef& join) {
        const bool is_left = join.type == duckdb::JoinType::LEFT;
        const bool is_plain = join.ref_type == duckdb::JoinRefType::REGULAR ||
                              join.ref_type == duckdb::JoinRefType::CROSS;
        if (!is_plain || !join.alias.empty() || (!is_left && join.type != duckdb::JoinType::INNER))
            return false;
        if (is_left && join.right->type != TableReferenceType::BASE_TABLE) return false;
        const std::size_t first_left = sources_.size();
        if (!read_from(*join.left)) return false;
        const std::size_t first_right = sources_.size();
        if (!read_from(*join.right)) return false;
        ExpressionTree condition = join.condition ? join.condition->Copy() : nullptr;
        for (const std::string& name : join.using_columns) {
            const auto left = column_named(owner_of(name, first_left).alias, name);
            const auto right = column_named(owner_of(name, first_right).alias, name);
            add_condition(condition, expression_of("$1 = $2", {left.get(), right.get()}));
        }
        if (!condition) return !is_left;
        add_conditions(*condition, !is_left);
        if (is_left) sources_.back().outer_condition = std::move(condition);
        return true;
    }

    /// Returns the first source from `first` on that declares the column. All sources have the
    /// system columns.
    const LiveSource& owner_of(const std::string& column, std::size_t first) const {
        for (std::size_t i = first; i < sources_.size(); ++i)
            if (sources_[i].topic->find_field(column) != nullptr) return sources_[i];
        return sources_.at(first);
    }

    void add_conditions(const ParsedExpression& condition, bool always_holds) {
        if (condition.GetExpressionType() != ExpressionType::CONJUNCTION_AND) {
            conditions_.emplace_back(condition.Copy(), always_holds);
            return;
        }
        for (const auto& part : condition.Cast<duckdb::ConjunctionExpression>().children)
            add_conditions(*part, always_holds);
    }

    std::optional<std::size_t> source_of(const ParsedExpression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::COLUMN_REF) return std::nullopt;
        const auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
        for (std::size_t i = 0; names.size() > 1 && i < sources_.size(); ++i)
            if (equal_ignoring_case(sources_[i].alias, names[0])) return i;
        for (std::size_t i = 0; i < sources_.size(); ++i)
            if (sources_[i].topic->find_field(names[0]) != nullptr) return i;
        return std::nullopt;
    }

    /// Rejects a cross join of two logs, in which every record would match every other without
    /// bound.
    void check_tied() const {
        std::vector<std::size_t> sets(sources_.size());
        std::iota(sets.begin(), sets.end(), 0);
        for (const auto& [condition, always_holds] : conditions_) {
            std::set<std::size_t> tied;
            has_part(*condition, [&](const ParsedExpression& part) {
                if (const auto source = source_of(part)) tied.insert(sets[*source]);
                return false;
            });
            for (std::size_t& set : sets)
                if (tied.contains(set)) set = *tied.begin();
        }
        for (std::size_t i = 0; i < sources_.size(); ++i)
            for (std::size_t k = 0; k < i; ++k)
                if (sources_[i].is_log() && sources_[k].is_log() && sets[i] != sets[k])
                    reject("a live query cannot have a cross join of the streams \"" +
                               sources_[k].alias + "\" and \"" + sources_[i].alias + '"',
                           "Join them by a key and within an interval: ON a.id = b.id AND "
                           "b.timestamp BETWEEN a.timestamp AND a.timestamp + INTERVAL '1' HOUR");
    }

    /// An integer means milliseconds, as in windows.
    std::optional<std::int64_t> shift_of(const ParsedExpression& constant) const {
        try {
            const duckdb::Value value = constant_value(session_.context(), constant);
            if (!value.type().IsIntegral()) return interval_us(session_.context(), constant);
            return std::int64_t{value.GetValue<std::int32_t>()} * 1000;
        } catch (const std::exception&) {
            return std::nullopt;
        }
    }

    std::optional<Moment> moment_of(const ParsedExpression& expression) const {
        if (const auto source = source_of(expression))
            return sources_[*source].is_log() ? std::optional(Moment{*source, &expression})
                                              : std::nullopt;
        if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return std::nullopt;
        const auto& sum = expression.Cast<duckdb::FunctionExpression>();
        if ((sum.function_name != "+" && sum.function_name != "-") || sum.children.size() != 2)
            return std::nullopt;
        auto moment = source_of(*sum.children[0]) ? moment_of(*sum.children[0]) : std::nullopt;
        const auto shift = moment ? shift_of(*sum.children[1]) : std::nullopt;
        if (!shift) return std::nullopt;
        moment->shift_us = sum.function_name == "+" ? *shift : -*shift;
        return moment;
    }

    bool may_be_time(const Moment& moment) const {
        const LiveSource& source = sources_[moment.source];
        if (source.time) return source.time->Equals(*moment.column);
        SelectTree select = select_of("SELECT 1", table_of(source));
        select->select_list[0] = copy_of(*moment.column);
        const auto types = session_.types_of(*select);
        // DATE is excluded, because an integer added to a date means days.
        return types &&
               (types->at(0).IsIntegral() || types->at(0).ToString().starts_with("TIMESTAMP"));
    }

    void read_order(const ParsedExpression& less, const ParsedExpression& greater) {
        const auto older = moment_of(less);
        const auto newer = moment_of(greater);
        if (!older || !newer || older->source == newer->source) return;
        if (!may_be_time(*older) || !may_be_time(*newer)) return;
        sources_[older->source].time = copy_of(*older->column);
        sources_[newer->source].time = copy_of(*newer->column);
        sources_[newer->source].reach_us = newer->shift_us - older->shift_us;
    }

    void read_interval(const ParsedExpression& condition) {
        const ExpressionType type = condition.GetExpressionType();
        if (type == ExpressionType::COMPARE_BETWEEN) {
            const auto& between = condition.Cast<duckdb::BetweenExpression>();
            read_order(*between.lower, *between.input);
            return read_order(*between.input, *between.upper);
        }
        if (condition.GetExpressionClass() != ExpressionClass::COMPARISON) return;
        const auto& sides = condition.Cast<duckdb::ComparisonExpression>();
        if (type == ExpressionType::COMPARE_LESSTHAN ||
            type == ExpressionType::COMPARE_LESSTHANOREQUALTO)
            read_order(*sides.left, *sides.right);
        if (type == ExpressionType::COMPARE_GREATERTHAN ||
            type == ExpressionType::COMPARE_GREATERTHANOREQUALTO)
            read_order(*sides.right, *sides.left);
    }

    LiveSession& session_;
    std::vector<LiveSource> sources_;
    /// The conjuncts of ON and WHERE, and whether each holds for all rows (those of a LEFT JOIN do
    /// not).
    std::vector<std::pair<ExpressionTree, bool>> conditions_;
};

}  // namespace

std::vector<LiveSource> read_sources(LiveSession& session, const duckdb::SelectNode& select) {
    return SourceReader(session).read(select);
}

duckdb::unique_ptr<duckdb::TableRef> table_of(const LiveSource& source) {
    auto table = duckdb::make_uniq<duckdb::BaseTableRef>();
    table->table_name = source.topic->name;
    table->alias = source.alias;
    return table;
}

void change_source(duckdb::TableRef& from, const LiveSource& source,
                   const std::function<void(duckdb::BaseTableRef&)>& change) {
    if (from.type == TableReferenceType::JOIN) {
        change_source(*from.Cast<duckdb::JoinRef>().left, source, change);
        change_source(*from.Cast<duckdb::JoinRef>().right, source, change);
    } else if (from.type == TableReferenceType::SUBQUERY) {
        // The only subqueries are those generated for session windows.
        auto& select = from.Cast<duckdb::SubqueryRef>().subquery->node->Cast<duckdb::SelectNode>();
        change_source(*select.from_table, source, change);
    } else if (from.type == TableReferenceType::BASE_TABLE) {
        auto& table = from.Cast<duckdb::BaseTableRef>();
        if (alias_of(table) != source.alias) return;
        table.alias = source.alias;
        change(table);
    }
}

}  // namespace dlog::duck
