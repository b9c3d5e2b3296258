#include "streaming/live_plan.h"

#include <algorithm>
#include <set>
#include <utility>

#include <duckdb/planner/expression/bound_function_expression.hpp>
#include <duckdb/planner/expression_iterator.hpp>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/joined.h"
#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "digest/hash.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "duck/statement_walk.h"
#include "live/progress.h"
#include "session/group_by.h"
#include "session/statement.h"
#include "tables/column_origins.h"
#include "tables/keyed_table.h"
#include "tables/scan_plan.h"
#include "types/json_fields.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::SelectNode;
using Strategy = LivePlan::Strategy;

constexpr std::int64_t kWindowMaxUs = 31 * duckdb::Interval::MICROS_PER_DAY;
/// Limits the number of sources, because a refresh runs one query per changed source.
constexpr std::size_t kSourcesMax = 16;

bool depends_on_time(const duckdb::BoundFunctionExpression& call) {
    const std::string& name = call.function.name;
    // error() does not depend on the time. It is volatile only so that DuckDB does not call it
    // early.
    if (name == "error") return false;
    // DuckDB treats these functions as constant, although they read the clock.
    if (name.contains("current_") || name == "today" ||
        (name == "age" && call.children.size() == 1))
        return true;
    return call.function.GetStability() != duckdb::FunctionStability::CONSISTENT;
}

/// What a bound plan contains, after macros and views are expanded.
struct Contents {
    std::size_t scan_count = 0;
    std::size_t aggregate_count = 0;
    std::size_t window_count = 0;
    bool has_unnest = false;
    bool has_subquery = false;
    bool has_collation = false;
    bool is_timed = false;

    void add(duckdb::LogicalOperator& plan) {
        if (plan.type == Operator::LOGICAL_GET) {
            const std::string& name = plan.Cast<duckdb::LogicalGet>().function.name;
            // A refresh can see only the query's inputs, so the catalog would be incomplete.
            if (name == "dlog_catalog") reject("a live query cannot read the catalog");
            const bool is_scan = name == kScanName || name == kKeyedScanName;
            scan_count += is_scan ? 1 : 0;
            is_timed |=
                !is_scan && name != "range" && name != "generate_series" && name != "unnest";
        }
        aggregate_count += plan.type == Operator::LOGICAL_AGGREGATE_AND_GROUP_BY ? 1 : 0;
        window_count += plan.type == Operator::LOGICAL_WINDOW ? 1 : 0;
        has_unnest |= plan.type == Operator::LOGICAL_UNNEST;
        duckdb::LogicalOperatorVisitor::EnumerateExpressions(
            plan, [&](auto* expression) { add(**expression); });
        for (const auto& child : plan.children) add(*child);
    }

    void add(const duckdb::Expression& expression) {
        if (expression.GetExpressionClass() == ExpressionClass::BOUND_FUNCTION) {
            is_timed |= depends_on_time(expression.Cast<duckdb::BoundFunctionExpression>());
        }
        duckdb::ExpressionIterator::EnumerateChildren(
            expression, [&](const duckdb::Expression& part) { add(part); });
    }
};

digest::Bytes sha256_of(const std::string& text) {
    return digest::hash_of(digest::Hash::kSha256, as_bytes(text));
}

bool has_modifier(const duckdb::QueryNode& query, duckdb::ResultModifierType type) {
    return std::ranges::any_of(query.modifiers,
                               [&](const auto& each) { return each->type == type; });
}

class LivePlanner {
  public:
    LivePlanner(LiveSession& session, live::Definition definition) : session_(session) {
        plan_.definition = std::move(definition);
    }

    LivePlan make() && {
        session_.pinned().begin_planning();
        try {
            prepare();
        } catch (const std::exception& thrown) {
            explain(thrown);
        }
        plan_.reason = find_obstacle();
        if (plan_.reason.empty() && !plan_changes())
            plan_.reason = "its groups cannot be identified by keys";
        if (plan_.way == Strategy::kWhole) plan_whole();
        DLOG_ASSERT(plan_.rows && plan_.sources.empty() == (plan_.way == Strategy::kWhole));
        check_clauses();
        note_inputs(session_.pinned().end_planning());
        return std::move(plan_);
    }

  private:
    /// Rethrows the error, with a hint if an input topic has no schema.
    [[noreturn]] void explain(const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        for (const contract::TopicPtr& topic : session_.pinned().end_planning())
            if (error.sqlstate == sqlstate::kUndefinedColumn && topic->fields.empty() &&
                topic->view.empty())
                error.hint = "The topic " + topic->name +
                             " declares no columns. `dlog topic infer " + topic->name +
                             " --apply` infers them from its JSON; value->>'name' reads a field "
                             "without a schema.";
        raise(error);
    }

    void prepare() {
        const auto statement = DuckStatement::prepare(session_.session(), plan_.definition.query);
        if (statement->parsed().type != duckdb::StatementType::SELECT_STATEMENT)
            raise(sqlstate::kSyntaxError, "a live query must be a SELECT");
        if (!statement->parameters().empty()) reject("a live query cannot have parameters");
        std::set<std::string> taken;
        for (const contract::Column& column : statement->columns()) {
            if (!taken.insert(lower_ascii(column.name)).second)
                raise(sqlstate::kDuplicateColumn,
                      "column \"" + column.name + "\" specified more than once",
                      "Give one of them another name with AS.");
            plan_.names.push_back(column.name);
        }
        session_.set_plain_names(statement->has_plain_names());
        plan_.window = statement->take_window();
        const auto parsed = statement->parsed().Copy();
        StatementWalk walk;
        walk.at_expression = [&](const ExpressionTree& part) {
            contents_.has_collation |= part->GetExpressionClass() == ExpressionClass::COLLATE;
            contents_.has_subquery |= part->GetExpressionClass() == ExpressionClass::SUBQUERY;
        };
        walk.at_table = [&](const StatementWalk::TablePtr& table) {
            if (table->type != duckdb::TableReferenceType::BASE_TABLE ||
                table->Cast<duckdb::BaseTableRef>().at_clause == nullptr)
                return;
            contents_.is_timed = true;
            session_.pinned().note_time_travel();
        };
        walk.visit(*parsed);
        query_ = std::move(parsed->Cast<duckdb::SelectStatement>().node);
        session_.bind(*query_, [&](duckdb::Planner& planner) {
            plan_.types = planner.types;
            ColumnOrigins origins(*planner.plan);
            plan_.stored_types = stored_types_of(origins, *planner.plan, planner.types);
            plan_.unstorable_column = find_unstorable_column(origins, *planner.plan, planner.types);
            contents_.add(*planner.plan);
        });
        // A continuous query computes each row only once, so the passing of time does not affect
        // it.
        plan_.is_timed = contents_.is_timed && !plan_.is_continuous();
    }

    /// Returns why the query cannot be maintained incrementally, or an empty string.
    std::string find_obstacle() {
        using duckdb::ResultModifierType;
        if (query_->type != duckdb::QueryNodeType::SELECT_NODE)
            return "it has a set operation such as UNION";
        const auto& select = query_->Cast<SelectNode>();
        if (!select.cte_map.map.empty()) return "it has WITH";
        plan_.sources = read_sources(session_, plan_.window ? *plan_.window->records : select);
        if (plan_.sources.empty() || plan_.sources.size() > kSourcesMax || select.sample)
            return "its FROM is not just topics with inner and left joins";
        if (contents_.has_subquery ||
            contents_.scan_count != plan_.sources.size() * (plan_.has_sessions() ? 2 : 1))
            return "it has a subquery";
        if (contents_.window_count > (plan_.has_sessions() ? 2 : 0))
            return "it has a window function";
        if (contents_.has_unnest && !plan_.is_continuous()) return "it has unnest";
        if (has_modifier(select, ResultModifierType::LIMIT_MODIFIER) ||
            has_modifier(select, ResultModifierType::LIMIT_PERCENT_MODIFIER))
            return "it has LIMIT";
        if (contents_.has_collation && !plan_.is_continuous()) return "it has COLLATE";
        const std::string& text = plan_.definition.query;
        if ((ddl::mentions(text, "_rest") || ddl::mentions(text, "_error")) &&
            !plan_.is_continuous() && !std::ranges::all_of(plan_.sources, &LiveSource::is_log))
            return "it has _rest or _error";
        if (plan_.is_timed) return "it depends on the clock or on random values";
        for (const auto& modifier : select.modifiers)
            if (modifier->type == ResultModifierType::DISTINCT_MODIFIER &&
                (contents_.aggregate_count > 0 ||
                 !modifier->Cast<duckdb::DistinctModifier>().distinct_on_targets.empty()))
                return "it has DISTINCT ON or DISTINCT over groups";
        find_clock();
        if (plan_.has_sessions() && !plan_.clock)
            return "its session windows are not over a single stream";
        return {};
    }

    void find_clock() {
        auto& sources = plan_.sources;
        if (!plan_.window || std::ranges::count_if(sources, &LiveSource::is_log) != 1) return;
        const auto log = std::ranges::find_if(sources, &LiveSource::is_log);
        const SelectTree trial = select_of("SELECT 1", table_of(*log));
        trial->select_list[0] = plan_.window->time->Copy();
        if (!log->outer_condition && session_.types_of(*trial))
            plan_.clock = static_cast<std::size_t>(log - sources.begin());
    }

    /// Returns the keys of an ungrouped row: the identities of its source records.
    ExpressionTrees keys_of_rows() const {
        ExpressionTrees keys;
        for (const LiveSource& source : plan_.sources) {
            if (plan_.is_continuous() && source.is_log()) {
                for (const char* const column : {"_key", "_timestamp", "_partition", "_offset"})
                    keys.push_back(column_named(source.alias, column));
                break;
            }
            if (plan_.is_continuous()) continue;
            // A record that a producer wrote to the wrong partition can have the same key as a row
            // in another partition.
            if (source.is_log() || source.topic->partition_count > 1)
                keys.push_back(column_named(source.alias, "_partition"));
            keys.push_back(column_named(source.alias, source.is_log() ? "_offset" : "_key"));
        }
        return keys;
    }

    /// Whether the derived query's first columns have the types of the user's query.
    bool has_own_columns(const duckdb::QueryNode& query) {
        const auto types = session_.types_of(query);
        return types && types->size() >= plan_.types.size() &&
               std::equal(plan_.types.begin(), plan_.types.end(), types->begin());
    }

    /// Plans an incremental refresh. Returns false if only a full recomputation is possible.
    bool plan_changes() {
        SelectTree select = copy_of(query_->Cast<SelectNode>());
        const bool is_distinct =
            has_modifier(*select, duckdb::ResultModifierType::DISTINCT_MODIFIER);
        select->modifiers.clear();
        if (is_distinct) select->aggregate_handling = duckdb::AggregateHandling::FORCE_AGGREGATES;
        plan_.is_grouped = is_distinct || contents_.aggregate_count > 0;
        if (!expand_groups(session_.context(), *select)) return false;
        ExpressionTrees keys = plan_.is_grouped ? ExpressionTrees() : keys_of_rows();
        for (const ExpressionTree& group : select->groups.group_expressions)
            keys.push_back(copy_of(*group));
        if (is_distinct && keys.empty()) return false;
        if (!keys.empty()) {
            plan_.keys = select_of(plan_.is_grouped ? "SELECT DISTINCT 1" : "SELECT 1",
                                   select->from_table->Copy());
            if (select->where_clause) plan_.keys->where_clause = select->where_clause->Copy();
            plan_.keys->select_list.clear();
            for (const ExpressionTree& key : keys) plan_.keys->select_list.push_back(key->Copy());
            const auto types = session_.types_of(*plan_.keys);
            if (!types || !std::ranges::all_of(*types, compares_as_text)) return false;
        }
        if (plan_.is_grouped && !plan_.has_sessions() && !plan_.definition.is_final)
            find_merge(*select);
        plan_.key_count = keys.size();
        std::ranges::move(keys, back_inserter(select->select_list));
        if (plan_.merge)
            for (const ExpressionTree& state : plan_.merge->hidden)
                select->select_list.push_back(state->Copy());
        if (!has_own_columns(*select)) return false;
        plan_.rows = std::move(select);
        choose_way();
        return true;
    }

    void find_merge(const SelectNode& select) {
        const auto is_merged = [](bool is_log) {
            return [is_log](const LiveSource& source) {
                return source.is_log() == is_log && !source.outer_condition;
            };
        };
        if (std::ranges::any_of(plan_.sources, is_merged(false)))
            plan_.merge = plan_merge(session_, select, plan_.names, plan_.types, true);
        if (!plan_.merge && std::ranges::any_of(plan_.sources, is_merged(true)))
            plan_.merge = plan_merge(session_, select, plan_.names, plan_.types, false);
    }

    void choose_way() {
        const auto may_take_back = [&](const LiveSource& source) {
            // A continuous query looks up table rows but does not track their changes.
            if (!source.is_log() && plan_.is_continuous()) return false;
            return source.outer_condition || (!source.is_log() && !plan_.subtracts());
        };
        if (plan_.definition.is_final)
            plan_.reason = "a window is computed when it closes";
        else if (std::ranges::any_of(plan_.sources, may_take_back))
            plan_.reason = "a change of an input can retract rows";
        else if (plan_.has_sessions())
            plan_.reason = "session windows can merge";
        else if (plan_.is_grouped && !plan_.merge)
            plan_.reason = "it has HAVING or an aggregate that needs all values";
        plan_.way = plan_.reason.empty() ? Strategy::kMerge : Strategy::kTouched;
        // The merge strategy reads no old records, so it needs a time index only to close windows.
        if (plan_.clock && (!plan_.merge || plan_.definition.closes_windows()))
            plan_.sources[*plan_.clock].time = plan_.window->time->Copy();
    }

    /// Plans a full recomputation. A row's key is its group, or else a hash of its values and a
    /// duplicate number.
    void plan_whole() {
        plan_.sources.clear();
        plan_.merge.reset();
        plan_.clock.reset();
        if (query_->type == duckdb::QueryNodeType::SELECT_NODE &&
            !has_modifier(*query_, duckdb::ResultModifierType::DISTINCT_MODIFIER)) {
            SelectTree select = copy_of(query_->Cast<SelectNode>());
            const ExpressionTrees& groups = select->groups.group_expressions;
            if (expand_groups(session_.context(), *select) && !groups.empty() &&
                !contents_.has_unnest) {
                plan_.key_count = groups.size();
                for (const ExpressionTree& group : groups)
                    select->select_list.push_back(copy_of(*group));
                if (has_own_columns(*select)) plan_.rows = std::move(select);
            }
        }
        if (plan_.rows) return;
        const auto columns = numbered_names("c", plan_.names.size());
        SelectTree hashed = select_of("SELECT *, md5(row(" + joined(columns) + ")::VARCHAR) AS h",
                                      as_table(query_->Copy(), "q", columns));
        plan_.rows = select_of("SELECT *, row_number() OVER (PARTITION BY h)",
                               as_table(std::move(hashed), "r"));
        plan_.key_count = 2;
    }

    void check_clauses() {
        const live::Definition& definition = plan_.definition;
        if (plan_.window && plan_.window->size_us > kWindowMaxUs)
            raise(sqlstate::kInvalidParameterValue,
                  "a window of a live query cannot exceed 31 days",
                  "GROUP BY date_trunc('year', time) groups by the calendar.");
        const bool has_log = std::ranges::any_of(plan_.sources, &LiveSource::is_log);
        if (plan_.is_continuous() && (!plan_.only_adds() || !has_log))
            reject("a continuous query can only add rows for the new records of streams" +
                       (plan_.way == Strategy::kWhole ? ", and " + plan_.reason : std::string()),
                   "CREATE MATERIALIZED VIEW maintains the result of any query.");
        if (!definition.closes_windows()) return;
        if (!plan_.window)
            reject("EMIT FINAL and WITHIN need a window in GROUP BY",
                   "For example: GROUP BY TUMBLE(timestamp, INTERVAL '1' MINUTE)");
        if (!plan_.clock)
            reject("windows can close only if their time comes from the query's only stream" +
                       (plan_.way == Strategy::kWhole ? ", and " + plan_.reason : std::string()),
                   "Write the records to a topic with a continuous query, and group that topic.");
        if (plan_.has_sessions() && !definition.is_final)
            reject("session windows require EMIT FINAL, or EMIT CHANGES without WITHIN");
        if (definition.within.empty()) return;
        const auto within = duckdb::Parser::ParseExpressionList(definition.within);
        if (within.size() != 1) raise(sqlstate::kSyntaxError, "WITHIN takes one interval");
        plan_.within_us = interval_us(session_.context(), *within[0]);
        if (plan_.within_us < 0)
            raise(sqlstate::kInvalidParameterValue, "WITHIN cannot be negative");
    }

    void note_inputs(const std::vector<contract::TopicPtr>& topics) {
        std::string described = live::definition_text(plan_.definition);
        // A mirrored view may be ahead of its mirrored inputs, so it is recomputed. A windowed view
        // keeps its progress instead, because recomputation would lose the windows whose records
        // have been deleted.
        const bool follows_copies = plan_.window && plan_.way != Strategy::kWhole;
        for (const contract::TopicPtr& topic : topics) {
            for (const contract::TopicPtr& other : plan_.inputs)
                if (other->id != topic->id && other->first_id() == topic->first_id())
                    reject("two inputs of the query have the same mirror.origin");
            plan_.named.push_back({.topic = topic->name});
            if (topic->view.empty())
                plan_.inputs.push_back(topic);
            else
                plan_.named.back().view_hash = hex(sha256_of(topic->view)).substr(0, 32);
            described += '\n' + (follows_copies ? topic->first_id() : topic->id) + '\t' +
                         topic->secrecy + '\t' + topic->view;
            // For a windowed view, changes to unused columns or to type decoding must not trigger a
            // rebuild, which would lose the windows whose records have been deleted.
            for (const contract::Field& field : topic->fields)
                if (!plan_.clock || field.is_key ||
                    ddl::mentions(plan_.definition.query, field.name))
                    described += '\t' + field.name + ' ' + field.type + field.member_clause +
                                 (field.is_key ? " key" : "") +
                                 (plan_.clock ? "" : decoding_revision(field.type));
        }
        if (!plan_.clock) described += '\n' + std::to_string(live::kSemanticsRevision);
        plan_.shape = 1 + std::stoll(hex(sha256_of(described)).substr(0, 15), nullptr, 16);
    }

    LiveSession& session_;
    LivePlan plan_;
    QueryTree query_;
    Contents contents_;
};

}  // namespace

std::string_view LivePlan::strategy_name() const {
    return way == Strategy::kMerge     ? "merge"
           : way == Strategy::kTouched ? "touched groups"
                                       : "whole";
}

LivePlan plan_live(LiveSession& session, live::Definition definition) {
    return LivePlanner(session, std::move(definition)).make();
}

}  // namespace dlog::duck
