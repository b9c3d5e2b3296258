#include "client/admin/node_actors.h"

#include <algorithm>

#include "base/json.h"
#include "base/result.h"
#include "client/admin/views.h"

namespace dlog::client {

port::Task<Result<std::vector<NodeActor>>> find_node_actors(Cluster& cluster,
                                                            std::vector<NodeActorSource> sources) {
    std::vector<NodeActor> all;
    std::vector<NodeActor> partitions;
    DLOG_CO_TRY_ASSIGN(auto topics, co_await cluster.all_topics(cluster.default_deadline()));
    std::ranges::sort(topics, {}, [](const TopicInfoPtr& topic) { return topic->name; });
    for (const TopicInfoPtr& topic : topics) {
        if (topic->is_internal) continue;
        for (std::size_t i = 0; i < topic->partitions.size(); ++i) {
            const std::int32_t leader = topic->partitions[i].leader.value;
            partitions.push_back({"partition", topic->name + ':' + std::to_string(i),
                                  leader < 0 ? "leaderless" : "running"});
            if (leader >= 0) partitions.back().leader = leader;
        }
        const auto view = co_await describe_view(cluster, topic->name, cluster.default_deadline());
        // Skip a topic that was just deleted or whose settings the user may not describe.
        if (!view && view.error().kind != ErrorKind::kBroker) co_return unexpected(view.error());
        if (view && view->is_live())
            all.push_back(
                {view->kind(), view->name, view->state(), {}, view->lag(), view->error()});
    }
    for (const NodeActorSource source : sources) {
        DLOG_CO_TRY_ASSIGN(const auto more, co_await source(cluster));
        all.insert(all.end(), more.begin(), more.end());
    }
    all.insert(all.end(), partitions.begin(), partitions.end());
    co_return all;
}

std::string node_actor_json(const NodeActor& actor) {
    return json_object({{"kind", json_string(actor.kind)},
                        {"name", json_string(actor.name)},
                        {"status", json_string(actor.status)},
                        {"leader", actor.leader ? std::to_string(*actor.leader) : "null"},
                        {"lag", actor.lag ? std::to_string(*actor.lag) : "null"},
                        {"error", actor.error.empty() ? "null" : json_string(actor.error)}});
}

}  // namespace dlog::client
