/// How a live query is kept up to date: what it reads, what tells its rows apart, and in which of
/// three ways a refresh finds the rows that have changed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "streaming/live_merge.h"
#include "streaming/live_session.h"
#include "streaming/live_sources.h"
#include "session/windows.h"
#include "live/definition.h"
#include "schema/live.h"

namespace dlog::duck {

struct LivePlan {
    enum class Way : std::uint8_t {
        kMerge,    ///< New rows are added to what is there, and old ones perhaps subtracted.
        kTouched,  ///< The groups, rows or windows that changes reach are computed again.
        kWhole,    ///< The query runs again.
    };

    live::Definition definition;
    /// All that the query names, and those of them that have records.
    std::vector<schema::LiveInput> named;
    std::vector<contract::TopicPtr> inputs;
    /// As `live::Progress::shape`.
    std::int64_t shape = 0;
    std::vector<std::string> names;
    duckdb::vector<duckdb::LogicalType> types;
    /// The types as a topic's schema declares them.
    std::vector<std::string> stored_types;
    std::optional<std::size_t> unstorable_column;  ///< see `find_unstorable_column`

    Way way = Way::kWhole;
    /// Why no cheaper way is possible, without commas.
    std::string reason;
    /// The answer may change while the inputs do not, as with now().
    bool is_timed = false;

    /// Selects the query's columns, then `key_count` columns that tell rows apart, then the hidden
    /// states of `merge`. For a continuous query the four last columns are the key, the timestamp,
    /// the partition and the offset of the record that a row is made from, in the first log.
    QueryTree rows;
    std::size_t key_count = 0;

    // The rest is set unless the way is kWhole.

    std::vector<LiveSource> sources;
    bool is_grouped = false;
    /// Selects only the keys, of all rows of FROM that pass WHERE. Null if there are none.
    SelectTree keys;
    std::optional<MergePlan> merge;
    std::optional<Window> window;
    /// The only log among the sources, if the window's time is its own.
    std::optional<std::size_t> clock;
    std::int64_t within_us = 0;

    [[nodiscard]] bool is_continuous() const { return !definition.target.empty(); }
    /// Changed rows of keyed inputs can be taken out of their groups.
    [[nodiscard]] bool subtracts() const { return merge && merge->negated; }
    /// Each record only adds rows, and none ever changes.
    [[nodiscard]] bool only_adds() const { return way == Way::kMerge && !is_grouped; }
    [[nodiscard]] bool has_sessions() const {
        return window && window->kind == Window::Kind::kSession;
    }
    [[nodiscard]] const duckdb::SelectNode& select() const {
        return rows->Cast<duckdb::SelectNode>();
    }
    /// "merge", "touched groups" or "whole".
    [[nodiscard]] std::string_view way_name() const;
};

/// Throws if the query is wrong, or cannot be kept up to date as its clauses ask for.
LivePlan plan_live(LiveSession& session, live::Definition definition);

}  // namespace dlog::duck
