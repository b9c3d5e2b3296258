#include "actors/caller.h"

#include <cstdint>
#include <vector>

#include "actors/topics.h"
#include "base/hex.h"
#include "base/key_partition.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/consumer/record_cursor.h"
#include "client/producer/single_record.h"
#include "port/entropy.h"

namespace dlog::actors {

using client::Result;
using port::Task;

namespace {

/// An empty `request` sends a message without a reply. Returns the record's offset.
Task<std::expected<Offset, CallError>> send_message(client::Cluster* cluster,
                                                    const Message* message, std::int32_t shard,
                                                    std::string request) {
    std::vector<record::RecordHeader> headers;
    if (!request.empty()) headers.push_back({as_bytes(kRequestHeader), as_bytes(request)});
    if (!message->reply_to.empty())
        headers.push_back({as_bytes("actor-reply-to"), as_bytes(message->reply_to)});
    const client::ProducerConfig config{.delivery_timeout = cluster->config().request_timeout,
                                        .may_create_topics = false};
    const client::ProducerRecord record{.topic = message->type,
                                        .partition = shard,
                                        .key = as_bytes(message->key),
                                        .value = as_bytes(message->value),
                                        .headers = headers};
    bool is_unknown = false;
    const auto written = co_await client::write_single(*cluster, config, record, &is_unknown);
    if (written) co_return written->offset;
    using enum CallError::Delivery;
    co_return unexpected(CallError(written.error(), is_unknown ? kUnknown : kNotSent));
}

/// Any sender can copy a request's id, but not the position of its record.
bool names_position(const record::Record& reply, std::string_view position) {
    for (record::RecordHeaders rest = reply.headers; rest.count() > 0;) {
        const record::RecordHeader header = rest.next();
        if (as_text(header.key) == "actor-position")
            return header.value && as_text(*header.value) == position;
    }
    return false;
}

Task<Result<Reply>> await_reply(client::Cluster* cluster, client::Fetcher* fetcher,
                                std::string request, std::string position) {
    const Instant deadline = cluster->default_deadline();
    while (cluster->ports().clock.now() < deadline) {
        DLOG_CO_TRY_ASSIGN(const auto polled, co_await fetcher->poll(deadline));
        for (const client::Fetched& fetched : polled) {
            if (fetched.error) co_return unexpected(*fetched.error);
            client::RecordCursor cursor(fetched);
            while (true) {
                DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
                if (record == nullptr) break;
                if (!record->key || as_text(*record->key) != request) continue;
                if (!names_position(*record, position)) continue;
                if (auto reply = parse_reply(as_text(record->value.value_or(ByteView()))))
                    co_return *std::move(reply);
                co_return client::refused("the actor's reply is invalid");
            }
        }
    }
    co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut, .detail = "no reply"});
}

}  // namespace

Task<std::expected<void, CallError>> tell(client::Cluster& cluster, Message message) {
    DLOG_CO_TRY_ASSIGN(const std::int32_t shards, co_await count_shards(cluster, message.type));
    const std::int32_t shard = partition_for_key(as_bytes(message.key), shards);
    DLOG_CO_TRY(co_await send_message(&cluster, &message, shard, ""));
    co_return {};
}

Task<std::expected<Reply, CallError>> ask(client::Cluster& cluster, Message message) {
    DLOG_CO_TRY_ASSIGN(const std::int32_t shards, co_await count_shards(cluster, message.type));
    const std::int32_t shard = partition_for_key(as_bytes(message.key), shards);
    const std::string topic =
        message.reply_to.empty() ? message.type + kRepliesSuffix : message.reply_to;
    const Instant deadline = cluster.default_deadline();
    DLOG_CO_TRY_ASSIGN(const auto replies, co_await cluster.shape_of(topic, deadline));
    const std::vector<std::int32_t> partition(
        1, shard % static_cast<std::int32_t>(replies->partitions.size()));
    // The position is taken first, because the reply may be written before the send returns.
    DLOG_CO_TRY_ASSIGN(const auto ends, co_await client::list_offsets(
                                            cluster, topic, partition, client::kLatestOffset,
                                            deadline, client::Isolation::kReadCommitted));
    const std::string request = hex(random_bytes<16>(cluster.ports().entropy));
    DLOG_CO_TRY_ASSIGN(const Offset offset,
                       co_await send_message(&cluster, &message, shard, request));
    const std::string position = std::to_string(shard) + '/' + std::to_string(offset.value);
    client::Fetcher fetcher(cluster, {.isolation = client::Isolation::kReadCommitted});
    fetcher.assign(topic, partition.front(), ends.at(0).offset);
    auto reply = co_await await_reply(&cluster, &fetcher, request, position);
    co_await fetcher.close();
    if (!reply) co_return unexpected(CallError(reply.error(), CallError::Delivery::kSent));
    co_return *std::move(reply);
}

}  // namespace dlog::actors
