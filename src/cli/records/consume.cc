#include <algorithm>
#include <string>
#include <vector>

#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/records/consume_plan.h"
#include "cli/records/group_reader.h"
#include "cli/records/handlers.h"
#include "cli/records/partition_reader.h"
#include "cli/session.h"
#include "port/clock.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::cli {

namespace {

/// The topics that match the pattern now.
port::Task<client::Result<std::vector<std::string>>> topics_like(Session& session,
                                                                 std::string pattern) {
    DLOG_CO_TRY_ASSIGN(const auto all, co_await session.cluster.all_topics(session.deadline()));
    std::vector<std::string_view> names;
    for (const client::TopicInfoPtr& topic : all) {
        if (!topic->is_internal) names.emplace_back(topic->name);
    }
    std::ranges::sort(names);
    auto matching = pattern::matching_names(pattern, names);
    if (!matching) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kBadRequest,
                          .detail = "the pattern \"" + pattern + "\" takes too long to match"});
    }
    if (matching->empty()) {
        co_return unexpected(client::broker_error(
            protocol::ErrorCode::kUnknownTopicOrPartition,
            "the pattern \"" + pattern + "\" does not fully match any topic name"));
    }
    co_return *std::move(matching);
}

port::Task<client::Result<void>> add_topics(Session& session, const ConsumePlan* plan,
                                            PartitionReader* reader) {
    std::vector<std::string> topics = plan->topics;
    if (topics.empty()) {
        DLOG_CO_TRY_ASSIGN(topics, co_await topics_like(session, plan->pattern));
    }
    for (const std::string& topic : topics) {
        DLOG_CO_TRY_ASSIGN(const auto ranges,
                           co_await find_ranges(session, plan, topic, plan->partitions));
        for (const auto& [partition, range] : ranges) reader->add(partition, range);
        if (plan->follows && plan->partitions.empty())
            reader->watch_partitions(topic, static_cast<std::int32_t>(ranges.size()));
    }
    co_return client::Result<void>();
}

port::Task<int> read_alone(Session& session, ConsumePlan plan) {
    PartitionReader reader(session, plan);
    auto outcome = co_await add_topics(session, &plan, &reader);
    while (outcome && reader.has_work() && !reader.is_full()) outcome = co_await reader.step();
    co_await reader.close();
    if (const std::string failure = reader.vlsn_failure(); outcome && !failure.empty())
        co_return tell(kFailed, failure);
    co_return outcome ? reader.exit_code() : tell(outcome.error());
}

port::Task<int> plan_and_run(Session& session, const Invocation* invocation) {
    auto plan = plan_consume(*invocation, session.ports.clock.wall_now());
    if (!plan) co_return tell(kUsage, plan.error());
    const bool is_alone = plan->group.empty();
    co_return co_await (is_alone ? read_alone(session, *std::move(plan))
                                 : read_in_group(session, *std::move(plan)));
}

}  // namespace

int consume(const Invocation& invocation) {
    return run_session(
        invocation, [&](Session& session) { return plan_and_run(session, &invocation); },
        invocation.is_given("group"));
}

}  // namespace dlog::cli
