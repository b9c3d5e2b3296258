#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/administration/handlers.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "cli/table.h"
#include "client/admin/descriptions.h"
#include "client/admin/groups.h"
#include "client/admin/offset_reset.h"
#include "client/partition_text.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

// --- list

port::Task<int> print_groups(Session& session, std::vector<std::string> states, bool is_json) {
    const auto groups =
        co_await client::list_groups(session.cluster, std::move(states), session.deadline());
    if (!groups) co_return tell(groups.error());
    std::vector<std::vector<std::string>> rows;
    std::vector<std::string> values;
    for (const client::GroupSummary& group : *groups) {
        rows.push_back({group.id, group.state, group.type, group.protocol_type});
        values.push_back(json_object({{"id", json_string(group.id)},
                                      {"state", json_string(group.state)},
                                      {"type", json_string(group.type)},
                                      {"protocol_type", json_string(group.protocol_type)}}));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table_text(rows)));
    co_return kOk;
}

// --- describe

std::string lag_text(const client::Progress& progress) {
    return progress.committed < 0 ? "-" : std::to_string(progress.lag());
}

std::string group_details_text(const client::GroupDescription& group,
                               const std::vector<client::Progress>& all) {
    const std::string head = group.id + "  state=" + group.state + "  type=" + group.type +
                             (group.assignor.empty() ? "" : "  assignor=" + group.assignor) +
                             "  members=" + std::to_string(group.members.size());
    std::vector<std::vector<std::string>> rows = {
        {"topic", "partition", "committed", "end", "lag", "member", "host"}};
    std::string notes;
    for (const client::Progress& one : all) {
        if (one.holds_children) {
            notes += "  " + client::partition_text(one.place.first, one.place.second) +
                     " is sealed; its children are assigned once the group commits offset " +
                     std::to_string(one.end) + '\n';
        }
        rows.push_back({one.place.first, std::to_string(one.place.second),
                        one.committed < 0 ? "-" : std::to_string(one.committed),
                        std::to_string(one.end), lag_text(one),
                        one.member == nullptr ? "-" : one.member->id,
                        one.member == nullptr ? "-" : one.member->host});
    }
    return printable(head) + '\n' +
           (all.empty() ? "  nothing is committed or assigned\n" : table_text(rows)) + notes;
}

port::Task<int> describe_groups(Session& session, std::vector<std::string> names, bool is_json) {
    int exit_code = kOk;
    std::vector<std::string> values;
    for (const std::string& name : names) {
        const auto group =
            co_await client::describe_group(session.cluster, name, session.deadline());
        if (!group) {
            exit_code = tell(name, group.error());
            continue;
        }
        const auto progress =
            co_await client::progress_of(session.cluster, &*group, session.deadline());
        if (!progress) {
            exit_code = tell(progress.error());
        } else if (is_json) {
            values.push_back(client::group_json(*group, *progress));
        } else {
            static_cast<void>(write_out(group_details_text(*group, *progress)));
        }
    }
    if (is_json) static_cast<void>(write_out(json_array(values) + '\n'));
    co_return exit_code;
}

// --- reset

struct ResetPlan {
    std::string group;
    client::ResetTarget target;
    bool is_dry_run = false;
    bool is_json = false;
};

/// Adds a --topic value such as "orders" or "orders:0,2" to the plan.
std::expected<void, std::string> add_reset_topic(ResetPlan& plan, const std::string& text) {
    const std::size_t colon = text.find(':');
    std::vector<std::int32_t>& partitions = plan.target.topics[text.substr(0, colon)];
    if (colon == std::string::npos) return {};
    for (std::size_t begin = colon + 1; begin <= text.size();) {
        const std::size_t end = std::min(text.find(',', begin), text.size());
        DLOG_TRY_ASSIGN(const std::int64_t number,
                        whole_number("topic", text.substr(begin, end - begin), 0, INT32_MAX));
        partitions.push_back(static_cast<std::int32_t>(number));
        begin = end + 1;
    }
    return {};
}

std::expected<ResetPlan, std::string> plan_reset(const Invocation& invocation) {
    ResetPlan plan{.group = invocation.arguments.front(),
                   .is_dry_run = invocation.is_on("dry-run"),
                   .is_json = invocation.is_on("json")};
    for (const std::string& topic : invocation.all("topic")) DLOG_TRY(add_reset_topic(plan, topic));
    if (invocation.is_given("to") == invocation.is_given("shift")) {
        return unexpected("give either --to beginning|end|end-N|OFFSET|TIME or --shift N");
    }
    if (invocation.is_given("shift")) {
        DLOG_TRY_ASSIGN(plan.target.shift,
                        whole_number("shift", invocation.option("shift"), INT64_MIN, INT64_MAX));
    }
    return plan;
}

void print_resets(const ResetPlan& plan, const std::vector<client::OffsetReset>& resets) {
    std::vector<std::vector<std::string>> rows = {{"topic", "partition", "from", "to"}};
    for (const auto& [place, from, to] : resets) {
        rows.push_back({place.first, std::to_string(place.second),
                        from < 0 ? "-" : std::to_string(from), std::to_string(to)});
    }
    const std::string text = printable(plan.group) +
                             (plan.is_dry_run ? "  would be reset\n" : "  is reset\n") +
                             table_text(rows);
    static_cast<void>(
        write_out(plan.is_json ? json_array(resets, client::offset_reset_json) + '\n' : text));
}

port::Task<int> reset(Session& session, ResetPlan plan, std::string to) {
    if (!plan.target.shift) {
        const auto point = client::parse_start_point(to, session.ports.clock.wall_now());
        if (!point) co_return tell(kUsage, point.error());
        plan.target.to = *point;
    }
    const auto resets = co_await client::plan_offset_reset(session.cluster, plan.group, plan.target,
                                                           session.deadline());
    if (!resets) co_return tell(resets.error());
    if (resets->empty()) {
        co_return tell(kFailed, "group " + printable(plan.group) +
                                    " has no committed offsets to reset; set initial offsets with "
                                    "--topic TOPIC --to WHERE");
    }
    if (!plan.is_dry_run) {
        const auto committed = co_await client::commit_offset_reset(session.cluster, plan.group,
                                                                    *resets, session.deadline());
        if (!committed) co_return tell(committed.error());
    }
    print_resets(plan, *resets);
    co_return kOk;
}

// --- delete

port::Task<int> delete_groups(Session& session, std::vector<std::string> names, bool is_json) {
    std::vector<Outcome> outcomes;
    for (const std::string& name : names) {
        outcomes.push_back(
            {name, co_await client::delete_group(session.cluster, name, session.deadline())});
    }
    co_return report(outcomes, "deleted", is_json);
}

}  // namespace

int group_list(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return print_groups(session, invocation.all("state"), invocation.is_on("json"));
    });
}

int group_describe(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return describe_groups(session, invocation.arguments, invocation.is_on("json"));
    });
}

int group_reset(const Invocation& invocation) {
    auto plan = plan_reset(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation, [&](Session& session) {
        return reset(session, *std::move(plan), invocation.option("to"));
    });
}

int group_delete(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return delete_groups(session, invocation.arguments, invocation.is_on("json"));
    });
}

}  // namespace dlog::cli
