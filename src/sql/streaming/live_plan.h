/// The maintenance plan of a live query (a materialized view, continuous query or subscription):
/// its inputs, its row keys and its refresh strategy. `live_refresh.h` describes the algorithm.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/live.h"
#include "session/streamsession/live_session.h"
#include "session/windows.h"
#include "statements/live/definition.h"
#include "streaming/live_merge.h"
#include "streaming/live_ranking.h"
#include "streaming/live_sources.h"

namespace dlog::duck {

struct LivePlan {
    enum class Strategy : std::uint8_t {
        kMerge,    ///< Adds new rows to the stored result, and may subtract old ones.
        kTouched,  ///< Recomputes the groups, rows or windows that the changes affect.
        kWhole,    ///< Reruns the whole query.
    };

    live::Definition definition;
    /// Unset if the query has no record of them, as in a subscription.
    std::optional<std::vector<schema::Dependency>> dependencies;
    /// `definition.query`, with the present names of its dependencies.
    std::string present_query;
    /// All relations that the query names, and those among them that are not SQL views.
    std::vector<schema::LiveInput> named;
    std::vector<contract::TopicPtr> inputs;
    /// A fingerprint of the plan. If it changes, the result is recomputed; see
    /// `live::Progress::shape`.
    std::int64_t shape = 0;
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
    /// The types as a topic's schema declares them.
    std::vector<std::string> stored_types;
    std::optional<std::size_t> unstorable_column;  ///< see `find_unstorable_column`

    Strategy way = Strategy::kWhole;
    /// Explains why no cheaper refresh strategy applies. Must not contain commas.
    std::string reason;
    /// Whether the result can change while the inputs do not, as with now().
    bool is_timed = false;
    /// Whether the query or any of its subqueries groups by a time window.
    bool has_windows = false;
    /// The query as written, if the plan has inlined its stored views.
    QueryTree with_views;

    /// Selects the query's columns, then `key_count` columns that identify a row, then the hidden
    /// states of `merge`. For a continuous query, the last four columns are the key, timestamp,
    /// partition and offset of the row's source record in the first log.
    QueryTree rows;
    std::size_t key_count = 0;
    /// The columns of a declared key (`declared_key.h`), and for each its position among the
    /// `key_count` columns. Unless the query guarantees it, a refresh checks that keys are unique.
    std::vector<std::size_t> key_columns;
    std::vector<std::size_t> key_order;
    bool may_repeat_keys = false;

    /// The first stage, if the query has two (`live_stages.h`). `rows` is then the second stage,
    /// which reads the state in `state_types`. It is row-wise if it only filters and projects.
    std::unique_ptr<LivePlan> state;
    std::string state_table;
    duckdb::vector<duckdb::LogicalType> state_types;
    bool is_row_wise = false;

    // The remaining fields are set unless `way` is kWhole or there is a `state`.

    std::vector<LiveSource> sources;
    bool is_grouped = false;
    /// Selects only the keys of all FROM rows that pass WHERE. Null if the plan has no keys.
    SelectTree keys;
    std::optional<MergePlan> merge;
    std::optional<Ranking> ranking;
    std::optional<Window> window;
    /// The source that drives the watermark. Set if the query has exactly one append-only source,
    /// the window's time comes from it, and it is not on the right of a LEFT JOIN.
    std::optional<std::size_t> clock;
    std::int64_t within_us = 0;
    std::int64_t idle_timeout_us = 0;  ///< 0 if there is none
    /// If windows can be recomputed: the log from which their time comes, and that time as an
    /// expression over the log alone (`live_retention.h`).
    std::optional<std::size_t> counted;
    ExpressionTree record_time;

    [[nodiscard]] bool is_continuous() const { return !definition.target.empty(); }
    /// Whether changed rows of keyed inputs can be subtracted from their groups.
    [[nodiscard]] bool subtracts() const { return merge && merge->negated; }
    /// Whether the result is append-only: records add rows, and rows never change.
    [[nodiscard]] bool only_adds() const { return way == Strategy::kMerge && !is_grouped; }
    /// The plan that reads the inputs.
    [[nodiscard]] const LivePlan& first_stage() const { return state ? *state : *this; }
    /// Whether a first stage keeps its windows after retention deletes their records. All other
    /// results lose the rows of deleted records.
    [[nodiscard]] bool keeps_windows() const { return window && way != Strategy::kWhole; }
    /// Whether a window ends after `from`, and by `to`.
    [[nodiscard]] bool has_window_end_in(std::int64_t from, std::int64_t to) const;
    [[nodiscard]] bool has_sessions() const {
        return window && window->kind == Window::Kind::kSession;
    }
    [[nodiscard]] const duckdb::SelectNode& select() const {
        return rows->Cast<duckdb::SelectNode>();
    }
    /// "merge", "touched groups" or "whole".
    [[nodiscard]] std::string_view strategy_name() const;
};

/// Throws if the query is invalid, or cannot be maintained as its clauses require. The plan
/// has one stage unless `state_table` names a table for its state.
LivePlan plan_live(LiveSession& session, live::Definition definition, std::string state_table = {},
                   const std::vector<schema::Dependency>* dependencies = nullptr);

}  // namespace dlog::duck
