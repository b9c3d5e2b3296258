#include "streaming/live_plan.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "ddl/views.h"
#include "duck/errors.h"
#include "duck/types/json_fields.h"
#include "session/group_by.h"
#include "session/statement.h"
#include "statements/live/progress.h"
#include "streaming/changefeed/changefeed.h"
#include "streaming/declared_key.h"
#include "streaming/live_contents.h"
#include "streaming/live_shape.h"
#include "streaming/live_stages.h"
#include "streaming/live_state.h"
#include "streaming/live_subqueries.h"
#include "tables/column_origins.h"

namespace dlog::duck {
namespace {

using duckdb::SelectNode;
using Strategy = LivePlan::Strategy;

constexpr std::int64_t kWindowMaxUs = 31 * duckdb::Interval::MICROS_PER_DAY;
/// Limits the number of sources, because a refresh runs one query per changed source.
constexpr std::size_t kSourcesMax = 16;

const char* identity_column(const LiveSource& source) {
    return source.is_log() ? "_offset" : source.topic->key_column();
}

bool hides_row_identity(const LiveSource& source) {
    return source.topic->find_field(identity_column(source)) != nullptr ||
           (source.topic->partition_count > 1 && source.topic->find_field("_partition") != nullptr);
}

class LivePlanner {
  public:
    LivePlanner(LiveSession& session, live::Definition definition, std::string state_table,
                const std::vector<schema::Dependency>* dependencies = nullptr)
        : session_(session), text_(definition.query) {
        if (dependencies != nullptr) plan_.dependencies = *dependencies;
        plan_.definition = std::move(definition);
        plan_.state_table = std::move(state_table);
    }

    LivePlan make() && {
        session_.pinned().begin_planning();
        try {
            prepare();
        } catch (const std::exception& thrown) {
            explain(thrown);
        }
        QueryTree original = query_->Copy();
        plan_incremental();
        if (plan_.way == Strategy::kWhole) {
            query_ = std::move(original);
            plan_whole();
        } else if (text_ != plan_.definition.query) {
            plan_.with_views = std::move(original);
        }
        DLOG_ASSERT(plan_.rows &&
                    plan_.first_stage().sources.empty() == (plan_.way == Strategy::kWhole));
        check_clauses(plan_.state ? *plan_.state : plan_);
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
        const std::string& written = plan_.definition.query;
        plan_.present_query = plan_.dependencies ? with_present_names(written, *plan_.dependencies,
                                                                      topics_of(session_))
                                                 : written;
        const auto statement = DuckStatement::prepare(session_.session(), plan_.present_query);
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
        query_ = statement->parsed().Cast<duckdb::SelectStatement>().node->Copy();
        describe();
        plan_.has_windows = contents_.has_time_window;
    }

    void describe() {
        contents_ = query_contents(session_, *query_);
        session_.bind(*query_, [&](duckdb::Planner& planner) {
            plan_.types = planner.types;
            ColumnOrigins origins(*planner.plan);
            plan_.stored_types = stored_types_of(origins, *planner.plan, planner.types);
            plan_.unstorable_column = find_unstorable_column(origins, *planner.plan, planner.types);
        });
        // A continuous query computes each row only once, so the passing of time does not affect
        // it.
        plan_.is_timed = contents_.is_timed && !plan_.is_continuous();
    }

    /// Runs a step that only makes the plan cheaper. The query is valid even if the step throws.
    void attempt(const std::function<void()>& step) {
        try {
            step();
        } catch (const std::exception&) {
            session_.check_interrupt();
        }
    }

    /// Chooses the cheapest strategy with one stage.
    void plan_strategy() {
        plan_.reason = find_obstacle();
        if (plan_.reason.empty() && !plan_changes())
            plan_.reason = "its groups cannot be identified by keys";
    }

    /// Plans the query with its subqueries inlined, and then in two stages if that is cheaper.
    void plan_incremental() {
        InlinedQuery inlined;
        if (!plan_.is_continuous())
            attempt([&] { inlined = inline_subqueries(session_, plan_.present_query); });
        text_ += inlined.views;
        if (inlined.has_subqueries) attempt([&] { adopt(inlined.query->Copy()); });
        plan_strategy();
        const bool can_gain = plan_.way == Strategy::kWhole || (plan_.is_grouped && !plan_.merge);
        if (can_gain && inlined.query && !plan_.state_table.empty() && !plan_.is_timed &&
            !contents_.has_collation && !mentions(text_, plan_.state_table))
            attempt([&] { plan_stages(std::move(inlined.query)); });
    }

    void adopt(QueryTree inlined) {
        std::optional<Window> window = expand_windows_in(session_, inlined);
        if (session_.types_of(*inlined) != plan_.types) return;
        contents_ = query_contents(session_, *inlined);
        plan_.window = std::move(window);
        query_ = std::move(inlined);
        is_inlined_ = true;
    }

    // ---- Two stages

    /// Returns null unless the first stage can be refreshed incrementally.
    std::unique_ptr<LivePlan> plan_first_stage(Stages& stages) const {
        live::Definition definition = plan_.definition;
        // The state has the open windows too.
        if (std::exchange(definition.is_final, false) && definition.within.empty())
            definition.within = "INTERVAL '0' SECOND";
        LivePlanner first(session_, std::move(definition), {});
        first.is_inlined_ = first.is_first_stage_ = true;
        first.text_ = text_;
        first.query_ = std::move(stages.first);
        first.plan_.window = std::move(stages.window);
        first.plan_.ranking = std::move(stages.ranking);
        first.plan_.has_windows = plan_.has_windows;
        first.describe();
        first.plan_.names = numbered_names("c", first.plan_.types.size());
        first.plan_strategy();
        if (first.plan_.way == Strategy::kWhole) return nullptr;
        if (first.plan_.ranking) first.plan_ranks();
        // The second stage would compare a char(n) as text.
        const auto is_padded = [](const std::string& type) { return type.starts_with("CHAR"); };
        if (first.plan_.unstorable_column ||
            std::ranges::any_of(first.plan_.stored_types, is_padded))
            return nullptr;
        return std::make_unique<LivePlan>(std::move(first.plan_));
    }

    /// Turns the plan of the candidates into that of their first rows.
    void plan_ranks() {
        Ranking& ranking = *plan_.ranking;
        ranking.identity_count = plan_.key_count;
        ranking.candidates = copy_of(plan_.select());
        const auto names = numbered_names("c", plan_.types.size() + plan_.key_count);
        // Of rows that tie, the one from the newest record comes first.
        for (std::size_t i = plan_.types.size(); i < names.size(); ++i)
            ranking.order.push_back(names[i] + " DESC");
        query_ = ranked_rows(ranking, copy_of(*ranking.candidates));
        describe();
        const auto partitions = std::span(plan_.types).first(ranking.partition_count);
        if (!std::ranges::all_of(partitions, compares_as_text)) reject("it has no keys");
        plan_.names = names;
        plan_.key_count = ranking.key_count();
        plan_.rows = with_leading_keys(copy_of(query_->Cast<SelectNode>()), plan_.key_count);
        plan_.is_grouped = true;
    }

    void plan_stages(QueryTree inlined) {
        std::optional<Stages> stages = split_stages(session_, std::move(inlined), plan_.definition);
        std::unique_ptr<LivePlan> first = stages ? plan_first_stage(*stages) : nullptr;
        if (!first || (plan_.way != Strategy::kWhole && !first->merge)) return;
        const auto with_state = [&](const duckdb::QueryNode& second) {
            return reading_state(second, empty_state(*first), stages->types);
        };
        QueryTree second = with_state(*stages->second);
        const QueryContents contents = query_contents(session_, *second);
        if (contents.scan_count + contents.subquery_count > 0 ||
            session_.types_of(*second) != plan_.types)
            return;
        SelectTree keyed = copy_of(second->Cast<SelectNode>());
        const bool has_keys = contents.aggregate_count == 0 && !contents.has_unnest &&
                              pass_state_keys(*keyed, stages->key_count) && has_own_columns(*keyed);
        const bool is_row_wise =
            has_keys && contents.window_count == 0 && !has_limit_at_any_level(*keyed);
        if (plan_.definition.is_final &&
            (!is_row_wise || first->way != Strategy::kMerge || first->sources.size() > 1))
            return;
        plan_.way = first->way;
        plan_.reason = first->reason;
        plan_.state = std::move(first);
        plan_.state_types = std::move(stages->types);
        plan_.is_row_wise = is_row_wise;
        plan_.is_grouped = true;
        plan_.window.reset();
        forget_sources();
        if (has_keys) {
            plan_.rows = std::move(keyed);
            plan_.key_count = stages->key_count;
        } else {
            query_ = std::move(second);
            plan_whole();
        }
    }

    // ---- One stage

    /// Returns why the query cannot be maintained incrementally, or an empty string.
    std::string find_obstacle() {
        using duckdb::ResultModifierType;
        if (query_->type != duckdb::QueryNodeType::SELECT_NODE)
            return "it has a set operation such as UNION";
        const auto& select = query_->Cast<SelectNode>();
        if (!select.cte_map.map.empty()) return "it has WITH";
        plan_.sources =
            read_sources(session_, plan_.window ? *plan_.window->records : select, is_inlined_);
        if (plan_.sources.empty() || plan_.sources.size() > kSourcesMax || select.sample)
            return "its FROM is not just topics with inner and left joins";
        if (!plan_.is_continuous() && std::ranges::any_of(plan_.sources, hides_row_identity))
            return "a column hides the system column that identifies its rows";
        const auto test_count = static_cast<std::size_t>(std::ranges::count_if(
            plan_.sources, [](const LiveSource& source) { return source.test.has_value(); }));
        if (contents_.subquery_count != (plan_.is_continuous() ? 0 : test_count) ||
            contents_.scan_count !=
                (plan_.sources.size() - test_count) * (plan_.has_sessions() ? 2 : 1))
            return "it has a subquery";
        if (contents_.window_count > (plan_.has_sessions() ? 2 : 0))
            return "it has a window function";
        if (contents_.has_unnest && !plan_.is_continuous()) return "it has unnest";
        if (has_limit(select)) return "it has LIMIT";
        if (contents_.has_collation && !plan_.is_continuous()) return "it has COLLATE";
        if ((mentions(text_, "_rest") || mentions(text_, "_error")) && !plan_.is_continuous() &&
            !std::ranges::all_of(plan_.sources, &LiveSource::is_log))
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

    /// Finds the log from which the time of the windows comes.
    void find_clock() {
        const auto& sources = plan_.sources;
        for (std::size_t i = 0; plan_.window && !plan_.counted && i < sources.size(); ++i) {
            if (!sources[i].is_log() || sources[i].outer_condition) continue;
            plan_.record_time =
                over_source(session_, *plan_.window->records, sources[i], *plan_.window->time);
            if (plan_.record_time) plan_.counted = i;
        }
        if (std::ranges::count_if(sources, &LiveSource::is_log) == 1) plan_.clock = plan_.counted;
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
            if (plan_.is_continuous() || source.test) continue;
            // A record that a producer wrote to the wrong partition can have the same key as a row
            // in another partition.
            if (source.is_log() || source.topic->partition_count > 1 || plan_.ranking)
                keys.push_back(column_of_source(source, "_partition"));
            keys.push_back(column_of_source(source, identity_column(source)));
            // A ranking stores this column, whose type must stay when a table's first row changes.
            if (source.is_log() && plan_.ranking)
                keys.back() =
                    expression_of("lpad(CAST($1 AS VARCHAR), 19, '0')", {keys.back().get()});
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
            plan_.merge =
                plan_merge(session_, select, plan_.names, plan_.types, {.subtracts = true});
        if (!plan_.merge && std::ranges::any_of(plan_.sources, is_merged(true)))
            plan_.merge = plan_merge(session_, select, plan_.names, plan_.types,
                                     {.merges_arguments = is_first_stage_});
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
            plan_.sources[*plan_.clock].time =
                (!plan_.sources[*plan_.clock].path.empty() ? plan_.record_time : plan_.window->time)
                    ->Copy();
        // Only a change of a keyed input can make it recompute its windows.
        if (plan_.way == Strategy::kMerge && !plan_.subtracts()) plan_.counted.reset();
    }

    void forget_sources() {
        plan_.sources.clear();
        plan_.rows.reset();
        plan_.keys.reset();
        plan_.merge.reset();
        plan_.clock.reset();
        plan_.counted.reset();
    }

    /// Plans a full recomputation. A row's key is its group, or else a hash of its values and a
    /// duplicate number.
    void plan_whole() {
        forget_sources();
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

    void check_clauses(LivePlan& plan) const {
        const live::Definition& definition = plan.definition;
        if (plan.window && plan.window->size_us > kWindowMaxUs)
            raise(sqlstate::kInvalidParameterValue,
                  "a window of a live query cannot exceed 31 days",
                  "GROUP BY date_trunc('year', time) groups by the calendar.");
        const bool has_log = std::ranges::any_of(plan.sources, &LiveSource::is_log);
        if (plan.is_continuous() && (!plan.only_adds() || !has_log))
            reject("a continuous query can only add rows for the new records of streams" +
                       (plan.way == Strategy::kWhole ? ", and " + plan.reason : std::string()),
                   "CREATE MATERIALIZED VIEW maintains the result of any query.");
        read_idle_timeout(plan);
        if (!definition.closes_windows()) return;
        if (!plan.window)
            reject("EMIT FINAL and WITHIN need a window in GROUP BY",
                   "For example: GROUP BY TUMBLE(timestamp, INTERVAL '1' MINUTE)");
        if (!plan.clock)
            reject("windows can close only if their time comes from the query's only stream" +
                       (plan.way == Strategy::kWhole ? ", and " + plan.reason : std::string()),
                   "Write the records to a topic with a continuous query, and group that topic.");
        if (plan.has_sessions() && !definition.is_final)
            reject("session windows require EMIT FINAL, or EMIT CHANGES without WITHIN");
        if (definition.within.empty()) return;
        const auto within = duckdb::Parser::ParseExpressionList(definition.within);
        if (within.size() != 1) raise(sqlstate::kSyntaxError, "WITHIN takes one interval");
        plan.within_us = interval_us(session_.context(), *within[0]);
        if (plan.within_us < 0)
            raise(sqlstate::kInvalidParameterValue, "WITHIN cannot be negative");
    }

    void read_idle_timeout(LivePlan& plan) const {
        const std::string& text = plan.definition.options.idle_timeout;
        if (text.empty()) return;
        if (!plan.definition.closes_windows())
            reject("idle_timeout applies only to windows that close",
                   "Add EMIT FINAL or EMIT CHANGES WITHIN to the query.");
        plan.idle_timeout_us =
            interval_us(session_.context(), duckdb::ConstantExpression(duckdb::Value(text)));
        if (plan.idle_timeout_us <= 0)
            raise(sqlstate::kInvalidParameterValue, "idle_timeout must be greater than 0");
    }

    void note_inputs(const std::vector<contract::TopicPtr>& topics) {
        for (const contract::TopicPtr& topic : topics) {
            for (const contract::TopicPtr& other : plan_.inputs)
                if (other->id != topic->id && other->first_id() == topic->first_id())
                    reject("two inputs of the query have the same mirror.origin");
            value_or_raise(ddl::check_not_external(*topic, "run a live query on"));
            plan_.named.push_back({topic->name, view_hash_of(*topic)});
            if (topic->view.empty()) plan_.inputs.push_back(topic);
        }
        plan_.shape = plan_shape(plan_, topics, text_);
        if (!plan_.state) return;
        plan_.named.push_back({.topic = plan_.state_table});
        plan_.state->inputs = plan_.inputs;
        plan_.state->shape = plan_.shape;
    }

    LiveSession& session_;
    LivePlan plan_;
    QueryTree query_;
    QueryContents contents_;
    /// The SQL of the query, and of its stored views if they can be inlined.
    std::string text_;
    bool is_inlined_ = false;  ///< whether `query_` comes from `inline_subqueries`
    bool is_first_stage_ = false;
};

}  // namespace

bool LivePlan::has_window_end_in(std::int64_t from, std::int64_t to) const {
    return to > from && live::next_window_end(from, window->slide_us, window->size_us) <= to;
}

std::string_view LivePlan::strategy_name() const {
    return way == Strategy::kMerge     ? "merge"
           : way == Strategy::kTouched ? "touched groups"
                                       : "whole";
}

LivePlan plan_live(LiveSession& session, live::Definition definition, std::string state_table,
                   const std::vector<schema::Dependency>* dependencies) {
    if (definition.options.is_changefeed) {
        if (definition.target.empty() || definition.closes_windows())
            reject("only a continuous query without EMIT can have an envelope",
                   "CREATE CONTINUOUS QUERY name WITH (envelope = 'debezium') INTO topic AS ...");
        // The plan of a view has the input and the columns.
        LivePlan feed = LivePlanner(session, {.query = definition.query}, "", dependencies).make();
        const bool is_direct = feed.named.size() == 1 && feed.inputs.size() == 1;
        check_changefeed(feed.present_query, is_direct ? feed.inputs[0].get() : nullptr);
        feed.definition = std::move(definition);
        feed.way = LivePlan::Strategy::kMerge;
        feed.reason.clear();
        return feed;
    }
    LivePlan plan =
        LivePlanner(session, std::move(definition), std::move(state_table), dependencies).make();
    declare_key(plan);
    return plan;
}

}  // namespace dlog::duck
