/// Test support: a minimal broker with fault injection.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "client/fake_authentication.h"
#include "client/fake_partition.h"
#include "client/fake_transactions.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/spawn.h"
#include "port/task.h"
#include "protocol/frame.h"
#include "protocol/messages/api_versions.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/produce.h"
#include "record/batch.h"

namespace dlog::client::test {

/// The fault that the next Produce request gets.
struct ProduceFault {
    ErrorCode code = ErrorCode::kNone;
    bool appends_first = false;  ///< the batch is written despite the fault
    bool drops_connection = false;
    Duration delay;  ///< delays the response
};

class FakeBroker {
  public:
    explicit FakeBroker(port::Ports& ports) : ports_(ports) {}

    std::map<std::string, std::vector<FakePartition>> topics;
    std::deque<ProduceFault> produce_faults;
    std::int16_t api_versions_max = 4;
    std::vector<protocol::ApiVersionsResponse::SupportedFeatureKey> features;
    bool answers = true;  ///< false: reads requests but never responds
    bool damages_fetches = false;
    bool fetches_one_partition = false;  ///< A response has records of only one partition.
    std::uint64_t produce_requests = 0;
    std::int64_t next_producer_id = 100;
    port::Endpoint endpoint{"broker", 9092};  ///< port 0: any, known once it is listening
    const FakeBroker* successor = nullptr;    ///< If set, that broker leads all partitions.
    FakeAuthentication sign_in;
    FakeTransactions transactions;
    /// Handlers for additional APIs, each in version 0.
    using Handler =
        std::function<std::optional<Frame>(const protocol::RequestStart&, protocol::Reader&)>;
    std::map<protocol::ApiKey, Handler> more_apis;

    void start() { ports_.spawn.spawn(accept_loop()); }

  private:
    port::Task<void> accept_loop() {
        auto listener = co_await ports_.net.listen(endpoint);
        if (!listener) co_return;
        endpoint.port = (*listener)->endpoint().port;
        for (;;) {
            auto connection = co_await (*listener)->accept();
            if (!connection) co_return;
            ports_.spawn.spawn(serve(*std::move(connection)));
        }
    }

    port::Task<void> serve(port::ConnectionPtr connection) {
        for (;;) {
            std::uint8_t head[4];
            const auto is_there = co_await port::read_exactly(*connection, head);
            if (!is_there || !*is_there) break;
            Buffer frame = Buffer::allocate(load_big_endian<std::uint32_t>(head));
            const auto is_whole = co_await port::read_exactly(*connection, frame.mutable_view());
            if (!is_whole || !*is_whole) break;
            if (!answers) continue;
            auto answer = handle(frame);
            if (!answer) break;
            if (answer->empty()) continue;
            if (const Duration delay = std::exchange(delay_, {}); delay.ns > 0) {
                co_await port::sleep_for(ports_.clock, delay);
            }
            if (!co_await connection->write(*std::move(answer))) break;
        }
        connection->close();
    }

    /// Returns nullopt to close the connection, and an empty frame to send no response.
    std::optional<Frame> handle(const Buffer& frame) {
        const auto start = protocol::read_request_start(frame.view());
        protocol::Reader reader(frame.view());
        if (!start || !protocol::decode_request_header(reader)) return std::nullopt;
        const auto key = static_cast<protocol::ApiKey>(start->api_key);
        if (!sign_in.allows(key)) return std::nullopt;
        const auto more = more_apis.find(key);
        if (more != more_apis.end()) return more->second(*start, reader);
        switch (key) {
            case protocol::ApiKey::kApiVersions:
                return api_versions(*start);
            case protocol::ApiKey::kSaslHandshake:
                return frame_of(*start,
                                sign_in.greet(*protocol::SaslHandshakeRequest::decode(
                                    reader, start->api_version)),
                                start->api_version);
            case protocol::ApiKey::kSaslAuthenticate:
                return frame_of(*start,
                                sign_in.authenticate(*protocol::SaslAuthenticateRequest::decode(
                                    reader, start->api_version)),
                                start->api_version);
            case protocol::ApiKey::kMetadata:
                return metadata(*start, reader);
            case protocol::ApiKey::kInitProducerId:
                return init_producer_id(*start, reader);
            case protocol::ApiKey::kProduce:
                return produce(*start, reader);
            case protocol::ApiKey::kFetch:
                return fetch(*start, reader);
            case protocol::ApiKey::kListOffsets:
                return list_offsets(*start, reader);
            default:
                return transactions.serve(*start, reader, endpoint);
        }
    }

    std::optional<Frame> api_versions(const protocol::RequestStart& start) {
        protocol::ApiVersionsResponse response;
        response.api_keys = {
            {0, 3, 12}, {1, 4, 17}, {2, 1, 7},  {3, 0, 12}, {18, 0, api_versions_max},
            {22, 0, 5}, {10, 4, 6}, {24, 0, 5}, {25, 0, 4}, {26, 0, 5},
            {28, 0, 5}};
        response.finalized_features = {{"transaction.version", transactions.version, 0}};
        if (start.api_version <= api_versions_max) response.supported_features = features;
        if (sign_in.users != nullptr) {
            response.api_keys.push_back({17, 0, 1});
            response.api_keys.push_back({36, 0, 2});
        }
        for (const auto& [key, handler] : more_apis) {
            response.api_keys.push_back({static_cast<std::int16_t>(key), 0, 0});
        }
        std::int16_t version = start.api_version;
        if (version > api_versions_max) {
            response.error_code = ErrorCode::kUnsupportedVersion;
            version = 0;
        }
        return frame_of(start, response, version);
    }

    std::optional<Frame> metadata(const protocol::RequestStart& start, protocol::Reader& reader) {
        const auto request = protocol::MetadataRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        protocol::MetadataResponse response;
        response.brokers.push_back({.node_id = 1, .host = endpoint.host, .port = endpoint.port});
        if (successor != nullptr) {
            const port::Endpoint& other = successor->endpoint;
            response.brokers.push_back({.node_id = 2, .host = other.host, .port = other.port});
        }
        const std::int32_t leader = successor == nullptr ? 1 : 2;
        for (const auto& asked : request->topics.value()) {
            const std::string name = asked.name.value_or("");
            auto& topic = response.topics.emplace_back();
            topic.name = name;
            const auto found = topics.find(name);
            if (found == topics.end()) {
                topic.error_code = ErrorCode::kUnknownTopicOrPartition;
                continue;
            }
            for (std::size_t i = 0; i < found->second.size(); ++i) {
                auto& partition = topic.partitions.emplace_back();
                partition.partition_index = static_cast<std::int32_t>(i);
                partition.leader_id = found->second[i].has_leader ? leader : -1;
                partition.leader_epoch = 3;
            }
        }
        return frame_of(start, response, start.api_version);
    }

    std::optional<Frame> init_producer_id(const protocol::RequestStart& start,
                                          protocol::Reader& reader) {
        if (auto answer = transactions.init_producer_id(start, reader)) return *std::move(answer);
        protocol::InitProducerIdResponse response;
        response.producer_id = next_producer_id++;
        return frame_of(start, response, start.api_version);
    }

    std::optional<Frame> produce(const protocol::RequestStart& start, protocol::Reader& reader) {
        const auto request = protocol::ProduceRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        ++produce_requests;
        ProduceFault fault;
        if (!produce_faults.empty()) {
            fault = produce_faults.front();
            produce_faults.pop_front();
        }
        delay_ = fault.delay;
        protocol::ProduceResponse response;
        for (const auto& topic : request->topic_data) {
            auto& answered = response.responses.emplace_back();
            answered.name = topic.name;
            for (const auto& data : topic.partition_data) {
                auto& answer = answered.partition_responses.emplace_back();
                answer.index = data.index;
                const bool is_rejected = fault.code != ErrorCode::kNone && !fault.appends_first;
                if (!is_rejected) append(topic.name, data, answer);
                if (fault.code != ErrorCode::kNone) answer.error_code = fault.code;
            }
        }
        if (fault.drops_connection) return std::nullopt;
        if (request->acks == 0) return Frame();
        return frame_of(start, response, start.api_version);
    }

    void append(const std::string& topic,
                const protocol::ProduceRequest::PartitionProduceData& data,
                FakePartition::RawResponse& answer) {
        const auto found = topics.find(topic);
        if (successor != nullptr) {
            answer.error_code = ErrorCode::kNotLeaderOrFollower;
        } else if (found == topics.end()) {
            answer.error_code = ErrorCode::kUnknownTopicOrPartition;
        } else {
            found->second.at(static_cast<std::size_t>(data.index))
                .append(data.records.view(), answer);
        }
    }

    std::optional<Frame> fetch(const protocol::RequestStart& start, protocol::Reader& reader) {
        const auto request = protocol::FetchRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        protocol::FetchResponse response;
        std::vector<std::vector<std::uint8_t>> bytes;
        bytes.reserve(64);
        bool has_records = false;
        for (const auto& topic : request->topics) {
            auto& answered = response.responses.emplace_back();
            answered.topic = topic.topic;
            for (const auto& wanted : topic.partitions) {
                const auto& partition =
                    topics.at(topic.topic).at(static_cast<std::size_t>(wanted.partition));
                auto& answer = answered.partitions.emplace_back();
                answer.partition_index = wanted.partition;
                answer.high_watermark = partition.next_offset;
                answer.last_stable_offset = partition.next_offset;
                if (wanted.fetch_offset > partition.next_offset) {
                    answer.error_code = ErrorCode::kOffsetOutOfRange;
                }
                const bool is_full = fetches_one_partition && has_records;
                auto& records = bytes.emplace_back(is_full ? std::vector<std::uint8_t>()
                                                           : partition.read(wanted.fetch_offset));
                has_records = has_records || !records.empty();
                if (damages_fetches && !records.empty()) records[record::kBatchHeaderSize + 2] ^= 1;
                answer.records = ByteView(records);
            }
        }
        return frame_of(start, response, start.api_version);
    }

    std::optional<Frame> list_offsets(const protocol::RequestStart& start,
                                      protocol::Reader& reader) {
        const auto request = protocol::ListOffsetsRequest::decode(reader, start.api_version);
        if (!request) return std::nullopt;
        protocol::ListOffsetsResponse response;
        for (const auto& topic : request->topics) {
            auto& answered = response.topics.emplace_back();
            answered.name = topic.name;
            for (const auto& wanted : topic.partitions) {
                const auto& partition =
                    topics.at(topic.name).at(static_cast<std::size_t>(wanted.partition_index));
                auto& answer = answered.partitions.emplace_back();
                answer.partition_index = wanted.partition_index;
                answer.offset = wanted.timestamp == -2 ? 0 : partition.next_offset;
            }
        }
        return frame_of(start, response, start.api_version);
    }

    port::Ports& ports_;
    Duration delay_;  ///< the delay of the last response built
};

}  // namespace dlog::client::test
