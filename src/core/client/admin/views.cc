#include "client/admin/views.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "access/caller_text.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/admin/overview.h"
#include "schema/live.h"

namespace dlog::client {

namespace {

/// Leaves the lag unknown if the user may not describe the group or the inputs.
port::Task<void> add_view_lag(Cluster& cluster, ViewDescription* view, Instant deadline) {
    const auto offsets =
        co_await committed_offsets(cluster, schema::lag_group_of(view->name), deadline);
    const bool has_inputs = !view->setting(schema::kLiveInputsSetting).empty();
    view->is_filling = has_inputs && offsets && offsets->empty();
    if (!offsets || offsets->empty()) co_return;
    for (const std::string_view item : split_at(offsets->front().metadata, ';')) {
        const std::vector<std::string_view> parts = split_at(item, '=');
        if (parts.size() == 2) view->note.emplace(parts[0], parts[1]);
    }
    std::vector<TopicInfoPtr> topics;
    for (const CommittedOffset& one : *offsets) {
        if (!topics.empty() && topics.back()->name == one.topic) continue;
        auto topic = co_await cluster.topic(one.topic, false, deadline);
        if (topic) topics.push_back(*std::move(topic));
    }
    const auto ends = co_await list_cluster_offsets(cluster, topics, kLatestOffset, deadline,
                                                    Isolation::kReadCommitted);
    for (const CommittedOffset& one : *offsets) {
        const auto end = ends.find({one.topic, one.partition});
        if (end == ends.end()) continue;
        view->lags[one.topic] += std::max<std::int64_t>(end->second.value - one.offset.value, 0);
    }
}

}  // namespace

std::string ViewDescription::setting(std::string_view key) const {
    const auto found = settings.find(key);
    return found == settings.end() ? "" : found->second;
}

std::string ViewDescription::field(std::string_view key) const {
    const auto found = note.find(key);
    return found == note.end() ? "" : found->second;
}

std::optional<std::int64_t> ViewDescription::number(std::string_view key) const {
    return parse_as<std::int64_t>(field(key));
}

bool ViewDescription::is_live() const {
    return !setting(schema::kLiveQuerySetting).empty();
}

std::string ViewDescription::query() const {
    if (!is_live()) return setting("view");
    return std::string(schema::split_live_query(setting(schema::kLiveQuerySetting)).query);
}

std::string ViewDescription::options() const {
    return std::string(schema::split_live_query(setting(schema::kLiveQuerySetting)).options);
}

std::string ViewDescription::error() const {
    return setting(schema::kLiveErrorSetting);
}

std::string ViewDescription::kind() const {
    if (!is_live()) return "view";
    return setting("model") == "table" ? "materialized view" : "continuous query";
}

std::string ViewDescription::state() const {
    if (!is_live()) return "stored";
    if (!error().empty()) return "broken";
    return note.contains("waiting") ? "waiting" : is_filling ? "filling" : "live";
}

std::string ViewDescription::owner() const {
    const auto caller = access::parse_caller(setting(schema::kLiveOwnerSetting));
    return caller ? caller->principal.text() : "";
}

std::optional<std::int64_t> ViewDescription::lag() const {
    std::optional<std::int64_t> sum;
    for (const auto& [topic, lag] : lags) sum = sum.value_or(0) + lag;
    return sum;
}

port::Task<Result<ViewDescription>> describe_view(Cluster& cluster, std::string name,
                                                  Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const std::vector<Setting> settings,
                       co_await describe_settings(cluster, {.name = name}, deadline));
    ViewDescription view{.name = std::move(name)};
    for (const Setting& setting : settings)
        view.settings[setting.name] = setting.value.value_or("");
    if (view.is_live()) co_await add_view_lag(cluster, &view, deadline);
    co_return view;
}

std::string view_json(const ViewDescription& view) {
    const auto text = [](const std::string& value) {
        return value.empty() ? "null" : json_string(value);
    };
    const auto number = [](std::optional<std::int64_t> value) {
        return value ? std::to_string(*value) : "null";
    };
    const auto input_json = [&](const schema::LiveInput& input) {
        const auto lag = view.lags.find(input.topic);
        return json_object(
            {{"topic", json_string(input.topic)},
             {"lag", lag == view.lags.end() ? "null" : std::to_string(lag->second)}});
    };
    const auto inputs = schema::parse_inputs(view.setting(schema::kLiveInputsSetting));
    return json_object({{"name", json_string(view.name)},
                        {"kind", json_string(view.kind())},
                        {"state", json_string(view.state())},
                        {"error", text(view.error())},
                        {"owner", text(view.owner())},
                        {"refresh", text(view.field("refresh"))},
                        {"because", text(view.field("because"))},
                        {"lag", number(view.lag())},
                        {"inputs", json_array(inputs, input_json)},
                        {"closed_ms", number(view.number("closed_ms"))},
                        {"errors", number(view.number("errors"))},
                        {"options", text(view.options())},
                        {"late", number(view.number("late"))},
                        {"misfits", number(view.number("misfits"))},
                        {"missed", number(view.number("missed"))},
                        {"query", json_string(view.query())}});
}

}  // namespace dlog::client
