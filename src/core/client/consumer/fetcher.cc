#include "client/consumer/fetcher.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "client/partition_text.h"
#include "client/snapshot.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/fetch.h"
#include "record/error.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

/// Later Fetch versions identify topics by id, and this client reliably knows only their names.
constexpr std::int16_t kLastFetchWithNames = 12;

/// A broker without cuts would take kReadCut for kReadUncommitted. Its ranges end at the last
/// stable offset, so kReadCommitted reaches all of their records.
Isolation isolation_for(const Connection& connection, const FetcherConfig& config) {
    if (config.isolation != Isolation::kReadCut) return config.isolation;
    return has_cuts(connection) ? Isolation::kReadCut : Isolation::kReadCommitted;
}

}  // namespace

void Fetcher::assign(std::string topic, std::int32_t partition, Offset from, CutFilter cut) {
    // A user controls the length of this list, and a node's core searches it for each batch.
    std::ranges::sort(cut.excluded, {}, [](const CutFilter::Excluded& one) {
        return std::pair(one.producer, one.first);
    });
    places_[{std::move(topic), partition}] = {.position = from, .cut = std::move(cut)};
}

void Fetcher::unassign(const std::string& topic, std::int32_t partition) {
    places_.erase({topic, partition});
}

void Fetcher::seek(const std::string& topic, std::int32_t partition, Offset from) {
    const auto found = places_.find({topic, partition});
    DLOG_ASSERT(found != places_.end(), topic, partition);
    found->second.position = from;
    found->second.rests = false;
}

void Fetcher::set_paused(const std::string& topic, std::int32_t partition, bool is_paused) {
    const auto found = places_.find({topic, partition});
    DLOG_ASSERT(found != places_.end(), topic, partition);
    found->second.is_paused = is_paused;
}

void Fetcher::watch_partitions(std::string topic, std::int32_t first) {
    watched_[std::move(topic)] = first < 0 ? INT32_MAX : first;
}

std::vector<bool> Fetcher::follow_ranges(const std::string& name, const TopicInfo& topic) {
    const auto count = static_cast<std::int32_t>(topic.partitions.size());
    if (const auto watched = watched_.find(name); watched != watched_.end()) {
        for (std::int32_t& next = watched->second; next < std::min(count, topic.ranges->size());)
            new_partitions_.emplace_back(name, next++);
    }
    return topic.ranges->held([&](std::int32_t partition) {
        const auto place = places_.find({name, partition});
        return place == places_.end() ? kNoBarrier : place->second.position;
    });
}

Offset Fetcher::position(const std::string& topic, std::int32_t partition) const {
    const auto found = places_.find({topic, partition});
    DLOG_ASSERT(found != places_.end(), topic, partition);
    return found->second.position;
}

bool Fetcher::has_work() const {
    return std::any_of(places_.begin(), places_.end(), [](const auto& place) {
        return !place.second.rests && !place.second.is_paused;
    });
}

port::Task<Result<std::vector<Fetched>>> Fetcher::poll(Instant deadline) {
    for (Backoff backoff;;) {
        Result<void> asked = co_await fetch_from_idle_leaders(deadline);
        while (asked && !has_answer_ && !is_interrupted_ && !asked_.empty()) {
            static_cast<void>(co_await answered_.wait());
        }
        has_answer_ = false;
        const bool is_wanted_back = std::exchange(is_interrupted_, false);
        if (asked && failure_) asked = unexpected(*std::exchange(failure_, std::nullopt));
        if (!fetched_.empty() || asked || is_wanted_back) co_return std::exchange(fetched_, {});
        if (!asked.error().is_retriable()) co_return unexpected(std::move(asked).error());
        const bool is_in_time = co_await cluster_.pause(backoff, deadline);
        if (!is_in_time) co_return unexpected(std::move(asked).error());
    }
}

void Fetcher::interrupt() {
    is_interrupted_ = true;
    answered_.notify_all();
}

port::Task<void> Fetcher::close() {
    places_.clear();
    interrupt();
    while (gate_.held() > 0) static_cast<void>(co_await gate_.left().wait());
}

port::Task<Result<void>> Fetcher::fetch_from_idle_leaders(Instant deadline) {
    std::vector<Wanted> open;
    for (const auto& [key, place] : places_) {
        if (!place.rests && !place.is_paused) open.push_back({key, place.position, place.served});
    }
    // A broker fills its response in request order, so recently served partitions go last (KIP-74).
    std::ranges::sort(open, {}, [](const Wanted& one) { return std::tie(one.served, one.key); });
    std::map<NodeId, std::vector<Wanted>> by_leader;
    std::optional<Key> without_leader;
    std::map<TopicInfoPtr, std::vector<bool>> held;
    for (Wanted& wanted : open) {
        DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic,
                           co_await cluster_.shape_of(wanted.key.topic, deadline));
        const auto index = static_cast<std::size_t>(wanted.key.partition);
        if (index >= topic->partitions.size()) {
            co_return unexpected(broker_error(ErrorCode::kUnknownTopicOrPartition,
                                              "topic " + wanted.key.topic + " has no partition " +
                                                  std::to_string(wanted.key.partition)));
        }
        if (config_.keeps_key_order && topic->ranges != nullptr) {
            std::vector<bool>& flags = held[topic];
            if (flags.empty()) flags = follow_ranges(wanted.key.topic, *topic);
            if (index >= flags.size() || flags[index]) continue;
        }
        const NodeId leader = topic->partitions[index].leader;
        if (leader.value < 0) {
            without_leader = wanted.key;
            continue;
        }
        if (!asked_.contains(leader)) by_leader[leader].push_back(std::move(wanted));
    }
    for (auto& [leader, wanted] : by_leader) {
        asked_.insert(leader);
        cluster_.ports().spawn.spawn(ask(this, gate_.enter(), leader, std::move(wanted)));
    }
    // A leaderless partition is an error only if no fetch for another partition is in flight.
    if (without_leader && asked_.empty()) {
        co_return unexpected(
            broker_error(ErrorCode::kLeaderNotAvailable,
                         partition_text(without_leader->topic, without_leader->partition)));
    }
    // If all partitions wait for paused ancestors, the caller would poll again without a pause.
    if (!held.empty() && asked_.empty() && !has_answer_)
        static_cast<void>(co_await cluster_.wait(cluster_.config().backoff_min, deadline));
    co_return Result<void>();
}

port::Task<void> Fetcher::ask(Fetcher* self, [[maybe_unused]] port::Gate::Hold hold, NodeId leader,
                              std::vector<Wanted> wanted) {
    std::set<std::string> topics;
    for (const Wanted& one : wanted) topics.insert(one.key.topic);
    auto outcome = co_await self->ask_leader(leader, std::move(wanted));
    if (!outcome) {
        for (const std::string& topic : topics) self->cluster_.forget_topic(topic);
        self->failure_ = std::move(outcome).error();
    }
    self->asked_.erase(leader);
    self->has_answer_ = true;
    self->answered_.notify_all();
}

port::Task<Result<void>> Fetcher::ask_leader(NodeId leader, std::vector<Wanted> wanted) {
    protocol::FetchRequest request;
    request.max_wait_ms = wire_ms(config_.wait_max, 0);
    request.min_bytes = config_.bytes_min;
    request.max_bytes = config_.bytes_max;
    for (const Wanted& one : wanted) {
        if (request.topics.empty() || request.topics.back().topic != one.key.topic) {
            request.topics.emplace_back().topic = one.key.topic;
        }
        auto& partition = request.topics.back().partitions.emplace_back();
        partition.partition = one.key.partition;
        partition.fetch_offset = one.from.value;
        partition.partition_max_bytes = config_.partition_bytes_max;
    }
    DLOG_CO_TRY_ASSIGN(const ConnectionPtr connection,
                       co_await cluster_.connection_to(leader, Lane::kWaits));
    request.isolation_level = static_cast<std::int8_t>(isolation_for(*connection, config_));
    const Instant deadline = cluster_.default_deadline() + config_.wait_max;
    DLOG_CO_TRY_ASSIGN(
        const auto answer,
        co_await connection->call(std::move(request),
                                  {.deadline = deadline, .version_max = kLastFetchWithNames}));
    if (answer->error_code != ErrorCode::kNone) {
        co_return unexpected(broker_error(answer->error_code, "Fetch"));
    }
    std::map<Key, Offset> asked;
    for (Wanted& one : wanted) asked.emplace(std::move(one.key), one.from);
    for (const auto& topic : answer->responses) {
        for (const auto& data : topic.partitions) {
            const Key key{topic.topic, data.partition_index};
            const auto from = asked.find(key);
            const auto place = places_.find(key);
            // Drop the data if the partition was unassigned or repositioned during the fetch.
            if (from == asked.end() || place == places_.end()) continue;
            if (place->second.position != from->second || place->second.rests) continue;
            auto fetched = take_answer(key, answer.frame, data);
            if (fetched) {
                fetched_.push_back(*std::move(fetched));
            } else {
                failure_ = std::move(fetched).error();
                cluster_.forget_topic(key.topic);
            }
        }
    }
    co_return Result<void>();
}

/// Returns only retriable errors. Other errors are stored in `Fetched::error`.
template <class Data>
Result<Fetched> Fetcher::take_answer(const Key& key, const Buffer& frame, const Data& data) {
    Error error = broker_error(data.error_code, partition_text(key.topic, key.partition));
    const bool is_wrong = data.error_code != ErrorCode::kNone;
    const bool may_pass = error.is_retriable() && data.error_code != ErrorCode::kCorruptMessage;
    if (is_wrong && may_pass) return unexpected(std::move(error));
    AbortedTransactions aborted;
    if (data.aborted_transactions) {
        for (const auto& one : *data.aborted_transactions) {
            aborted.add(ProducerId{one.producer_id}, Offset{one.first_offset});
        }
    }
    Fetched fetched = take(key, frame, data.records.view(), std::move(aborted));
    const bool reads_committed = config_.isolation == Isolation::kReadCommitted;
    fetched.high_watermark =
        Offset{reads_committed ? data.last_stable_offset : data.high_watermark};
    fetched.replicated_end = Offset{data.high_watermark};
    fetched.log_start_offset = Offset{data.log_start_offset};
    if (is_wrong) fetched.error = std::move(error);
    if (fetched.error) places_[key].rests = true;
    return fetched;
}

/// Verifies the batch's CRC, and returns whether to hide the batch from the caller.
record::Result<bool> Fetcher::must_skip(const record::BatchSplitter::Item& batch,
                                        AbortedTransactions& aborted, const CutFilter& cut) const {
    DLOG_TRY(record::verify_crc(batch.bytes));
    if (config_.isolation == Isolation::kReadUncommitted || config_.keeps_all_batches) return false;
    DLOG_TRY_ASSIGN(const bool is_skipped, aborted.must_skip(batch.header, batch.bytes));
    return is_skipped || cut.hides(batch.header);
}

/// Validates the batches and advances the partition's position past them. A partial last batch is
/// normal, because the broker truncates the response at a byte limit.
Fetched Fetcher::take(const Key& key, const Buffer& frame, ByteView records,
                      AbortedTransactions aborted) {
    Place& place = places_[key];
    Fetched fetched{.topic = key.topic,
                    .partition = key.partition,
                    .from = place.position,
                    .next_offset = place.position,
                    .frame = frame};
    record::BatchSplitter splitter(records);
    for (bool has_whole = false;; has_whole = true) {
        const auto item = splitter.next();
        const bool is_cut = !item && item.error() == record::Error::kTruncated;
        if (is_cut && (has_whole || records.empty())) break;
        if (item && !item->has_value()) break;
        const record::Result<bool> skips =
            item ? must_skip(**item, aborted, place.cut) : unexpected(item.error());
        if (!skips) {
            fetched.error =
                Error{.kind = ErrorKind::kCorrupt,
                      .detail = partition_text(key.topic, key.partition) + " at offset " +
                                std::to_string(fetched.next_offset.value) + ": " +
                                std::string(record::error_text(skips.error()))};
            break;
        }
        if (!*skips) fetched.batches.push_back((*item)->bytes);
        fetched.next_offset = std::max(fetched.next_offset, (*item)->header.next_offset());
        fetched.last_epoch = (*item)->header.leader_epoch;
    }
    place.position = fetched.next_offset;
    if (!records.empty()) place.served = ++last_served_;
    return fetched;
}

}  // namespace dlog::client
