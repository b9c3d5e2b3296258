#include "registry/append.h"

#include <optional>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/consumer/record_cursor.h"
#include "port/clock.h"
#include "protocol/messages/produce.h"
#include "record/builder.h"
#include "record/expectation.h"
#include "schema/live.h"

namespace dlog::registry {

namespace {

using confluent::Code;
using confluent::EncodedRecord;

Buffer conditional_batch(const std::vector<EncodedRecord>& records, Offset end, Timestamp now) {
    const std::string offset = std::to_string(end.value);
    const record::RecordHeader condition{as_bytes(schema::kExpectEndHeader), as_bytes(offset)};
    record::BatchBuilder builder({});
    for (const auto& [key, value] : records) {
        builder.append(now, as_bytes(key), value ? std::optional(as_bytes(*value)) : std::nullopt,
                       std::span(&condition, builder.record_count() == 0 ? 1 : 0));
    }
    auto batch = builder.build();
    DLOG_ASSERT(batch.has_value(), records.size());
    return *std::move(batch);
}

/// Sends the batch once. Returns false if its condition fails.
port::Task<client::Result<bool>> produce_once(client::Cluster* cluster, std::string name,
                                              Buffer batch, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto topic, co_await cluster->topic(name, false, deadline));
    DLOG_CO_TRY_ASSIGN(const auto leader,
                       co_await cluster->connection_to(topic->partitions.front().leader));
    protocol::ProduceRequest request{
        .acks = -1, .timeout_ms = client::wire_ms(deadline - cluster->ports().clock.now())};
    request.topic_data.push_back({.name = name, .topic_id = topic->id});
    request.topic_data.back().partition_data.push_back({.records = batch.view()});
    DLOG_CO_TRY_ASSIGN(const auto response,
                       co_await leader->call(std::move(request), {.deadline = deadline}));
    const auto& outcome = response->responses.at(0).partition_responses.at(0);
    if (outcome.error_code == protocol::ErrorCode::kNone) co_return true;
    std::string message = outcome.error_message.value_or("");
    if (record::find_conflict(message)) co_return false;
    co_return unexpected(client::broker_error(outcome.error_code, std::move(message)));
}

port::Task<client::Result<bool>> is_in_log(client::Cluster* cluster, std::string topic, Offset at,
                                           const std::vector<EncodedRecord>* records) {
    DLOG_CO_TRY_ASSIGN(const auto fetched, co_await client::fetch_once(cluster, topic, 0, at));
    client::RecordCursor cursor(fetched);
    for (const auto& [key, value] : *records) {
        DLOG_CO_TRY_ASSIGN(const record::Record* found, cursor.next());
        if (found == nullptr || as_text(found->key.value_or(ByteView())) != key ||
            (found->value ? std::optional(as_text(*found->value)) : std::nullopt) != value) {
            co_return false;
        }
    }
    co_return true;
}

}  // namespace

std::unexpected<confluent::Error> unavailable(const client::Error& error) {
    return fail(Code::kStoreError, "The topic _schemas is not available: " + error.text() + ".");
}

port::Task<confluent::Result<bool>> append_at(client::Cluster* cluster, std::string topic,
                                              Offset end, std::vector<EncodedRecord> records,
                                              Instant deadline) {
    const Buffer batch = conditional_batch(records, end, cluster->ports().clock.wall_now());
    Backoff backoff;
    for (bool is_retry = false;; is_retry = true) {
        auto written = co_await produce_once(cluster, topic, batch, deadline);
        if (is_retry && written && !*written) {
            written = co_await is_in_log(cluster, topic, end, &records);
        }
        if (written) co_return *written;
        const client::Error& error = written.error();
        if (!is_retry && error.kind == client::ErrorKind::kBroker && !error.is_retriable()) {
            co_return fail(Code::kNotPermitted,
                           "The topic _schemas rejected the change: " + error.text() + ".");
        }
        cluster->forget_topic(topic);
        if (!error.is_retriable() || !co_await cluster->pause(backoff, deadline)) {
            co_return fail(Code::kUnknownOutcome,
                           "The change may or may not have been made: " + error.text() + ".");
        }
    }
}

}  // namespace dlog::registry
