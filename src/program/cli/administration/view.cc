#include "cli/administration/view.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/caller_text.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/admin/overview.h"
#include "metadata/config_definition.h"
#include "schema/live.h"

namespace dlog::cli {

namespace {

using Texts = std::map<std::string, std::string, std::less<>>;

std::string text_in(const Texts& texts, std::string_view name) {
    const auto found = texts.find(name);
    return found == texts.end() ? "" : found->second;
}

struct View {
    std::string name;
    Texts settings = {};
    /// The status fields that the node stores in the offset metadata of the view's consumer group.
    Texts note = {};
    /// The number of unread offsets per input topic. Empty if the group's offsets are unavailable.
    std::map<std::string, std::int64_t> lags = {};
    /// True if the view has inputs but its group has not committed any offsets yet.
    bool is_filling = false;

    [[nodiscard]] bool is_live() const {
        return !text_in(settings, schema::kLiveQuerySetting).empty();
    }
    [[nodiscard]] std::string query() const {
        return text_in(settings, is_live() ? schema::kLiveQuerySetting : "view");
    }
    [[nodiscard]] std::string error() const { return text_in(settings, schema::kLiveErrorSetting); }
    [[nodiscard]] std::string kind() const {
        if (!is_live()) return "view";
        return text_in(settings, "model") == "table" ? "materialized view" : "continuous query";
    }
    [[nodiscard]] std::string state() const {
        if (!is_live()) return "stored";
        if (!error().empty()) return "broken";
        return note.contains("waiting") ? "waiting" : is_filling ? "filling" : "live";
    }
    [[nodiscard]] std::string owner() const {
        const auto caller = access::parse_caller(text_in(settings, schema::kLiveOwnerSetting));
        return caller ? caller->principal.text() : "";
    }
    [[nodiscard]] std::optional<std::int64_t> lag() const {
        std::optional<std::int64_t> sum;
        for (const auto& [topic, lag] : lags) sum = sum.value_or(0) + lag;
        return sum;
    }
    [[nodiscard]] std::optional<std::int64_t> number(std::string_view name_in_note) const {
        return metadata::parse_integer(text_in(note, name_in_note));
    }
};

/// Leaves the lag unknown if the user may not describe the group or the inputs.
port::Task<void> add_lag(Session* session, View* view) {
    const auto offsets = co_await client::committed_offsets(
        session->cluster, schema::lag_group_of(view->name), session->deadline());
    const bool has_inputs = !text_in(view->settings, schema::kLiveInputsSetting).empty();
    view->is_filling = has_inputs && offsets && offsets->empty();
    if (!offsets || offsets->empty()) co_return;
    for (const std::string_view item : split_at(offsets->front().metadata, ';')) {
        const std::vector<std::string_view> parts = split_at(item, '=');
        if (parts.size() == 2) view->note.emplace(parts[0], parts[1]);
    }
    std::vector<client::TopicInfoPtr> topics;
    for (const client::CommittedOffset& one : *offsets) {
        if (!topics.empty() && topics.back()->name == one.topic) continue;
        auto topic = co_await session->cluster.topic(one.topic, false, session->deadline());
        if (topic) topics.push_back(*std::move(topic));
    }
    const auto ends = co_await client::list_cluster_offsets(
        session->cluster, topics, client::kLatestOffset, session->deadline(),
        client::Isolation::kReadCommitted);
    for (const client::CommittedOffset& one : *offsets) {
        const auto end = ends.find({one.topic, one.partition});
        if (end == ends.end()) continue;
        view->lags[one.topic] += std::max<std::int64_t>(end->second.value - one.offset.value, 0);
    }
}

/// Reads a view's settings and lag. The result's query is empty if the topic is not a view.
port::Task<client::Result<View>> find_view(Session* session, std::string name) {
    DLOG_CO_TRY_ASSIGN(
        const std::vector<client::Setting> settings,
        co_await client::describe_settings(session->cluster, {.name = name}, session->deadline()));
    View view{.name = std::move(name)};
    for (const client::Setting& setting : settings)
        view.settings[setting.name] = setting.value.value_or("");
    if (view.is_live()) co_await add_lag(session, &view);
    co_return view;
}

std::string optional_number_text(std::optional<std::int64_t> number, const char* unknown) {
    return number ? std::to_string(*number) : unknown;
}

std::string view_json(const View& view) {
    const auto text = [](const std::string& value) {
        return value.empty() ? "null" : json_string(value);
    };
    const auto input_json = [&](const schema::LiveInput& input) {
        const auto lag = view.lags.find(input.topic);
        return json_object(
            {{"topic", json_string(input.topic)},
             {"lag", lag == view.lags.end() ? "null" : std::to_string(lag->second)}});
    };
    const auto inputs = schema::parse_inputs(text_in(view.settings, schema::kLiveInputsSetting));
    return json_object({{"name", json_string(view.name)},
                        {"kind", json_string(view.kind())},
                        {"state", json_string(view.state())},
                        {"error", text(view.error())},
                        {"owner", text(view.owner())},
                        {"refresh", text(text_in(view.note, "refresh"))},
                        {"because", text(text_in(view.note, "because"))},
                        {"lag", optional_number_text(view.lag(), "null")},
                        {"inputs", json_array(inputs, input_json)},
                        {"closed_ms", optional_number_text(view.number("closed_ms"), "null")},
                        {"late", optional_number_text(view.number("late"), "null")},
                        {"missed", optional_number_text(view.number("missed"), "null")},
                        {"query", json_string(view.query())}});
}

std::string view_text(const View& view) {
    std::vector<std::vector<std::string>> rows = {{"name", view.name}, {"kind", view.kind()}};
    if (view.is_live()) {
        rows.push_back({"state", view.state() + (view.error().empty() ? "" : ": " + view.error())});
        rows.push_back({"owner", view.owner()});
        const std::string way = text_in(view.note, "refresh");
        const std::string because = text_in(view.note, "because");
        rows.push_back({"refresh", way.empty()       ? "unknown"
                                   : because.empty() ? way
                                                     : way + ", because " + because});
        const auto of_input = [](const auto& entry) {
            return std::to_string(entry.second) + " of " + entry.first;
        };
        rows.push_back({"lag", view.lags.empty()
                                   ? "unknown: the offsets of group " +
                                         schema::lag_group_of(view.name) + " are unavailable"
                                   : joined(view.lags, ", ", of_input)});
    }
    if (const auto closed = view.number("closed_ms")) {
        rows.push_back({"closed", "windows that end by " + utc_text(Timestamp{*closed})});
    }
    if (const auto late = view.number("late")) {
        rows.push_back(
            {"late", std::to_string(*late) + ", listed in " + schema::late_topic_of(view.name)});
    }
    if (const auto missed = view.number("missed"); missed > 0) {
        rows.push_back(
            {"missed", std::to_string(*missed) + " offsets were deleted before they were read"});
    }
    const std::string query = view.query();
    for (const std::string_view line : split_at(query, '\n')) {
        rows.push_back({line.data() == query.data() ? "query" : "", std::string(line)});
    }
    return table_text(std::move(rows));
}

port::Task<int> list_views(Session& session, bool is_json) {
    auto topics = co_await session.cluster.all_topics(session.deadline());
    if (!topics) co_return tell(topics.error());
    std::ranges::sort(*topics, {}, [](const client::TopicInfoPtr& topic) { return topic->name; });
    std::vector<std::vector<std::string>> rows = {{"name", "kind", "state", "refresh", "lag"}};
    std::vector<std::string> values;
    for (const client::TopicInfoPtr& topic : *topics) {
        if (topic->is_internal) continue;
        const auto view = co_await find_view(&session, topic->name);
        // Skip a topic that was just deleted or whose settings the user may not describe.
        if (!view && view.error().kind == client::ErrorKind::kBroker) continue;
        if (!view) co_return tell(view.error());
        if (view->query().empty()) continue;
        const std::string way = text_in(view->note, "refresh");
        rows.push_back({view->name, view->kind(), view->state(), way.empty() ? "-" : way,
                        optional_number_text(view->lag(), "-")});
        values.push_back(view_json(*view));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table_text(std::move(rows))));
    co_return kOk;
}

port::Task<int> describe_view(Session& session, std::string name, bool is_json) {
    const auto view = co_await find_view(&session, name);
    if (!view) co_return tell(name, view.error());
    if (view->query().empty()) co_return tell(kFailed, printable(name) + " is a topic, not a view");
    static_cast<void>(write_out(is_json ? view_json(*view) + '\n' : view_text(*view)));
    co_return kOk;
}

}  // namespace

int view_list(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return list_views(session, invocation.is_on("json"));
    });
}

int view_describe(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return describe_view(session, invocation.arguments.at(0), invocation.is_on("json"));
    });
}

}  // namespace dlog::cli
