#include "metadata/settings/client_metrics.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "metadata/alter_configs.h"
#include "metadata/snapshot.h"
#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

TEST_CASE("subscriptions are limited, and survive a snapshot") {
    AlterConfigs request;
    for (std::size_t i = 0; i <= kSubscriptionsMax; ++i) {
        request.resources.push_back({.type = ConfigResource::kClientMetrics,
                                     .name = std::to_string(i),
                                     .changes = {{"metrics", ConfigOperation::kAppend, "a."}}});
    }
    const ConfigMap at_start;
    const BrokerRules rules{.node = NodeId(1), .at_start = at_start, .settings = {}};

    TestCluster cluster;
    cluster.add_nodes(1, 1);
    const AlterConfigsReply reply = cluster.ask(request, rules);
    CHECK(reply.back().code == protocol::ErrorCode::kPolicyViolation);
    CHECK(cluster.state.client_metrics().size() == kSubscriptionsMax);
    State restored;
    for (const Record& record : snapshot_records(cluster.state)) restored.apply(record);
    CHECK(std::ranges::equal(restored.client_metrics(), cluster.state.client_metrics()));
}

}  // namespace
}  // namespace dlog::metadata
