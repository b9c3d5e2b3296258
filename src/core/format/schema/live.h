/// The topic settings of materialized views and continuous queries, which the node maintains
/// automatically. See docs/guides/sql/materialized-views.md.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

/// `[OPTIONS (...)] [INTO topic] SELECT ... [EMIT ...]`
inline constexpr std::string_view kLiveQuerySetting = "live.query";
/// The topics that the query may read, in the format of `inputs_text`.
inline constexpr std::string_view kLiveInputsSetting = "live.inputs";
/// The user whose privileges the query runs with, in the format of `access::caller_text`.
inline constexpr std::string_view kLiveOwnerSetting = "live.owner";
/// The error that has stopped maintenance of the topic. Unset if there is no error.
inline constexpr std::string_view kLiveErrorSetting = "live.error";

/// A header on the first record of a refresh: the offset at which that record must be appended. If
/// two refreshes start from the same state, the log therefore accepts only one.
inline constexpr std::string_view kExpectEndHeader = "dlog-expect-end";
/// The header of a refresh's last record: how far the inputs were read (`live::Progress`).
inline constexpr std::string_view kProgressHeader = "dlog-progress";

/// The suffix of the statement that a node runs to maintain a view.
inline constexpr std::string_view kKeepingEnding = " CONTINUOUSLY";

/// The consumer group whose offsets show the view's lag.
[[nodiscard]] inline std::string lag_group_of(std::string_view view) {
    return "dlog-view-" + std::string(view);
}
/// The table that lists late records, which arrived after their windows closed.
[[nodiscard]] inline std::string late_topic_of(std::string_view view) {
    return std::string(view) + ".late";
}

/// The table that lists the records for which the query has failed.
[[nodiscard]] inline std::string errors_topic_of(std::string_view view) {
    return std::string(view) + ".errors";
}

inline constexpr std::string_view kStateEnding = ".state";
/// The table of a view's groups or ranked rows. Only a view that lists it as an input has one.
[[nodiscard]] inline std::string state_topic_of(std::string_view view) {
    return std::string(view) + std::string(kStateEnding);
}

/// The primary key of a state table.
inline constexpr std::string_view kStateKeyColumn = "state_key";

struct LiveQueryParts {
    std::string_view options;  ///< Without the parentheses. Empty if there are none.
    std::string_view query;
};
/// Splits the value of `live.query` after its OPTIONS clause.
[[nodiscard]] LiveQueryParts split_live_query(std::string_view text);
/// Returns the topic that a continuous query appends to, or an empty string for any other query.
[[nodiscard]] std::string live_target_of(std::string_view text);

struct LiveInput {
    std::string topic;
    /// A hash of the SELECT if the topic is a stored view, otherwise empty. Another user may
    /// replace the SELECT, and the replacement must not run with the privileges of the live query's
    /// owner.
    std::string view_hash = {};

    bool operator==(const LiveInput&) const = default;
};

/// Formats the inputs as `orders,big_orders:3f9a`.
[[nodiscard]] std::string inputs_text(const std::vector<LiveInput>& inputs);
[[nodiscard]] std::vector<LiveInput> parse_inputs(std::string_view text);
[[nodiscard]] bool has_input(const std::vector<LiveInput>& inputs, std::string_view topic);

}  // namespace dlog::schema
