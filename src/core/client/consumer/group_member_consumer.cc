/// The consumer protocol (KIP-848): each heartbeat reports the member's subscription and owned
/// partitions, and the response carries its target assignment.
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "client/consumer/group_member.h"
#include "port/clock.h"
#include "protocol/messages/consumer_group_heartbeat.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

/// The member generates its own id, 128 random bits, and keeps it for its lifetime.
std::string new_member_id(Random& random) {
    const std::string half = hex(random.next(), 16);
    return half + hex(random.next(), 16);
}

}  // namespace

port::Task<Result<void>> GroupMember::consumer_heartbeat() {
    using Request = protocol::ConsumerGroupHeartbeatRequest;
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection, co_await connect());
    if (is_ending_ || is_lost_) co_return Result<void>();
    if (member_id_.empty()) member_id_ = new_member_id(cluster_.random());
    const bool joins = generation_ < 0;
    Request request;
    request.group_id = config_.group;
    request.member_id = member_id_;
    request.member_epoch = joins ? 0 : generation_;
    request.instance_id = config_.instance_id;
    if (joins || !is_subscription_sent_) {
        request.rebalance_timeout_ms = wire_ms(config_.poll_interval_max);
        request.subscribed_topic_names = topics_;
        request.subscribed_topic_regex = pattern_;
    }
    is_subscription_sent_ = true;
    auto& owned = request.topic_partitions.emplace();
    for (const auto& [topic, partitions] : owned_) {
        const auto info = co_await cluster_.shape_of(topic, cluster_.default_deadline());
        if (info) owned.push_back({(*info)->id, partitions});
    }
    const Instant deadline = cluster_.ports().clock.now() + config_.session_timeout;
    is_joining_ = joins;
    auto answer = co_await connection->call(std::move(request), {.deadline = deadline});
    is_joining_ = false;
    if (is_ending_) changed_.notify_all();  // `leave` waits for a join.
    // After an error the broker may have missed this request, so send all fields again.
    if (!answer || (*answer)->error_code != ErrorCode::kNone) is_subscription_sent_ = false;
    if (!answer) co_return unexpected(std::move(answer).error());
    const protocol::ConsumerGroupHeartbeatResponse& response = answer->message;
    if (response.error_code != ErrorCode::kNone) {
        co_return unexpected(broker_error(
            response.error_code, response.error_message.value_or("group " + config_.group)));
    }
    generation_ = response.member_epoch;
    if (response.member_id) member_id_ = *response.member_id;
    if (response.heartbeat_interval_ms > 0) {
        heartbeat_interval_ = milliseconds(response.heartbeat_interval_ms);
    }
    if (response.assignment) {
        // If a topic id is still unknown, the broker resends the unacknowledged assignment.
        const bool is_known = co_await learn_target(&response.assignment->topic_partitions);
        if (!is_known) is_subscription_sent_ = false;
        changed_.notify_all();
    }
    co_return Result<void>();
}

/// Returns false if a topic id cannot be resolved. The remaining topics still become the target.
template <class Topics>
port::Task<bool> GroupMember::learn_target(Topics topics) {
    std::vector<TopicId> ids;
    for (const auto& one : *topics) {
        if (!one.partitions.empty()) ids.push_back(one.topic_id);
    }
    const std::size_t wanted = ids.size();
    const auto names = co_await cluster_.names_of(std::move(ids), cluster_.default_deadline());
    if (!names) co_return false;
    TopicPartitions target;
    for (const auto& one : *topics) {
        const auto name = names->find(one.topic_id);
        if (name != names->end()) target[name->second] = one.partitions;
    }
    const bool is_complete = target.size() == wanted;
    target_ = std::move(target);
    co_return is_complete;
}

}  // namespace dlog::client
