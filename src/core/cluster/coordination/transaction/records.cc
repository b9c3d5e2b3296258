#include "coordination/transaction/records.h"

#include <cstdint>
#include <utility>

#include "coordination/group/records.h"
#include "coordination/messages/transaction_records.h"

namespace dlog::coordination::transaction {

namespace {

/// The version that Kafka writes with transaction.version 1 and 2.
constexpr std::int16_t kValueVersion = 1;

TransactionLogKey key_of(std::string_view transactional_id) {
    return {.transactional_id = std::string(transactional_id)};
}

std::expected<Transaction, std::string> state_in(const TransactionLogValue& value) {
    if (value.transaction_status < 0 || value.transaction_status >= kStateCount) {
        return std::unexpected("unknown transaction state " +
                               std::to_string(value.transaction_status));
    }
    if (value.producer_id < 0 || value.producer_epoch < -1)
        return std::unexpected("negative producer id or epoch");
    if (!is_hybrid_time(value.commit_time)) return std::unexpected("invalid commit timestamp");
    Transaction state{.producer = {.id = ProducerId(value.producer_id),
                                   .epoch = ProducerEpoch(value.producer_epoch)},
                      .previous_id = ProducerId(value.previous_producer_id),
                      .next_id = ProducerId(value.next_producer_id),
                      .timeout_ms = value.transaction_timeout_ms,
                      .state = static_cast<State>(value.transaction_status),
                      .started = Timestamp{value.transaction_start_timestamp_ms},
                      .updated = Timestamp{value.transaction_last_update_timestamp_ms},
                      .client_version = value.client_transaction_version,
                      .commit_time = HybridTime(value.commit_time)};
    if (!value.transaction_partitions) return state;
    for (const auto& topic : *value.transaction_partitions) {
        state.partitions[{topic.topic, topic.topic_id}].insert(topic.partition_ids.begin(),
                                                               topic.partition_ids.end());
    }
    return state;
}

}  // namespace

LogRecord record_of(std::string_view transactional_id, const Transaction& state) {
    TransactionLogValue value{
        .producer_id = state.producer.id.value,
        .previous_producer_id = state.previous_id.value,
        .next_producer_id = state.next_id.value,
        .producer_epoch = state.producer.epoch.value,
        .transaction_timeout_ms = state.timeout_ms,
        .transaction_status = static_cast<std::int8_t>(state.state),
        .transaction_partitions = std::nullopt,
        .transaction_last_update_timestamp_ms = state.updated.ms,
        .transaction_start_timestamp_ms = state.started.ms,
        .client_transaction_version = state.client_version,
        .commit_time = state.commit_time.value,
    };
    if (state.state != State::kEmpty) {
        auto& topics = value.transaction_partitions.emplace();
        for (const auto& [topic, numbers] : state.partitions) {
            topics.push_back({.topic = topic.name,
                              .partition_ids = {numbers.begin(), numbers.end()},
                              .topic_id = topic.id});
        }
    }
    return make_record(key_of(transactional_id), value, kValueVersion);
}

LogRecord tombstone_of(std::string_view transactional_id) {
    return tombstone(key_of(transactional_id));
}

std::size_t record_bytes(std::string_view transactional_id, const Partitions& partitions) {
    constexpr std::size_t kFieldBytes = 128;
    constexpr std::size_t kTopicBytes = 40;
    std::size_t bytes = kFieldBytes + transactional_id.size();
    for (const auto& [topic, numbers] : partitions) {
        bytes += kTopicBytes + topic.name.size() + numbers.size() * sizeof(std::int32_t);
    }
    return bytes;
}

std::expected<Decoded, std::string> decode_record(ByteView key, std::optional<ByteView> value) {
    protocol::Reader reader(key);
    std::int16_t type = 0;
    reader.read(type);
    if (!reader.ok() || type != TransactionLogKey::kId) {
        return std::unexpected("record type " + std::to_string(type) + " is unknown");
    }
    auto id = decode_key<TransactionLogKey>(reader.rest());
    if (!id) return std::unexpected("invalid key: " + id.error());
    Decoded decoded{.transactional_id = std::move(id->transactional_id), .state = std::nullopt};
    if (!value) return decoded;
    const auto fields = decode_value<TransactionLogValue>(*value);
    if (!fields) return std::unexpected("invalid value: " + fields.error());
    auto state = state_in(*fields);
    if (!state) return std::unexpected("invalid value: " + state.error());
    decoded.state = *std::move(state);
    return decoded;
}

}  // namespace dlog::coordination::transaction
