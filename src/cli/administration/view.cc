#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/split.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/views.h"
#include "schema/live.h"

namespace dlog::cli {

namespace {

std::string view_text(const client::ViewDescription& view) {
    std::vector<std::vector<std::string>> rows = {{"name", view.name}, {"kind", view.kind()}};
    if (view.is_live()) {
        rows.push_back({"state", view.state() + (view.error().empty() ? "" : ": " + view.error())});
        rows.push_back({"owner", view.owner()});
        const std::string way = view.field("refresh");
        const std::string because = view.field("because");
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
    if (const auto errors = view.number("errors"); errors > 0) {
        rows.push_back({"errors", std::to_string(*errors) + ", listed in " +
                                      schema::errors_topic_of(view.name)});
    }
    if (const auto misfits = view.number("misfits"); misfits > 0) {
        rows.push_back({"misfits", std::to_string(*misfits) +
                                       " records had values that read as NULL; see the input's "
                                       "column _error"});
    }
    if (!view.options().empty()) rows.push_back({"options", view.options()});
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
    std::vector<std::vector<std::string>> rows = {
        {"name", "kind", "state", "refresh", "lag", "errors"}};
    std::vector<std::string> values;
    for (const client::TopicInfoPtr& topic : *topics) {
        if (topic->is_internal) continue;
        const auto view =
            co_await client::describe_view(session.cluster, topic->name, session.deadline());
        // Skip a topic that was just deleted or whose settings the user may not describe.
        if (!view && view.error().kind == client::ErrorKind::kBroker) continue;
        if (!view) co_return tell(view.error());
        if (view->query().empty()) continue;
        const std::string way = view->field("refresh");
        rows.push_back({view->name, view->kind(), view->state(), way.empty() ? "-" : way,
                        view->lag() ? std::to_string(*view->lag()) : "-",
                        view->number("errors") ? view->field("errors") : "-"});
        values.push_back(client::view_json(*view));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table_text(std::move(rows))));
    co_return kOk;
}

port::Task<int> describe_view(Session& session, std::string name, bool is_json) {
    const auto view = co_await client::describe_view(session.cluster, name, session.deadline());
    if (!view) co_return tell(name, view.error());
    if (view->query().empty()) co_return tell(kFailed, printable(name) + " is a topic, not a view");
    static_cast<void>(write_out(is_json ? client::view_json(*view) + '\n' : view_text(*view)));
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
