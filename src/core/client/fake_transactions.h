/// Test support: a transaction coordinator that records its requests and injects faults.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "port/net.h"
#include "protocol/frame.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/find_coordinator.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/txn_offset_commit.h"

namespace dlog::client::test {

using Frame = std::vector<port::OutPart>;

template <class Response>
std::optional<Frame> frame_of(const protocol::RequestStart& start, const Response& response,
                              std::int16_t version) {
    protocol::Writer writer;
    const auto encoded =
        protocol::encode_response_frame(writer, version, start.correlation_id, response);
    DLOG_ASSERT(encoded.has_value());
    return Frame{writer.take()};
}

struct FakeTransactions {
    /// Makes the next request with this name fail.
    struct Fault {
        protocol::ErrorCode code = protocol::ErrorCode::kNone;
        bool drops_connection = false;  ///< after the request was carried out
    };

    std::int16_t version = 1;  ///< of the feature transaction.version
    std::map<std::string, std::deque<Fault>> faults;
    /// The requests in their order: "init", "add orders 0", "offsets billing", "commit", "abort", …
    std::vector<std::string> asked;
    std::int64_t producer_id = 500;
    std::int16_t epoch = -1;

    /// Returns nullopt to close the connection.
    std::optional<Frame> serve(const protocol::RequestStart& start, protocol::Reader& reader,
                               const port::Endpoint& endpoint) {
        switch (static_cast<protocol::ApiKey>(start.api_key)) {
            case protocol::ApiKey::kFindCoordinator:
                return find_coordinator(start, reader, endpoint);
            case protocol::ApiKey::kAddPartitionsToTxn:
                return transact<protocol::AddPartitionsToTxnRequest>(start, reader);
            case protocol::ApiKey::kAddOffsetsToTxn:
                return transact<protocol::AddOffsetsToTxnRequest>(start, reader);
            case protocol::ApiKey::kTxnOffsetCommit:
                return transact<protocol::TxnOffsetCommitRequest>(start, reader);
            case protocol::ApiKey::kEndTxn:
                return transact<protocol::EndTxnRequest>(start, reader);
            default:
                return std::nullopt;
        }
    }

    /// Returns nothing if there is no transactional id; otherwise the same as `serve`.
    std::optional<std::optional<Frame>> init_producer_id(const protocol::RequestStart& start,
                                                         protocol::Reader& reader) {
        const auto request = protocol::InitProducerIdRequest::decode(reader, start.api_version);
        if (!request) return std::optional<Frame>();
        if (!request->transactional_id) return std::nullopt;
        const auto response = answer(*request, start.api_version);
        if (!response) return std::optional<Frame>();
        return frame_of(start, *response, start.api_version);
    }

  private:
    using ErrorCode = protocol::ErrorCode;

    template <class Request>
    std::optional<Frame> transact(const protocol::RequestStart& start, protocol::Reader& reader) {
        const auto request = Request::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        const auto response = answer(*request, start.api_version);
        if (!response) return std::nullopt;
        return frame_of(start, *response, start.api_version);
    }

    static std::optional<Frame> find_coordinator(const protocol::RequestStart& start,
                                                 protocol::Reader& reader,
                                                 const port::Endpoint& endpoint) {
        const auto request = protocol::FindCoordinatorRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        protocol::FindCoordinatorResponse response;
        response.coordinators.push_back({.key = request->coordinator_keys.at(0),
                                         .node_id = 1,
                                         .host = endpoint.host,
                                         .port = endpoint.port});
        return frame_of(start, response, start.api_version);
    }

    std::optional<protocol::InitProducerIdResponse> answer(
        const protocol::InitProducerIdRequest& request, std::int16_t /*version*/) {
        const bool is_renewal = request.producer_id >= 0;
        const Fault fault = note(is_renewal ? "renew" : "init");
        if (fault.code == ErrorCode::kNone) ++epoch;
        protocol::InitProducerIdResponse response;
        response.error_code = fault.code;
        response.producer_id = producer_id;
        response.producer_epoch = epoch;
        return kept(fault, std::move(response));
    }

    std::optional<protocol::AddPartitionsToTxnResponse> answer(
        const protocol::AddPartitionsToTxnRequest& request, std::int16_t /*version*/) {
        std::string text = "add";
        protocol::AddPartitionsToTxnResponse response;
        for (const auto& topic : request.v3_and_below_topics) {
            text += " " + topic.name;
            auto& answered = response.results_by_topic_v3_and_below.emplace_back();
            answered.name = topic.name;
            for (const std::int32_t partition : topic.partitions) {
                text += " " + std::to_string(partition);
                answered.results_by_partition.push_back({partition, ErrorCode::kNone});
            }
        }
        const Fault fault = note(text, "add");
        for (auto& topic : response.results_by_topic_v3_and_below) {
            for (auto& one : topic.results_by_partition) one.partition_error_code = fault.code;
        }
        return kept(fault, std::move(response));
    }

    std::optional<protocol::AddOffsetsToTxnResponse> answer(
        const protocol::AddOffsetsToTxnRequest& request, std::int16_t /*version*/) {
        const Fault fault = note("offsets " + request.group_id, "offsets");
        protocol::AddOffsetsToTxnResponse response;
        response.error_code = fault.code;
        return kept(fault, std::move(response));
    }

    std::optional<protocol::TxnOffsetCommitResponse> answer(
        const protocol::TxnOffsetCommitRequest& request, std::int16_t /*version*/) {
        std::string text = "store " + request.group_id;
        const std::string member =
            request.member_id + "/" + std::to_string(request.generation_id_or_member_epoch);
        if (!request.member_id.empty()) text += " as " + member;
        protocol::TxnOffsetCommitResponse response;
        for (const auto& topic : request.topics) {
            auto& answered = response.topics.emplace_back();
            answered.name = topic.name;
            for (const auto& one : topic.partitions) {
                text += " " + topic.name + " " + std::to_string(one.partition_index) + " at " +
                        std::to_string(one.committed_offset);
                answered.partitions.push_back({one.partition_index, ErrorCode::kNone});
            }
        }
        const Fault fault = note(text, "store");
        for (auto& topic : response.topics) {
            for (auto& one : topic.partitions) one.error_code = fault.code;
        }
        return kept(fault, std::move(response));
    }

    std::optional<protocol::EndTxnResponse> answer(const protocol::EndTxnRequest& request,
                                                   std::int16_t api_version) {
        const Fault fault = note(request.committed ? "commit" : "abort");
        protocol::EndTxnResponse response;
        response.error_code = fault.code;
        if (api_version >= 5 && fault.code == ErrorCode::kNone) {
            response.producer_id = producer_id;
            response.producer_epoch = ++epoch;
        }
        return kept(fault, std::move(response));
    }

    Fault note(const std::string& text, const std::string& name = "") {
        asked.push_back(text);
        std::deque<Fault>& waiting = faults[name.empty() ? text : name];
        if (waiting.empty()) return {};
        const Fault fault = waiting.front();
        waiting.pop_front();
        return fault;
    }

    template <class Response>
    static std::optional<Response> kept(const Fault& fault, Response response) {
        if (fault.drops_connection) return std::nullopt;
        return response;
    }
};

}  // namespace dlog::client::test
