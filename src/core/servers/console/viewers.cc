#include "console/viewers.h"

#include <algorithm>
#include <string_view>

#include "base/decimal.h"
#include "base/json.h"
#include "console/files.h"
#include "console/monitor/health_checks.h"
#include "console/monitor/report_json.h"
#include "kafka/authorization.h"
#include "metadata/backupplan/plan.h"

namespace dlog::console {

namespace {

using access::Operation;
using access::ResourceType;

/// A list of 10,000 rows is regenerated every 30 s, or after 5 s if topics or ACLs have changed.
constexpr Duration kPaceOfRow = milliseconds(3);
constexpr Duration kPaceOfChangedRow = microseconds(500);

/// Keeps the existing buffer if the JSON is unchanged.
void renew(Buffer& member, std::string_view name, const std::string& json) {
    const std::string text = ',' + json_string(name) + ':' + json;
    if (as_text(member.view()) != text) member = Buffer::copy_of(as_bytes(text));
}

/// Needs the same privilege as `dlog backup status`.
std::string backups_json(const node::Core& core, const access::Caller& caller) {
    const metadata::State& state = core.view->state();
    if (!state.rules().may(core.config.access, caller, Operation::kDescribeConfigs,
                           ResourceType::kCluster, access::kClusterName))
        return "null";
    return backupplan::status_of(*core.config.backups, state, core.shard.wall_now()).json;
}

}  // namespace

monitor::VisibleScope scope_of(const node::Core& core, const access::Caller& caller) {
    const access::Policy* const policy = &core.config.access;
    if (core.view->state().rules().without_rules(*policy, caller) != access::Reason::kNoRule)
        return {};
    const auto test_of = [&](ResourceType type) {
        return [view = core.view, policy, caller, type](std::string_view name) {
            return view->state().rules().may(*policy, caller, Operation::kDescribe, type, name);
        };
    };
    // An ACL on a current topic does not apply to an earlier topic with the same name.
    const auto sees_topic = [view = core.view, may_describe = test_of(ResourceType::kTopic)](
                                const monitor::Topic& topic) {
        if (!may_describe(topic.name)) return false;
        const metadata::TopicPtr present = view->state().topic(topic.name);
        return present == nullptr || present->id == topic.id;
    };
    return {sees_topic, test_of(ResourceType::kGroup),
            test_of(ResourceType::kCluster)(access::kClusterName)};
}

const ClusterText& Viewer::text_of(const monitor::Snapshots& looks) {
    if (looks.now == look_) return text_;
    if (view_version_ != core_.view->version()) {
        view_version_ = core_.view->version();
        scope_ = scope_of(core_, caller_);
        is_outdated_ = true;
    }
    const Instant now = looks.now->at;
    const auto is_due = [&](const List& list) {
        const Duration pace = is_outdated_ ? kPaceOfChangedRow : kPaceOfRow;
        return look_ == nullptr ||
               now >= list.written + pace * static_cast<std::int64_t>(list.rows);
    };
    const bool lists_topics = is_due(topics_);
    const monitor::Report report = monitor::compare(
        looks, scope_, lists_topics ? monitor::TopicRows::kAll : monitor::TopicRows::kNone);
    if (is_due(groups_)) {
        renew(text_.groups, "groups", monitor::groups_json(report));
        // Group names can be long, so the size in bytes, not only the row count, determines how
        // often the list is regenerated.
        groups_ = {.written = now,
                   .rows = std::max(report.groups.size(), text_.groups.size() / 200)};
    }
    if (lists_topics) {
        renew(text_.topics, "topics", monitor::topics_json(report));
        topics_ = {.written = now, .rows = report.topics.size()};
        is_outdated_ = false;
    }
    text_.head = json_object(
        {{"time_ms", std::to_string(report.wall.ms)},
         {"node", std::to_string(core_.config.node_id.value)},
         {"page", json_string(page_hash())},
         {"records_in_per_second", decimal(report.records_in, 1)},
         {"records_out_per_second", decimal(report.records_out, 1)},
         {"nodes", monitor::nodes_json(report)},
         {"requests", monitor::requests_json(report)},
         {"problems", monitor::problems_json(monitor::find_problems(*looks.now, report, scope_))}});
    text_.head.pop_back();
    if (core_.config.backups != nullptr)
        text_.head += ",\"backups\":" + backups_json(core_, caller_);
    look_ = looks.now;
    return text_;
}

std::shared_ptr<Viewer> Viewers::find(const access::Caller& caller) {
    std::erase_if(all_, [](const std::weak_ptr<Viewer>& viewer) { return viewer.expired(); });
    for (const std::weak_ptr<Viewer>& known : all_) {
        std::shared_ptr<Viewer> viewer = known.lock();
        if (viewer->caller() == caller) return viewer;
    }
    const auto viewer = std::make_shared<Viewer>(core_, caller);
    all_.push_back(viewer);
    return viewer;
}

}  // namespace dlog::console
