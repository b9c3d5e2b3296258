#include "telemetry/node/otlp/store.h"

#include <algorithm>
#include <utility>

#include "access/rule.h"
#include "base/result.h"
#include "client/cluster.h"
#include "control/controller_calls.h"
#include "metadata/controller.h"
#include "port/clock.h"
#include "port/stop_signal.h"
#include "protocol/error_code.h"
#include "protocol/messages/produce.h"
#include "schema/columns.h"
#include "web/user_client.h"

namespace dlog::otlp {

using protocol::ErrorCode;
using telemetry::Table;

namespace {

/// One batch being produced.
struct Delivery {
    std::string topic;
    /// A round-robin counter. The target partition is this number modulo the partition count.
    std::uint32_t turn = 0;
    Buffer batch = {};
    Instant deadline = {};
};

/// Returns the throttle time imposed by the user's quota.
port::Task<client::Result<Duration>> produce_once(client::Cluster* cluster,
                                                  const Delivery* delivery) {
    constexpr std::int16_t kLastVersionWithNames = 12;
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr topic,
                       co_await cluster->topic(delivery->topic, false, delivery->deadline));
    const std::size_t count = topic->partitions.size();
    std::size_t partition = delivery->turn % count;
    // `Cluster::topic` guarantees that at least one partition has a leader.
    for (std::size_t tried = 1; tried < count && topic->partitions[partition].leader.value < 0;
         ++tried) {
        partition = (partition + 1) % count;
    }
    DLOG_CO_TRY_ASSIGN(const client::ConnectionPtr connection,
                       co_await cluster->connection_to(topic->partitions[partition].leader));
    protocol::ProduceRequest request;
    request.acks = -1;
    request.timeout_ms = client::wire_ms(delivery->deadline - cluster->ports().clock.now());
    request.topic_data.emplace_back().name = delivery->topic;
    request.topic_data[0].partition_data.push_back(
        {.index = static_cast<std::int32_t>(partition),
         .records = protocol::Records::external(delivery->batch.size(), 0)});
    client::CallOptions options{.deadline = delivery->deadline,
                                .version_max = kLastVersionWithNames,
                                .externals = {delivery->batch}};
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), std::move(options)));
    if (answer->responses.size() != 1 || answer->responses[0].partition_responses.size() != 1) {
        co_return unexpected(client::Error{.kind = client::ErrorKind::kBadResponse,
                                           .detail = "the Produce response lacks the partition"});
    }
    const auto& outcome = answer->responses[0].partition_responses[0];
    if (outcome.error_code == ErrorCode::kNone) co_return milliseconds(answer->throttle_time_ms);
    co_return unexpected(client::broker_error(
        outcome.error_code, outcome.error_message.value_or("topic " + delivery->topic)));
}

port::Task<client::Result<Duration>> produce(client::Cluster* cluster, const Delivery* delivery) {
    const auto send = [=] { return produce_once(cluster, delivery); };
    return client::retry(*cluster, delivery->deadline, send, delivery->topic);
}

/// A user may have created or altered the table. PromQL would not see the samples that need a
/// missing column.
client::Result<void> check_sample_columns(const metadata::TopicState& topic) {
    for (const std::string name : {"histogram", "delta_id", "delta"}) {
        const auto is_it = [&](const schema::Column& one) {
            return one.name == name && one.member() == name;
        };
        if (std::ranges::any_of(topic.descriptor().schema.columns, is_it)) continue;
        return client::refused("the table lacks its original column " + name +
                               ": add it, or drop the table");
    }
    return {};
}

}  // namespace

bool Store::may_write(const access::Caller& caller, Table table) const {
    return core_.view != nullptr &&
           web::may(core_, caller, access::Operation::kWrite, access::ResourceType::kTopic,
                    topic_for(caller, table));
}

port::Task<client::Result<void>> Store::make_topic(Table table, bool is_verified,
                                                   std::string tenant) {
    const std::string topic_name = access::in_tenant(tenant, topic_of(table));
    if (core_.view->find(topic_name) != nullptr) co_return {};
    metadata::NewTopic topic;
    topic.name = topic_name;
    topic.partition_count = 1;
    if (is_verified) topic.configs.emplace_back("verification", "true");
    for (auto& [name, value] : settings_of(table)) {
        topic.configs.emplace_back(std::move(name), std::move(value));
    }
    if (co_await control::ensure_topic(core_, std::move(topic))) co_return {};
    co_return unexpected(client::broker_error(
        ErrorCode::kLeaderNotAvailable,
        "the topic " + topic_name + " cannot be created; see " +
            (tenant.empty() ? "the node's log" : "the limits in `dlog tenant describe`")));
}

port::Task<client::Result<void>> Store::write(access::Caller caller, Table table,
                                              std::vector<Buffer> batches) {
    if (batches.empty()) co_return {};
    if (core_.stopping.is_raised()) co_return unexpected(client::Error());
    const port::Gate::Hold hold = core_.work.enter();
    // Pending spans always use partition 0, because the sampler reads only that partition.
    Delivery delivery{.topic = topic_for(caller, table),
                      .turn = table == Table::kPending ? 0 : write_count_++,
                      .deadline = core_.ports.clock.now() + kPatience};
    if (!may_write(caller, table)) {
        co_return unexpected(
            client::broker_error(ErrorCode::kTopicAuthorizationFailed, "topic " + delivery.topic));
    }
    DLOG_CO_TRY(co_await make_topic(table, false, std::string(access::tenant_of(caller))));
    if (const auto* topic = core_.view->find(delivery.topic)) {
        if (topic->ranges != nullptr) {
            co_return client::refused("the table " + delivery.topic +
                                      " has partitioning=range, but OTLP needs fixed partitions: "
                                      "drop the table");
        }
        if (table == Table::kMetrics) DLOG_CO_TRY(check_sample_columns(*topic->topic));
    }
    const std::string user = access::charged_user(caller.principal.name);
    port::StopSignal never_gone;
    web::UserClient client(core_, std::move(caller), never_gone);
    client::Result<Duration> throttle;
    for (auto batch = batches.begin(); throttle && batch != batches.end(); ++batch) {
        delivery.batch = std::move(*batch);
        throttle = co_await produce(&client.cluster(), &delivery);
        if (!throttle || throttle->ns <= 0) continue;
        throttled_until_[user] = core_.ports.clock.now() + *throttle;
        // Extend the deadline, so that throttling does not make the next batch time out.
        delivery.deadline = delivery.deadline + *throttle;
    }
    co_await client.close();
    if (!throttle) co_return unexpected(std::move(throttle).error());
    co_return {};
}

Duration Store::throttle_of(const access::Caller& caller) {
    const Instant now = core_.ports.clock.now();
    std::erase_if(throttled_until_, [now](const auto& user) { return user.second <= now; });
    const auto found = throttled_until_.find(access::charged_user(caller.principal.name));
    return found == throttled_until_.end() ? Duration() : found->second - now;
}

}  // namespace dlog::otlp
