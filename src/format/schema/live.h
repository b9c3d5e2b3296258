/// The settings of a topic that the node keeps up to date by a query: a materialized view, or a
/// continuous query. docs/live.md describes both.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

/// `[INTO topic] SELECT ... [EMIT ...]`
inline constexpr std::string_view kLiveQuerySetting = "live.query";
/// The topics that the query may read, as `inputs_text` writes them.
inline constexpr std::string_view kLiveInputsSetting = "live.inputs";
/// The user whose rights the query has, as `access::caller_text` writes it.
inline constexpr std::string_view kLiveOwnerSetting = "live.owner";
/// Why the topic is not kept up to date. It is not set while all is well.
inline constexpr std::string_view kLiveErrorSetting = "live.error";

/// Whether this is one of these settings at its default, as tools write it that copy all settings.
/// It is not stored, so a topic has `live.query` only if it has a query.
constexpr bool is_empty_live_setting(std::string_view name, std::string_view value) {
    return name.starts_with("live.") && value.empty();
}

/// The header of a refresh's first record: the offset that this record must get. So of two
/// refreshes that begin at the same state, the log takes one.
inline constexpr std::string_view kExpectEndHeader = "dlog-expect-end";
/// The header of a refresh's last record: how far the inputs were read (`live::Progress`).
inline constexpr std::string_view kProgressHeader = "dlog-progress";

/// The statement by which a node keeps a view up to date ends with these words.
inline constexpr std::string_view kKeepingEnding = " CONTINUOUSLY";

/// The consumer group whose offsets show the view's lag.
[[nodiscard]] inline std::string lag_group_of(std::string_view view) {
    return "dlog-view-" + std::string(view);
}
/// The table that names the records that came after their windows were closed.
[[nodiscard]] inline std::string late_topic_of(std::string_view view) {
    return std::string(view) + ".late";
}

struct LiveInput {
    std::string topic;
    /// A hash of the SELECT if the topic is a stored view, else empty. Others may replace that
    /// SELECT, and the new one must not run with the rights of the live query's owner.
    std::string view_hash = {};

    bool operator==(const LiveInput&) const = default;
};

/// `orders,big_orders:3f9a`
[[nodiscard]] std::string inputs_text(const std::vector<LiveInput>& inputs);
[[nodiscard]] std::vector<LiveInput> parse_inputs(std::string_view text);
[[nodiscard]] bool has_input(std::string_view text, std::string_view topic);

}  // namespace dlog::schema
