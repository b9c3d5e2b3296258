/// Finds and calls the broker that coordinates a group or a transactional id.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/result.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/connection.h"
#include "client/error.h"
#include "port/task.h"
#include "protocol/api.h"
#include "protocol/error_code.h"

namespace dlog::client {

/// The kind of key that a coordinator is responsible for. The numbers are the protocol's.
enum class CoordinatorKind : std::int8_t { kGroup = 0, kTransaction = 1 };

struct CoordinatorAddress {
    NodeId node;
    port::Endpoint endpoint;
};

/// Looks up the coordinator of the group or transactional id `key`, without retries.
[[nodiscard]] port::Task<Result<CoordinatorAddress>> locate_coordinator(
    Cluster& cluster, std::string key, Instant deadline,
    CoordinatorKind kind = CoordinatorKind::kGroup);

/// Looks up the coordinator, without retries, and connects to it.
[[nodiscard]] port::Task<Result<ConnectionPtr>> find_coordinator(
    Cluster& cluster, std::string key, Instant deadline,
    CoordinatorKind kind = CoordinatorKind::kGroup);

/// True if another broker has become the coordinator, or the coordinator is not ready.
[[nodiscard]] constexpr bool is_coordinator_moving(protocol::ErrorCode code) {
    return code == protocol::ErrorCode::kNotCoordinator ||
           code == protocol::ErrorCode::kCoordinatorNotAvailable ||
           code == protocol::ErrorCode::kCoordinatorLoadInProgress;
}

/// "group " or "transactional id ", for errors.
[[nodiscard]] std::string noun_of(CoordinatorKind kind);

/// Sends `request` to the coordinator of `key`, and retries while the coordinator is moving or
/// unreachable. The request must be idempotent. `error_of` extracts the response's error code; the
/// caller handles all codes except those of a moving coordinator.
template <class Request, class ErrorOf>
[[nodiscard]] port::Task<Result<RawResponse<typename Request::Response>>> call_coordinator(
    Cluster& cluster, std::string key, Request request, CallOptions options, ErrorOf error_of,
    CoordinatorKind kind = CoordinatorKind::kGroup) {
    const Instant deadline = options.deadline;
    for (Backoff backoff;;) {
        Error failure;
        auto coordinator = co_await find_coordinator(cluster, key, deadline, kind);
        if (coordinator) {
            auto answer = co_await (*coordinator)->call(request, options);
            if (!answer) {
                failure = std::move(answer).error();
            } else if (is_coordinator_moving(error_of(answer->message))) {
                failure = broker_error(error_of(answer->message), noun_of(kind) + key);
            } else {
                co_return answer;
            }
        } else {
            failure = std::move(coordinator).error();
        }
        const bool is_worth_it = failure.is_retriable();
        const bool is_in_time = is_worth_it && co_await cluster.pause(backoff, deadline);
        if (!is_in_time) co_return unexpected(std::move(failure));
    }
}

/// Like `call_coordinator`, for a request about `key` alone. `list` is the response field that has
/// one element, with an error code, per key. The returned response has exactly one element.
template <class Request, class List>
[[nodiscard]] port::Task<Result<RawResponse<typename Request::Response>>> call_key_coordinator(
    Cluster& cluster, std::string key, Request request, List list, Instant deadline,
    CoordinatorKind kind = CoordinatorKind::kGroup) {
    const auto error_of = [list](const typename Request::Response& response) {
        const auto& all = response.*list;
        return all.empty() ? protocol::ErrorCode::kNone : all.front().error_code;
    };
    auto answer = co_await call_coordinator(cluster, std::move(key), std::move(request),
                                            {.deadline = deadline}, error_of, kind);
    if (answer && (answer->message.*list).size() != 1) {
        co_return unexpected(Error{.kind = ErrorKind::kBadResponse,
                                   .detail = std::string(protocol::api_name(Request::kKey))});
    }
    co_return answer;
}

}  // namespace dlog::client
