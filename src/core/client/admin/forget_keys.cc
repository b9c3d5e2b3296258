#include "client/admin/forget_keys.h"

#include <algorithm>

#include "base/result.h"
#include "port/clock.h"
#include "protocol/forget_limits.h"
#include "protocol/messages/forget_keys.h"

namespace dlog::client {

using protocol::ErrorCode;

std::size_t keys_in_one_request(std::span<const std::string> keys) {
    std::size_t bytes = 0;
    std::size_t count = 0;
    while (count < std::min(keys.size(), protocol::kForgetKeysMax)) {
        bytes += keys[count].size();
        if (count > 0 && bytes > protocol::kForgetBytesMax) break;
        ++count;
    }
    return count;
}

port::Task<Result<std::vector<NodeId>>> forget_keys(Cluster& cluster, std::string topic,
                                                    std::span<const std::string> keys,
                                                    Instant deadline) {
    protocol::ForgetKeysRequest request;
    request.topic = topic;
    for (const std::string& key : keys) request.keys.push_back({.key = as_bytes(key)});
    request.timeout_ms = wire_ms(deadline - cluster.ports().clock.now());
    // Not retried: a retry would also destroy values written since the first attempt.
    DLOG_CO_TRY_ASSIGN(const auto connection, co_await cluster.any_connection());
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    if (answer->error_code == ErrorCode::kInvalidRequest) {
        co_return refused(answer->error_message.value_or(topic));
    }
    if (answer->error_code != ErrorCode::kNone) {
        co_return unexpected(
            broker_error(answer->error_code, answer->error_message.value_or("topic " + topic)));
    }
    std::vector<NodeId> pending;
    for (const std::int32_t node : answer->pending_nodes) pending.emplace_back(node);
    co_return pending;
}

}  // namespace dlog::client
