/// Test helpers: the requests that a transactional producer sends to its coordinator.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "broker/testing_node.h"
#include "port/clock.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/init_producer_id.h"

namespace dlog::broker::testing {

/// A producer's id and epoch, as InitProducerId returned them.
struct Identity {
    std::int64_t id = -1;
    std::int16_t epoch = -1;
};

inline constexpr Duration kPause = milliseconds(20);

inline bool is_passing(ErrorCode error) {
    return error == ErrorCode::kConcurrentTransactions || error == ErrorCode::kNotCoordinator ||
           error == ErrorCode::kCoordinatorNotAvailable ||
           error == ErrorCode::kCoordinatorLoadInProgress;
}

inline Task<void> find_coordinator(Wire& wire, std::string id, std::int32_t& node) {
    protocol::FindCoordinatorRequest request;
    request.key_type = 1;
    request.coordinator_keys = {id};
    node = -1;
    while (node < 0) {
        const auto reply = co_await call(wire, 4, request);
        node = reply.message.coordinators.at(0).node_id;
        if (node < 0) co_await port::sleep_for(wire.ports.clock, kPause);
    }
}

/// Retries InitProducerId until the coordinator is ready.
inline Task<ErrorCode> init(Wire& wire, std::string id, Identity& identity,
                            std::int32_t timeout_ms = 60'000) {
    protocol::InitProducerIdRequest request;
    request.transactional_id = id;
    request.transaction_timeout_ms = timeout_ms;
    while (true) {
        const auto reply = co_await call(wire, 5, request);
        if (is_passing(reply.message.error_code)) {
            co_await port::sleep_for(wire.ports.clock, kPause);
            continue;
        }
        identity = {.id = reply.message.producer_id, .epoch = reply.message.producer_epoch};
        co_return reply.message.error_code;
    }
}

inline Task<ErrorCode> end(Wire& wire, std::string id, Identity& identity, bool is_commit,
                           std::int16_t version = 5) {
    protocol::EndTxnRequest request;
    request.transactional_id = id;
    request.producer_id = identity.id;
    request.producer_epoch = identity.epoch;
    request.committed = is_commit;
    const auto reply = co_await call(wire, version, request);
    if (reply.message.error_code == ErrorCode::kNone && version >= 5) {
        identity = {.id = reply.message.producer_id, .epoch = reply.message.producer_epoch};
    }
    co_return reply.message.error_code;
}

/// Reads the values that a read_committed consumer may deliver, each followed by a space.
inline Task<void> read_committed(Wire& wire, std::string topic, std::int32_t partition,
                                 std::string& values) {
    auto request = fetch_request(topic, partition, 0);
    request.isolation_level = 1;
    auto reply = co_await call(wire, 12, std::move(request));
    const auto& answer = reply.message.responses.at(0).partitions.at(0);
    CHECK(answer.error_code == ErrorCode::kNone);
    std::map<std::int64_t, std::int64_t> aborted;
    if (answer.aborted_transactions) {
        for (const auto& one : *answer.aborted_transactions) {
            aborted.emplace(one.producer_id, one.first_offset);
        }
    }
    values.clear();
    record::BatchSplitter batches(answer.records.view());
    while (true) {
        const auto batch = batches.next();
        if (!batch || !*batch) co_return;
        const record::BatchHeader& header = (*batch)->header;
        const auto skipped = aborted.find(header.producer_id.value);
        const bool is_aborted =
            skipped != aborted.end() && skipped->second <= header.base_offset.value;
        if (header.is_control()) {
            if (is_aborted) aborted.erase(skipped);
        } else if (!is_aborted) {
            for (const std::string& value : values_in((*batch)->bytes)) values += value + " ";
        }
    }
}

}  // namespace dlog::broker::testing
