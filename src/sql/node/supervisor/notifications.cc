#include "supervisor/notifications.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "access/tenant.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "base/utf8.h"
#include "client/admin/admin.h"
#include "contract/node.h"
#include "partition/decode_offload.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/time_slice.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"
#include "wire/output.h"

namespace dlog::supervisor {

namespace {

/// The approximate memory overhead per queued message.
constexpr std::size_t kMessageCost = 64;
constexpr std::size_t kTakenBytes = 1 << 20;
constexpr Duration kCatchUpMax = milliseconds(250);
/// The fetch long-poll time. New records complete the fetch immediately.
constexpr Duration kFetchWait = seconds(5);

/// Validates a payload, because Kafka clients can write values that NOTIFY would reject.
bool is_payload(std::string_view text) {
    if (text.size() > contract::kPayloadBytesMax) return false;
    while (!text.empty()) {
        const char32_t code = take_character(text).code;
        if (code == 0 || code == kNoCharacter) return false;
    }
    return true;
}

std::int32_t sender_of(record::RecordHeaders headers) {
    std::int32_t process = 0;
    while (headers.count() > 0) {
        const record::RecordHeader header = headers.next();
        if (as_text(header.key) != contract::kSenderHeader || !header.value) continue;
        process = parse_prefix(as_text(*header.value), process);
    }
    return process;
}

/// Returns the topic's last stable offset, or its high watermark.
port::Task<client::Result<std::int64_t>> find_end(InternalClient* client, std::string topic,
                                                  client::Isolation isolation, Instant deadline) {
    const port::Gate::Hold hold = client->users().enter();
    std::vector<std::int32_t> partitions = {0};
    DLOG_CO_TRY_ASSIGN(const auto ends, co_await client::list_offsets(
                                            client->cluster(), topic, std::move(partitions),
                                            client::kLatestOffset, deadline, isolation));
    co_return ends.at(0).offset.value;
}

}  // namespace

port::Task<contract::Result<void>> provide_notifications_topic(InternalClient* client,
                                                               std::string topic) {
    std::vector<client::NewTopic> topics;
    // Retention is short, because only Kafka clients can read old notifications.
    topics.push_back({.name = std::move(topic),
                      .partition_count = 1,
                      .configs = {{"retention.ms", "3600000"}, {"segment.ms", "3600000"}}});
    const port::Gate::Hold hold = client->users().enter();
    const auto created = co_await client::create_topics(client->cluster(), std::move(topics),
                                                        client->cluster().default_deadline());
    const client::Result<void> result =
        created ? created->at(0).result : std::unexpected(created.error());
    if (result || result.error().code == protocol::ErrorCode::kTopicAlreadyExists) co_return {};
    co_return std::unexpected(client->error_of(result.error()));
}

Notifications::Notifications(node::Core& core, const InternalAccess& access,
                             std::string_view tenant)
    : core_(core),
      access_(access),
      topic_name_(access::in_tenant(tenant, kNotificationsTopicName)),
      waiting_bytes_max_(tenant.empty() ? kCoreBytesMax : kListenerBytesMax) {}

std::string Notifications::topic_id() const {
    const node::TopicView* const topic = core_.view->find(topic_name());
    return topic == nullptr ? std::string() : id_text(topic->topic->id);
}

port::Task<contract::Result<void>> Notifications::listen(ListenerPtr listener, std::string channel,
                                                         InternalClient* client) {
    if (listener->channels.contains(channel)) co_return {};
    if (listener->channels.size() >= kChannelsMax) {
        co_return contract::fail(
            sqlstate::kProgramLimitExceeded,
            "a session can listen on at most " + std::to_string(kChannelsMax) + " channels");
    }
    const EndAtInterrupt watch(*client);
    const auto end = co_await find_end(client, topic_name(), client::Isolation::kReadCommitted,
                                       client->cluster().default_deadline());
    if (!end) co_return std::unexpected(client->error_of(end.error()));
    listener->channels.emplace(channel, *end);
    by_channel_[channel].insert(listener);
    listeners_.insert(std::move(listener));
    if (follower_ == nullptr) {
        follower_ = std::make_shared<Follower>(core_, access_);
        follower_->topic_id = topic_id();
        follower_->position = *end;
        core_.ports.spawn.spawn(follow(follower_));
    }
    co_return {};
}

void Notifications::unlisten(const ListenerPtr& listener, const std::string& channel) {
    const auto found = by_channel_.find(channel);
    if (found == by_channel_.end() || found->second.erase(listener) == 0) return;
    if (found->second.empty()) by_channel_.erase(found);
    listener->channels.erase(channel);
    // The channel name starts at byte 9, after the message type, length and sender.
    const std::string name = channel.substr(0, channel.find('\0')) + '\0';
    std::erase_if(listener->waiting, [&](const Buffer& message) {
        if (!as_text(message.view()).substr(9).starts_with(name)) return false;
        listener->waiting_bytes -= message.size() + kMessageCost;
        waiting_bytes_ -= message.size() + kMessageCost;
        return true;
    });
    if (listener->channels.empty()) listeners_.erase(listener);
    if (listeners_.empty()) std::exchange(follower_, nullptr)->client.end();
}

void Notifications::remove(const ListenerPtr& listener) {
    waiting_bytes_ -= std::exchange(listener->waiting_bytes, 0);
    listener->waiting.clear();
    while (!listener->channels.empty())
        unlisten(listener, std::string(listener->channels.begin()->first));
}

port::Task<void> Notifications::catch_up(InternalClient* client) {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kCatchUpMax;
    if (topic_id().empty()) co_return;
    // A commit returns even if an earlier, still open transaction hides it from the follower.
    const auto end =
        co_await find_end(client, topic_name(), client::Isolation::kReadUncommitted, deadline);
    while (end && follower_ != nullptr && follower_->position < *end &&
           co_await moved_.wait_until(clock, deadline)) {
    }
}

Buffer Notifications::take(Listener& listener) {
    wire::Output output;
    while (!listener.waiting.empty() && output.size() < kTakenBytes) {
        const std::size_t cost = listener.waiting.front().size() + kMessageCost;
        output.bytes(listener.waiting.front().view());
        listener.waiting.pop_front();
        listener.waiting_bytes -= cost;
        waiting_bytes_ -= cost;
    }
    return output.take();
}

port::Task<void> Notifications::follow(std::shared_ptr<Follower> follower) {
    const port::Gate::Hold hold = core_.work.enter();
    while (!follower->client.is_ended()) {
        const std::string id = topic_id();
        if (!id.empty() && std::exchange(follower->topic_id, id) != id) {
            // The topic was deleted and recreated, so all its records are new.
            follower->client.cluster().forget_topic(topic_name());
            follower->position = 0;
            for (const ListenerPtr& listener : listeners_) {
                for (auto& [channel, first] : listener->channels) first = 0;
            }
        }
        if (!id.empty()) co_await fetch(follower.get());
        if (!follower->client.is_ended())
            co_await port::sleep_for(core_.ports.clock, kRemoteRetryPause);
    }
    co_await follower->client.close();
}

port::Task<void> Notifications::fetch(Follower* follower) {
    client::Cluster& cluster = follower->client.cluster();
    client::Fetcher fetcher(
        cluster, {.wait_max = kFetchWait, .isolation = client::Isolation::kReadCommitted});
    fetcher.assign(topic_name(), 0, Offset(follower->position));
    for (;;) {
        const auto answers =
            co_await fetcher.poll(core_.ports.clock.now() + kRemoteRetryPause + kFetchWait);
        if (!answers || follower->client.is_ended() || topic_id() != follower->topic_id) break;
        if (answers->empty()) {
            follower->position = fetcher.position(topic_name(), 0).value;
            moved_.notify_all();
            continue;
        }
        const client::Fetched& fetched = answers->front();
        port::TimeSlice slice;
        for (const ByteView batch : fetched.batches) {
            co_await slice.yield_if_due(core_.ports);
            if (!follower->client.is_ended()) deliver(batch, fetched.from);
        }
        follower->position = std::max(fetched.next_offset, fetched.from).value;
        if (fetched.error) {
            // Retention has deleted the fetch position, or the log has been truncated.
            if (fetched.log_start_offset > fetched.from)
                follower->position = fetched.log_start_offset.value;
            break;
        }
        moved_.notify_all();
    }
    co_await fetcher.close();
}

void Notifications::deliver(ByteView batch, Offset from) {
    std::set<ListenerPtr> changed;
    record::ReaderScratch scratch;
    // NOTIFY writes smaller batches, but a Kafka client can write to the topic too.
    scratch.decompressed_bytes_max = partition::kDecodedOnLoopBytes;
    auto reader = record::BatchReader::open(batch, scratch);
    if (!reader) {
        core_.ports.log.warn("skipped a batch of notifications",
                             {{"reason", record::error_text(reader.error())}});
    }
    for (record::Record record; reader && reader->next(record).value_or(false);) {
        if (record.offset >= from) deliver(record, changed);
    }
    for (const ListenerPtr& listener : changed) {
        // Copy the callback, because the session may end during the call and reset it.
        if (const std::function<void()> tell = listener->on_change) tell();
    }
}

void Notifications::deliver(const record::Record& record, std::set<ListenerPtr>& changed) {
    const auto found = record.key ? by_channel_.find(as_text(*record.key)) : by_channel_.end();
    const std::string_view payload = as_text(record.value.value_or(ByteView()));
    if (found == by_channel_.end() || !is_payload(payload)) return;
    wire::Output output;
    output.begin('A');
    output.number(sender_of(record.headers));
    output.c_string(std::string_view(found->first).substr(0, found->first.find('\0')));
    output.c_string(payload);
    output.end();
    const Buffer message = Buffer::copy_of(output.view());
    for (const ListenerPtr& listener : found->second) {
        if (listener->has_overflowed || record.offset.value < listener->channels.at(found->first))
            continue;
        listener->waiting.push_back(message);
        listener->waiting_bytes += message.size() + kMessageCost;
        waiting_bytes_ += message.size() + kMessageCost;
        changed.insert(listener);
        if (listener->waiting_bytes > kListenerBytesMax) overflow(*listener);
    }
    while (waiting_bytes_ > waiting_bytes_max_) {
        const ListenerPtr& slowest =
            *std::ranges::max_element(listeners_, {}, &Listener::waiting_bytes);
        overflow(*slowest);
        changed.insert(slowest);
    }
}

void Notifications::overflow(Listener& listener) {
    waiting_bytes_ -= std::exchange(listener.waiting_bytes, 0);
    listener.waiting.clear();
    listener.has_overflowed = true;
}

}  // namespace dlog::supervisor
