#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/table.h"
#include "client/admin/admin.h"
#include "client/admin/tier_status.h"
#include "tiers/cli/handlers.h"

namespace dlog::cli {

namespace {

using PartitionTiers = std::vector<client::PartitionTier>;

struct TopicTiers {
    std::string name;
    PartitionTiers partitions;
};

/// Also returns topics whose settings the user may not see. The settings are checked first because
/// any node knows them, whereas the status needs a leader for every partition.
port::Task<client::Result<std::vector<std::string>>> list_tiered_topics(Session& session) {
    DLOG_CO_TRY_ASSIGN(const auto topics, co_await session.cluster.all_topics(session.deadline()));
    const auto enables_tier = [](const client::Setting& setting) {
        return setting.name == "remote.storage.enable" && setting.value == "true";
    };
    std::vector<std::string> names;
    for (const client::TopicInfoPtr& topic : topics) {
        if (topic->is_internal) continue;
        const auto settings = co_await client::describe_settings(
            session.cluster, {client::ConfigTarget::Kind::kTopic, topic->name}, session.deadline());
        if (!settings) {
            const protocol::ErrorCode code = settings.error().code;
            if (code == protocol::ErrorCode::kUnknownTopicOrPartition) continue;
            if (code != protocol::ErrorCode::kTopicAuthorizationFailed) {
                co_return unexpected(settings.error());
            }
        }
        if (!settings || std::ranges::any_of(*settings, enables_tier)) names.push_back(topic->name);
    }
    std::ranges::sort(names);
    co_return names;
}

port::Task<client::Result<PartitionTiers>> query_tiers(Session& session, std::string name) {
    const Instant deadline = session.deadline();
    DLOG_CO_TRY_ASSIGN(const auto topic, co_await session.cluster.shape_of(name, deadline));
    const client::TopicSizes sizes{{name, static_cast<std::int32_t>(topic->partitions.size())}};
    DLOG_CO_TRY_ASSIGN(const auto ranges,
                       co_await client::query_ranges(
                           session.cluster, {.topics = sizes, .wants_tier = true}, deadline));
    co_return client::partition_tiers(ranges.at(name));
}

std::vector<std::string> status_row(const std::string& topic, const client::PartitionTier& tier) {
    const client::TierStatus& status = tier.status;
    const auto size = [](std::int64_t bytes) {
        return size_text(static_cast<std::uint64_t>(bytes));
    };
    const auto listed = [&](std::string text) { return tier.is_known() ? text : "-"; };
    return {topic,
            std::to_string(tier.partition),
            std::to_string(tier.log_start),
            std::to_string(status.local_start),
            listed(std::to_string(status.uploaded_end)),
            size(status.local_bytes),
            listed(size(status.remote_bytes)),
            listed(std::to_string(status.remote_segments)),
            listed(status.lag_bytes == 0 ? "none"
                                         : size(status.lag_bytes) + ", " +
                                               std::to_string(status.lag_ms / 1000) + " s")};
}

std::string tier_table(const std::vector<TopicTiers>& topics) {
    std::vector<std::vector<std::string>> rows{{"topic", "partition", "log start", "local start",
                                                "uploaded end", "local", "remote", "segments",
                                                "lag"}};
    for (const TopicTiers& topic : topics) {
        for (const auto& tier : topic.partitions) rows.push_back(status_row(topic.name, tier));
    }
    return topics.empty() ? "" : table_text(std::move(rows));
}

std::string topic_tiers_json(const TopicTiers& topic) {
    return R"({"name":)" + json_string(topic.name) + ',' +
           client::tier_json(topic.partitions).substr(1);
}

/// Prints one error for each topic, because an outage gives all its partitions a similar one.
bool print_tier_errors(const std::vector<TopicTiers>& topics) {
    const auto has_failed = [](const auto& tier) { return !tier.status.error.empty(); };
    bool has_errors = false;
    for (const auto& [name, partitions] : topics) {
        const auto first = std::ranges::find_if(partitions, has_failed);
        if (first == partitions.end()) continue;
        const auto others = std::ranges::count_if(partitions, has_failed) - 1;
        tell(kFailed, "partition " + std::to_string(first->partition) + " of " + name +
                          (others == 0 ? "" : " and " + plural(others, "other")) + ": " +
                          first->status.error);
        has_errors = true;
    }
    return has_errors;
}

port::Task<int> show_tier_status(Session& session, std::vector<std::string> names, bool is_json) {
    const bool lists_all = names.empty();
    if (lists_all) {
        auto tiered = co_await list_tiered_topics(session);
        if (!tiered) co_return tell(tiered.error());
        names = *std::move(tiered);
    }
    int exit_code = kOk;
    std::vector<TopicTiers> topics;
    for (const std::string& name : names) {
        auto partitions = co_await query_tiers(session, name);
        if (!partitions) {
            exit_code = tell(name, partitions.error());
        } else if (!partitions->empty()) {
            topics.push_back({name, *std::move(partitions)});
        } else if (!lists_all) {
            exit_code =
                tell(kFailed, "topic " + name + " is not tiered. To enable it: dlog topic " +
                                  "alter " + name + " -c remote.storage.enable=true");
        }
    }
    static_cast<void>(
        write_out(is_json ? json_array(topics, topic_tiers_json) + '\n' : tier_table(topics)));
    if (topics.empty() && exit_code == kOk && !is_json) {
        tell(kOk,
             "no topic is tiered. To enable it: dlog topic alter TOPIC -c "
             "remote.storage.enable=true");
    }
    co_return print_tier_errors(topics) ? kFailed : exit_code;
}

}  // namespace

int tier_status(const Invocation& invocation) {
    return run_session(invocation, [&](Session& session) {
        return show_tier_status(session, invocation.arguments, invocation.is_on("json"));
    });
}

}  // namespace dlog::cli
