#include "streaming/live_sources.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <set>
#include <span>
#include <utility>

#include <duckdb/parser/expression/between_expression.hpp>
#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/comparison_expression.hpp>
#include <duckdb/parser/expression/conjunction_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/expression/star_expression.hpp>
#include <duckdb/parser/expression/subquery_expression.hpp>
#include <duckdb/parser/tableref/joinref.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>

#include "base/ascii.h"
#include "duck/errors.h"
#include "session/windows.h"
#include "streaming/live_contents.h"
#include "streaming/live_subqueries.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ExpressionType;
using duckdb::ParsedExpression;
using duckdb::TableReferenceType;

using SubqueryPath = std::vector<std::string>;

/// Returns the table of a FROM item that has only one, or null.
duckdb::BaseTableRef* only_table(duckdb::TableRef& item) {
    if (const duckdb::SelectNode* const select = select_in(item))
        return only_table(*select->from_table);
    return item.type == TableReferenceType::BASE_TABLE ? &item.Cast<duckdb::BaseTableRef>()
                                                       : nullptr;
}

duckdb::SelectNode* select_of_test(const ParsedExpression& test) {
    duckdb::QueryNode& query = *test.Cast<duckdb::SubqueryExpression>().subquery->node;
    const bool is_select = query.type == duckdb::QueryNodeType::SELECT_NODE;
    return is_select ? &query.Cast<duckdb::SelectNode>() : nullptr;
}

/// Returns the IN and EXISTS subqueries of WHERE. Those of a later condition come last.
std::vector<const ParsedExpression*> tests_in(const duckdb::SelectNode& select) {
    std::vector<const ParsedExpression*> tests;
    if (!select.where_clause) return tests;
    has_part(*select.where_clause, [&](const ParsedExpression& part) {
        if (is_subquery_test(part)) tests.push_back(&part);
        return false;
    });
    return tests;
}

/// Calls `visit` for the subquery at the path, and for its copy in the SQL of session windows.
void for_selects_at(duckdb::SelectNode& select, std::span<const std::string> path,
                    const std::function<void(duckdb::SelectNode&)>& visit) {
    if (path.empty()) visit(select);
    for_from_items(*select.from_table, [&](const duckdb::TableRef& item) {
        duckdb::SelectNode* const inner = select_in(item);
        if (inner == nullptr) return;
        if (item.alias == "$session")
            for_selects_at(*select_in(*select_in(*inner->from_table)->from_table), path, visit);
        else if (!path.empty() && item.alias == path[0])
            for_selects_at(*inner, path.subspan(1), visit);
    });
}

/// Returns the expression of one of the subquery's columns, or null if it is not certain.
ExpressionTree output_of_subquery(LiveSession& session, duckdb::TableRef& subquery,
                                  const std::string& name) {
    const duckdb::SelectNode& select = *select_in(subquery);
    const auto star =
        std::ranges::find_if(select.select_list, [](const auto& each) { return is_star(*each); });
    if (star == select.select_list.end()) {
        const auto names = query_contents(session, *select_of("SELECT *", subquery.Copy())).names;
        for (std::size_t i = 0; i < names.size(); ++i)
            if (equal_ignoring_case(names[i], name)) return copy_of(*select.select_list.at(i));
        return nullptr;
    }
    const auto& all = (*star)->Cast<duckdb::StarExpression>();
    if (!subquery.column_name_alias.empty() || !all.replace_list.empty() ||
        !all.rename_list.empty() || select.from_table->type == TableReferenceType::JOIN)
        return nullptr;
    ExpressionTree column = duckdb::make_uniq<duckdb::ColumnRefExpression>(name);
    for (const ExpressionTree& output : select.select_list)
        if (equal_ignoring_case(output->GetAlias(), name))
            return binds_in(session, *column, select.from_table->Copy()) ? nullptr
                                                                         : copy_of(*output);
    return column;
}

/// Rewrites an expression over a subquery as one over the subquery's FROM. Null if that fails.
ExpressionTree inside_subquery(LiveSession& session, duckdb::TableRef& subquery,
                               ExpressionTree expression) {
    bool is_possible = binds_in(session, *expression, subquery.Copy());
    replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
        if (!is_possible || part.GetExpressionClass() != ExpressionClass::COLUMN_REF)
            return nullptr;
        auto names = part.Cast<duckdb::ColumnRefExpression>().column_names;
        if (names.size() > 1 && equal_ignoring_case(names[0], subquery.alias))
            names.erase(names.begin());
        ExpressionTree value = output_of_subquery(session, subquery, names[0]);
        is_possible = value != nullptr;
        for (std::size_t i = 1; is_possible && i < names.size(); ++i)
            value = call_of("struct_extract", std::move(value),
                            duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(names[i])));
        return value;
    });
    return is_possible ? std::move(expression) : nullptr;
}

/// Whether an alias takes the name of a system column, or is that of a record's own field.
bool renames_system_column(const contract::Topic& topic, std::span<const std::string> aliases) {
    constexpr std::array kSystemColumns = {"_partition", "_offset", "_timestamp", "_key",
                                           "_row_id",    "_error",  "_rest"};
    return aliases.size() > topic.fields.size() ||
           std::ranges::any_of(aliases, [&](const std::string& alias) {
               return std::ranges::contains(kSystemColumns, lower_ascii(alias)) &&
                      topic.find_field(alias) == nullptr;
           });
}

/// A column of a source, plus an optional constant interval.
struct Moment {
    std::size_t source = 0;
    const ParsedExpression* column = nullptr;
    std::int64_t shift_us = 0;
};

class SourceReader {
  public:
    SourceReader(LiveSession& session, bool is_inlined)
        : session_(session), is_inlined_(is_inlined) {}

    std::vector<LiveSource> read(const duckdb::SelectNode& select) {
        if (!read_select(select)) return {};
        const auto is_joined = [](const LiveSource& one) { return one.path.empty() && !one.test; };
        if (std::ranges::all_of(sources_, is_joined)) check_tied();
        if (std::ranges::count_if(sources_, &LiveSource::is_log) == 2) {
            read_intervals(&Condition::holds_for_pairs);
            for (LiveSource& source : sources_) {
                source.pair_time = std::move(source.time);
                source.pair_reach_us = std::exchange(source.reach_us, std::nullopt);
            }
            read_intervals(&Condition::always_holds);
        }
        return std::move(sources_);
    }

  private:
    /// A conjunct of ON or WHERE. Those of a LEFT JOIN do not hold for all rows.
    struct Condition {
        ExpressionTree expression;
        bool always_holds = false;
        /// Whether it holds for the rows that have a record of each log.
        bool holds_for_pairs = false;
        SubqueryPath path;
    };

    void read_intervals(bool Condition::* holds) {
        for (const Condition& condition : conditions_) {
            path_ = condition.path;
            if (condition.*holds) read_interval(*condition.expression);
        }
    }

    bool read_select(const duckdb::SelectNode& select) {
        duckdb::case_insensitive_set_t aliases;
        bool are_unique = true;
        for_from_items(*select.from_table, [&](const duckdb::TableRef& item) {
            are_unique &= aliases.insert(alias_of_item(item)).second;
        });
        if (!are_unique || !read_from(*select.from_table)) return false;
        if (select.where_clause) add_conditions(*select.where_clause, true);
        const std::vector<const ParsedExpression*> tests = tests_in(select);
        for (std::size_t i = 0; i < tests.size(); ++i)
            if (!read_test(*tests[i], i)) return false;
        return true;
    }

    bool read_test(const ParsedExpression& test, std::size_t position) {
        const duckdb::SelectNode* const select = select_of_test(test);
        if (select == nullptr || select->from_table->type != TableReferenceType::BASE_TABLE)
            return false;
        // Only WHERE may refer to the enclosing query.
        const SelectTree alone = copy_of(*select);
        alone->where_clause.reset();
        if (!is_plain_select(session_, *alone) || !read_from(*select->from_table)) return false;
        sources_.back().test = position;
        set_outer_condition(copy_of(test));
        return true;
    }

    void set_outer_condition(ExpressionTree condition) {
        sources_.back().outer_condition = std::move(condition);
        sources_.back().outer_depth = path_.size();
    }

    bool read_from(const duckdb::TableRef& from) {
        if (from.sample) return false;
        if (is_inlined_ && is_plain_subquery(from)) {
            path_.push_back(from.alias);
            const bool is_read = read_select(*select_in(from));
            path_.pop_back();
            return is_read;
        }
        if (from.type == TableReferenceType::JOIN)
            return from.column_name_alias.empty() && read_join(from.Cast<duckdb::JoinRef>());
        if (from.type != TableReferenceType::BASE_TABLE) return false;
        const auto& table = from.Cast<duckdb::BaseTableRef>();
        const bool is_public = table.schema_name.empty() || table.schema_name == "public";
        contract::TopicPtr topic = value_or_raise(session_.pinned().find(table.table_name));
        if (!is_public || table.at_clause || topic == nullptr || !topic->view.empty()) return false;
        if (renames_system_column(*topic, table.column_name_alias)) return false;
        sources_.push_back({.alias = alias_of_item(table),
                            .topic = std::move(topic),
                            .path = path_,
                            .column_aliases = table.column_name_alias});
        return true;
    }

    bool read_join(const duckdb::JoinRef& join) {
        const bool is_left = join.type == duckdb::JoinType::LEFT;
        const bool is_plain = join.ref_type == duckdb::JoinRefType::REGULAR ||
                              join.ref_type == duckdb::JoinRefType::CROSS;
        if (!is_plain || !join.alias.empty() || (!is_left && join.type != duckdb::JoinType::INNER))
            return false;
        if (!read_from(*join.left)) return false;
        const std::size_t first_right = sources_.size();
        if (!read_from(*join.right) || (is_left && sources_.size() > first_right + 1)) return false;
        ExpressionTree condition = join.condition ? join.condition->Copy() : nullptr;
        for (const std::string& name : join.using_columns) {
            const auto left = column_named(owner_in(*join.left, name), name);
            const auto right = column_named(owner_in(*join.right, name), name);
            add_condition(condition, expression_of("$1 = $2", {left.get(), right.get()}));
        }
        if (!condition) return !is_left;
        add_conditions(*condition, !is_left);
        if (!is_left) return true;
        SelectTree matches = select_of("SELECT 1", join.right->Copy());
        matches->where_clause = std::move(condition);
        ExpressionTree exists = expression_of("EXISTS (SELECT 1)");
        exists->Cast<duckdb::SubqueryExpression>().subquery->node = std::move(matches);
        set_outer_condition(std::move(exists));
        return true;
    }

    /// Returns the alias of the item that has a column of USING.
    std::string owner_in(duckdb::TableRef& side, const std::string& column) const {
        std::string alias;
        for_from_items(side, [&](duckdb::TableRef& item) {
            const ExpressionTree named = column_named(alias_of_item(item), column);
            if (alias.empty() && binds_in(session_, *named, item.Copy()))
                alias = alias_of_item(item);
        });
        return alias;
    }

    void add_conditions(const ParsedExpression& condition, bool always_holds) {
        if (condition.GetExpressionType() != ExpressionType::CONJUNCTION_AND) {
            conditions_.push_back(
                {condition.Copy(), always_holds, always_holds || sources_.back().is_log(), path_});
            return;
        }
        for (const auto& part : condition.Cast<duckdb::ConjunctionExpression>().children)
            add_conditions(*part, always_holds);
    }

    std::optional<std::size_t> source_of(const ParsedExpression& expression) const {
        if (expression.GetExpressionClass() != ExpressionClass::COLUMN_REF) return std::nullopt;
        const auto& names = expression.Cast<duckdb::ColumnRefExpression>().column_names;
        const auto is_in_scope = [&](std::size_t i) {
            return sources_[i].path == path_ && !sources_[i].test;
        };
        for (std::size_t i = 0; names.size() > 1 && i < sources_.size(); ++i)
            if (is_in_scope(i) && equal_ignoring_case(sources_[i].alias, names[0])) return i;
        for (std::size_t i = 0; i < sources_.size(); ++i)
            if (is_in_scope(i) && sources_[i].topic->find_field(names[0]) != nullptr) return i;
        return std::nullopt;
    }

    /// Rejects a cross join of two logs, in which every record would match every other without
    /// bound.
    void check_tied() const {
        std::vector<std::size_t> sets(sources_.size());
        std::iota(sets.begin(), sets.end(), 0);
        for (const Condition& condition : conditions_) {
            std::set<std::size_t> tied;
            has_part(*condition.expression, [&](const ParsedExpression& part) {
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
    const bool is_inlined_;
    std::vector<LiveSource> sources_;
    std::vector<Condition> conditions_;
    /// The subquery that is being read.
    SubqueryPath path_;
};

}  // namespace

std::vector<LiveSource> read_sources(LiveSession& session, const duckdb::SelectNode& select,
                                     bool is_inlined) {
    return SourceReader(session, is_inlined).read(select);
}

ExpressionTree column_of_source(const LiveSource& source, const std::string& column) {
    std::string alias = source.alias;
    std::string name = column;
    for (auto outer = source.path.rbegin(); outer != source.path.rend(); ++outer)
        name = exported_name(std::exchange(alias, *outer), name);
    return column_named(alias, name);
}

ExpressionTree over_source(LiveSession& session, const duckdb::SelectNode& select,
                           const LiveSource& source, const ParsedExpression& expression) {
    ExpressionTree value = copy_of(expression);
    const duckdb::SelectNode* scope = &select;
    for (const std::string& alias : source.path) {
        for_from_items(*scope->from_table, [&](duckdb::TableRef& item) {
            if (item.alias != alias) return;
            value = inside_subquery(session, item, std::move(value));
            scope = select_in(item);
        });
        if (!value) return nullptr;
    }
    // TRY does not accept every function.
    ExpressionTree tried = expression_of("TRY($1)", {value.get()});
    if (binds_in(session, *tried, table_of(source))) return tried;
    return binds_in(session, *value, table_of(source)) ? std::move(value) : nullptr;
}

duckdb::unique_ptr<duckdb::TableRef> table_of(const LiveSource& source) {
    auto table = duckdb::make_uniq<duckdb::BaseTableRef>();
    table->table_name = source.topic->name;
    table->alias = source.alias;
    table->column_name_alias = source.column_aliases;
    return table;
}

void change_source(duckdb::SelectNode& select, const LiveSource& source,
                   const std::function<void(duckdb::BaseTableRef&)>& change) {
    const auto change_item = [&](duckdb::TableRef& item) {
        if (item.type != TableReferenceType::BASE_TABLE || alias_of_item(item) != source.alias)
            return;
        item.alias = source.alias;
        change(item.Cast<duckdb::BaseTableRef>());
    };
    // A SELECT from `table_of(source)` has none of the subqueries.
    if (!source.test && select.from_table->type == TableReferenceType::BASE_TABLE)
        return change_item(*select.from_table);
    for_selects_at(select, source.path, [&](const duckdb::SelectNode& scope) {
        const auto* const holder =
            source.test ? select_of_test(*tests_in(scope).at(*source.test)) : &scope;
        for_from_items(*holder->from_table, change_item);
    });
}

void keep_affected(duckdb::SelectNode& select, const LiveSource& source,
                   const std::vector<std::string>& tables) {
    ExpressionTree any;
    for (const std::string& name : tables) {
        const ExpressionTree test = source.outer_condition->Copy();
        duckdb::BaseTableRef& table = *only_table(*select_of_test(*test)->from_table);
        table.alias = source.alias;
        table.table_name = name;
        any = any ? expression_of("$1 OR $2 IS NOT FALSE", {any.get(), test.get()})
                  : expression_of("$1 IS NOT FALSE", {test.get()});
    }
    for_selects_at(
        select, std::span(source.path).first(source.outer_depth),
        [&](duckdb::SelectNode& scope) { add_condition(scope.where_clause, any->Copy()); });
}

}  // namespace dlog::duck
