#include <unistd.h>
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/administration/handlers.h"
#include "cli/administration/replication.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/settings.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "client/admin/descriptions.h"
#include "client/admin/dropped_topics.h"
#include "client/admin/topic_check.h"
#include "metadata/config_definition.h"
#include "protocol/messages/describe_configs.h"

namespace dlog::cli {

namespace {

using protocol::ErrorCode;

struct CreatePlan {
    std::vector<client::NewTopic> topics;
    bool may_exist = false;
    bool is_dry_run = false;
    bool is_json = false;
};

std::expected<std::int32_t, std::string> partition_count(const Invocation& invocation) {
    // Enough to spread a topic over many nodes, and cheap while it is small (decisions/0077).
    constexpr std::int32_t kAutoPartitions = 64;
    if (invocation.option("partitions") == "auto") return kAutoPartitions;
    DLOG_TRY_ASSIGN(const std::int64_t count,
                    whole_number("partitions", invocation.option("partitions"), 1, 10'000));
    return static_cast<std::int32_t>(count);
}

std::expected<CreatePlan, std::string> plan_create(const Invocation& invocation) {
    CreatePlan plan{.may_exist = invocation.is_on("if-not-exists"),
                    .is_dry_run = invocation.is_on("dry-run"),
                    .is_json = invocation.is_on("json")};
    client::NewTopic model;
    if (invocation.is_given("partitions")) {
        DLOG_TRY_ASSIGN(model.partition_count, partition_count(invocation));
    }
    if (invocation.is_given("replication-factor")) {
        DLOG_TRY_ASSIGN(
            const std::int64_t factor,
            whole_number("replication-factor", invocation.option("replication-factor"), 1, 16));
        model.replication_factor = static_cast<std::int16_t>(factor);
    }
    for (const std::string& text : invocation.all("config")) {
        DLOG_TRY_ASSIGN(auto setting, parse_setting("--config ", text));
        model.configs.push_back(std::move(setting));
    }
    if (invocation.is_given("rule")) model.configs.emplace_back("rule", invocation.option("rule"));
    for (const std::string& name : invocation.arguments) {
        plan.topics.push_back(model);
        plan.topics.back().name = name;
    }
    return plan;
}

/// Returns the outcomes to print. The error `ignored` counts as success and is omitted.
std::vector<Outcome> reported_outcomes(const std::vector<client::TopicOutcome>& outcomes,
                                       ErrorCode ignored) {
    std::vector<Outcome> told;
    for (const client::TopicOutcome& outcome : outcomes) {
        const bool is_ignored = !outcome.result && ignored != ErrorCode::kNone &&
                                outcome.result.error().code == ignored;
        if (!is_ignored) told.push_back({outcome.name, outcome.result});
    }
    return told;
}

port::Task<int> create_topics(Session& session, CreatePlan plan) {
    const ErrorCode ignored = plan.may_exist ? ErrorCode::kTopicAlreadyExists : ErrorCode::kNone;
    if (plan.is_dry_run) {
        std::vector<client::TopicOutcome> checked;
        for (const client::NewTopic& topic : plan.topics) {
            checked.push_back({topic.name, co_await client::check_new_topic(session.cluster, topic,
                                                                            session.deadline())});
        }
        co_return report(reported_outcomes(checked, ignored), "would create", plan.is_json);
    }
    const auto outcomes =
        co_await client::create_topics(session.cluster, std::move(plan.topics), session.deadline());
    if (!outcomes) co_return tell(outcomes.error());
    co_return report(reported_outcomes(*outcomes, ignored), "created", plan.is_json);
}

/// Returns the setting `kind` of each topic. It is empty if the broker is not DLog's.
port::Task<client::Result<std::map<std::string, std::string>>> describe_kinds(
    Session& session, std::vector<std::string> names) {
    protocol::DescribeConfigsRequest request;
    for (std::string& name : names) {
        auto& resource = request.resources.emplace_back();
        resource.resource_type = std::to_underlying(client::ConfigTarget::Kind::kTopic);
        resource.resource_name = std::move(name);
        // With the strategy, the request needs only the privilege to describe the topic.
        resource.configuration_keys = {"kind", "compaction.strategy"};
    }
    std::map<std::string, std::string> kinds;
    if (request.resources.empty()) co_return kinds;
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await session.cluster.call_any(std::move(request), session.deadline()));
    for (const auto& result : answer->results)
        for (const auto& config : result.configs)
            if (config.name == "kind") kinds[result.resource_name] = config.value.value_or("");
    co_return kinds;
}

port::Task<int> print_topic_kinds(Session& session, std::vector<std::string> names, bool is_json) {
    auto kinds = co_await describe_kinds(session, names);
    if (!kinds) co_return tell(kinds.error());
    std::vector<std::vector<std::string>> rows{{"topic", "kind"}};
    std::vector<std::string> values;
    for (const std::string& name : names) {
        rows.push_back({printable(name), printable((*kinds)[name])});
        values.push_back(
            json_object({{"name", json_string(name)}, {"kind", json_string((*kinds)[name])}}));
    }
    const std::string table = names.empty() ? "" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : table));
    co_return kOk;
}

port::Task<int> list_topics(Session& session, bool shows_internal, bool shows_kinds, bool is_json) {
    const auto topics = co_await session.cluster.all_topics(session.deadline());
    if (!topics) co_return tell(topics.error());
    std::vector<std::string> names;
    for (const client::TopicInfoPtr& topic : *topics) {
        if (shows_internal || !topic->is_internal) names.push_back(topic->name);
    }
    std::sort(names.begin(), names.end());
    if (shows_kinds) co_return co_await print_topic_kinds(session, std::move(names), is_json);
    std::string lines;
    std::vector<std::string> values;
    for (const std::string& name : names) {
        lines += printable(name) + '\n';
        values.push_back(json_string(name));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : lines));
    co_return kOk;
}

port::Task<int> print_dropped_topics(Session& session, bool is_json) {
    const auto topics = co_await client::list_dropped_topics(session.cluster, session.deadline());
    if (!topics) co_return tell(topics.error());
    std::vector<std::vector<std::string>> rows{{"topic", "dropped", "reserved name"}};
    for (const client::DroppedTopic& topic : *topics) {
        rows.push_back({printable(topic.last_name), utc_text(topic.dropped_at),
                        printable(topic.reserved_name)});
    }
    const std::string table = topics->empty() ? "" : table_text(std::move(rows));
    static_cast<void>(write_out(is_json ? client::dropped_topics_json(*topics) + '\n' : table));
    co_return kOk;
}

port::Task<int> delete_topics(Session& session, const Invocation* invocation) {
    const bool is_json = invocation->is_on("json");
    const ErrorCode ignored =
        invocation->is_on("if-exists") ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kNone;
    if (invocation->is_on("dry-run")) {
        std::vector<client::TopicOutcome> checked;
        for (const std::string& name : invocation->arguments) {
            checked.push_back({name, co_await client::check_topic_deletion(session.cluster, name,
                                                                           session.deadline())});
        }
        co_return report(reported_outcomes(checked, ignored), "would delete", is_json);
    }
    const auto outcomes =
        co_await client::delete_topics(session.cluster, invocation->arguments, session.deadline());
    if (!outcomes) co_return tell(outcomes.error());
    co_return report(reported_outcomes(*outcomes, ignored), "deleted", is_json);
}

struct AlterPlan {
    std::vector<std::string> topics;
    std::vector<client::SettingChange> changes;
    std::optional<std::int32_t> partition_count;
    std::optional<std::size_t> replica_count;
    bool is_dry_run = false;
    bool is_json = false;
};

std::expected<AlterPlan, std::string> plan_alter(const Invocation& invocation) {
    AlterPlan plan{.topics = invocation.arguments,
                   .is_dry_run = invocation.is_on("dry-run"),
                   .is_json = invocation.is_on("json")};
    if (invocation.is_given("partitions")) {
        DLOG_TRY_ASSIGN(plan.partition_count, partition_count(invocation));
    }
    for (const std::string& text : invocation.all("config")) {
        DLOG_TRY_ASSIGN(auto setting, parse_setting("--config ", text));
        plan.changes.push_back({std::move(setting.first), std::move(setting.second)});
    }
    for (const std::string& name : invocation.all("delete-config")) {
        plan.changes.push_back({name, std::nullopt});
    }
    if (invocation.is_given("rule")) {
        const std::string rule(invocation.option("rule"));
        plan.changes.push_back({"rule", rule.empty() ? std::nullopt : std::optional(rule)});
    }
    if (invocation.is_given("replicas")) {
        DLOG_TRY_ASSIGN(const std::int64_t count,
                        whole_number("replicas", invocation.option("replicas"), 1, 16));
        plan.replica_count = static_cast<std::size_t>(count);
    }
    if (plan.topics.empty() != invocation.is_on("all"))
        return unexpected("give either TOPIC or --all");
    if (plan.is_dry_run && (plan.partition_count || plan.replica_count)) {
        return unexpected("--dry-run checks settings only: leave out --partitions and --replicas");
    }
    const bool has_other_changes = !plan.changes.empty() || plan.partition_count;
    if (plan.topics.empty() && has_other_changes)
        return unexpected("--all works only with --replicas");
    if (!has_other_changes && !plan.replica_count) {
        return unexpected(
            "nothing to alter: give --config, --delete-config, --rule, --partitions or --replicas");
    }
    return plan;
}

port::Task<client::Result<void>> alter_one(Session& session, const AlterPlan* plan,
                                           std::string name) {
    const Instant deadline = session.deadline();
    if (!plan->changes.empty()) {
        DLOG_CO_TRY(co_await client::alter_settings(session.cluster,
                                                    {client::ConfigTarget::Kind::kTopic, name},
                                                    plan->changes, plan->is_dry_run, deadline));
    }
    if (plan->partition_count) {
        DLOG_CO_TRY(co_await client::create_partitions(session.cluster, name,
                                                       *plan->partition_count, deadline));
    }
    co_return client::Result<void>();
}

port::Task<int> alter_topics(Session& session, AlterPlan plan) {
    std::vector<Outcome> outcomes;
    TopicResults raised;
    // Add replicas first, because settings such as write.quorum may need them.
    if (plan.replica_count) {
        auto results = co_await raise_replication(session, plan.topics, *plan.replica_count);
        if (!results) co_return tell(results.error());
        raised = *std::move(results);
    }
    if (plan.topics.empty()) {
        for (const auto& [name, result] : raised) outcomes.push_back({name, result});
    }
    for (const std::string& name : plan.topics) {
        client::Result<void> result = raised[name];
        if (result) result = co_await alter_one(session, &plan, name);
        outcomes.push_back({name, std::move(result)});
    }
    co_return report(outcomes, plan.is_dry_run ? "would alter" : "altered", plan.is_json);
}

/// Starts a split or merge, and returns the children once they accept records.
port::Task<client::Result<std::vector<std::int32_t>>> replace_partitions(
    Session& session, std::string name, std::vector<std::int32_t> parents) {
    constexpr Duration kSealPoll = milliseconds(20);
    const auto fail = [&name](client::ErrorKind kind, const std::string& problem) {
        return unexpected(
            client::Error{.kind = kind, .detail = "topic " + printable(name) + problem});
    };
    const Instant deadline = session.deadline();
    DLOG_CO_TRY_ASSIGN(const auto before, co_await session.cluster.shape_of(name, deadline));
    // A broker that does not know `parents` would add ordinary partitions.
    if (before->ranges == nullptr)
        co_return fail(client::ErrorKind::kRefused, " was not created with -c partitioning=range");
    std::vector<std::int32_t> children{before->ranges->size()};
    if (parents.size() == 1) children.push_back(children.front() + 1);
    DLOG_CO_TRY(co_await client::create_partitions(session.cluster, name, children.back() + 1,
                                                   deadline, std::move(parents)));
    do {
        session.cluster.forget_topic(name);
        DLOG_CO_TRY_ASSIGN(const auto topic, co_await session.cluster.shape_of(name, deadline));
        if (std::ssize(topic->opened_partitions()) > children.back()) co_return children;
    } while (co_await session.cluster.wait(kSealPoll, deadline));
    co_return fail(client::ErrorKind::kTimedOut,
                   " is still being changed, which the cluster completes by itself; it waits for "
                   "open transactions (`dlog txn list`) and for leaders (`dlog topic describe`)");
}

port::Task<int> split_or_merge(Session& session, const Invocation* invocation) {
    const std::string& name = invocation->arguments.front();
    std::vector<std::int32_t> parents;
    for (std::size_t i = 1; i < invocation->arguments.size(); ++i) {
        const auto number = metadata::parse_integer(invocation->arguments[i]).value_or(-1);
        if (number < 0 || number > INT32_MAX) {
            co_return tell(
                kUsage, '"' + printable(invocation->arguments[i]) + "\" is not a partition number");
        }
        parents.push_back(static_cast<std::int32_t>(number));
    }
    const auto children = co_await replace_partitions(session, name, parents);
    if (!children) co_return tell(children.error());
    const std::string text =
        invocation->is_on("json")
            ? json_object({{"topic", json_string(name)},
                           {"sealed", '[' + partitions_text(parents, ",") + ']'},
                           {"opened", '[' + partitions_text(*children, ",") + ']'}})
            : (parents.size() == 1 ? "split partition " : "merged partitions ") +
                  partitions_text(parents, " and ") + " of " + printable(name) + " into " +
                  partitions_text(*children, " and ");
    static_cast<void>(write_out(text + '\n'));
    co_return kOk;
}

std::string column(std::string text, std::size_t width) {
    if (text.size() < width) text.append(width - text.size(), ' ');
    return text;
}

std::string partition_table(const client::TopicInfo& topic,
                            const std::vector<client::ListedOffset>& first,
                            const std::vector<client::ListedOffset>& last) {
    std::string out =
        "  partition  leader  replicas    in sync     first offset          next offset           "
        "records\n";
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
        const std::int64_t begin = first[i].offset.value;
        const std::int64_t end = last[i].offset.value;
        const std::int32_t leader = topic.partitions[i].leader.value;
        const auto known = [&](std::int64_t value) {
            return end < 0 ? "-" : std::to_string(value);
        };
        out += "  " + column(std::to_string(i), 11) +
               column(leader < 0 ? "none" : std::to_string(leader), 8) +
               column(joined(topic.partitions[i].replicas, ","), 12) +
               column(joined(topic.partitions[i].in_sync, ","), 12) + column(known(begin), 22) +
               column(known(end), 22) + known(end - begin) + '\n';
    }
    return out;
}

std::string hash_range_table(const HashRanges& ranges) {
    std::vector<std::vector<std::string>> rows{{"partition", "hashes", "parents", "state"}};
    for (std::int32_t i = 0; i < ranges.size(); ++i) {
        const std::string parents = partitions_text(ranges.parents_of(i), ",");
        rows.push_back({std::to_string(i), ranges.at(i).bounds_text(),
                        parents.empty() ? "-" : parents, std::string(ranges.state_name(i))});
    }
    return table_text(std::move(rows));
}

std::string setting_lines(const std::vector<client::Setting>& settings) {
    std::string out;
    for (const client::Setting& setting : settings) {
        // The layout has a table of its own.
        if (setting.origin == client::ConfigOrigin::kDefault || setting.name == kHashRangesSetting)
            continue;
        const bool is_topics = setting.origin == client::ConfigOrigin::kTopic;
        out += "  " + setting.name + " = " + printable(setting.value.value_or("")) +
               (is_topics ? "\n" : "  (set for the whole node)\n");
    }
    return out.empty() ? "  settings: all at their defaults\n" : out;
}

std::string column_files_line(const client::ColumnFiles& files) {
    if (files.count == 0) return {};
    return "  column files: " + std::to_string(files.count) + " with " +
           std::to_string(files.bytes) + " bytes, for " + std::to_string(files.covered_offsets) +
           " of " + std::to_string(files.all_offsets) + " offsets\n";
}

std::string tier_lines(const client::TopicDescription& described) {
    if (described.tiers.empty()) return {};
    const client::TierStatus total = client::tier_totals(described.tiers);
    const auto size = [](std::int64_t bytes) {
        return size_text(static_cast<std::uint64_t>(bytes));
    };
    const std::string remote = total.uploaded_end < 0
                                   ? "remote size not known yet"
                                   : size(total.remote_bytes) + " remote in " +
                                         plural(total.remote_segments, "segment") + ", " +
                                         size(total.lag_bytes) + " not uploaded";
    return "  tiered storage: " + size(total.local_bytes) + " local, " + remote + '\n' +
           (total.error.empty() ? "" : "  tiered storage error: " + printable(total.error) + '\n');
}

std::string description_text(const client::TopicDescription& described) {
    const client::TopicInfo& topic = *described.topic;
    return printable(topic.name) + "  id=" + client::topic_id_text(topic.id) +
           "  partitions=" + std::to_string(topic.partitions.size()) + '\n' +
           partition_table(topic, described.first, described.last) +
           (topic.ranges ? hash_range_table(*topic.ranges) : "") +
           (described.columns ? column_files_line(*described.columns) : "") +
           tier_lines(described) +
           (described.settings ? setting_lines(*described.settings)
                               : "  settings: hidden without the describe-configs privilege\n");
}

port::Task<int> describe_topics(Session& session, std::vector<std::string> names, bool is_json) {
    int exit_code = kOk;
    std::string text;
    std::vector<std::string> values;
    for (const std::string& name : names) {
        const auto described =
            co_await client::describe_topic(session.cluster, name, session.deadline());
        if (!described) {
            exit_code = tell(name, described.error());
            continue;
        }
        text += description_text(*described);
        values.push_back(client::topic_json(*described));
    }
    static_cast<void>(write_out(is_json ? json_array(values) + '\n' : text));
    co_return exit_code;
}

}  // namespace

int topic_create(const Invocation& invocation) {
    auto plan = plan_create(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return create_topics(session, *std::move(plan)); });
}

int topic_list(const Invocation& invocation) {
    const bool shows_internal = invocation.is_on("all");
    const bool is_json = invocation.is_on("json");
    // Scripts get one name per line.
    const bool shows_kinds = invocation.is_on("long") || (!is_json && isatty(STDOUT_FILENO) == 1);
    return run_session(invocation, [&](Session& session) {
        if (invocation.is_on("dropped")) return print_dropped_topics(session, is_json);
        return list_topics(session, shows_internal, shows_kinds, is_json);
    });
}

int topic_describe(const Invocation& invocation) {
    const bool is_json = invocation.is_on("json");
    return run_session(invocation, [&](Session& session) {
        return describe_topics(session, invocation.arguments, is_json);
    });
}

int topic_delete(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return delete_topics(session, &invocation); });
}

int topic_split(const Invocation& invocation) {
    return run_session(invocation,
                       [&](Session& session) { return split_or_merge(session, &invocation); });
}

int topic_merge(const Invocation& invocation) {
    return topic_split(invocation);
}

int topic_alter(const Invocation& invocation) {
    auto plan = plan_alter(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return alter_topics(session, *std::move(plan)); });
}

}  // namespace dlog::cli
