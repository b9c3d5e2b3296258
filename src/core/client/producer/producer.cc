#include "client/producer/producer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "client/producer/accumulator.h"
#include "client/producer/batch_queue.h"
#include "client/producer/partitioner.h"
#include "client/producer/produce_call.h"
#include "client/producer/send_tracer.h"
#include "client/producer/transactions.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/produce.h"

namespace dlog::client {

using protocol::ErrorCode;

namespace {

/// The size of a record without its key and value: varints, the two attributes, and a share of the
/// batch header.
constexpr std::size_t kRecordOverhead = 32;

/// The batches of one produce request.
struct RequestBatches {
    struct Item {
        BatchQueue* queue = nullptr;
        PendingBatchPtr batch;
    };
    std::vector<Item> items;
    std::size_t size_bytes = 0;
};

ProduceCall request_of(const RequestBatches& request_batches, std::vector<Buffer>& externals) {
    ProduceCall request;
    std::map<std::string_view, std::size_t> places;
    for (const RequestBatches::Item& item : request_batches.items) {
        const auto [place, is_new] =
            places.try_emplace(item.queue->topic, request.topic_data.size());
        if (is_new) request.topic_data.emplace_back().name = item.queue->topic;
        const auto token = static_cast<std::uint32_t>(externals.size());
        request.topic_data[place->second].partition_data.push_back(
            {.index = item.queue->partition,
             .records = protocol::Records::external(item.batch->bytes.size(), token)});
        externals.push_back(item.batch->bytes);
    }
    return request;
}

/// For each batch of a request, in order: the offset of its first record, or its error.
using Outcomes = std::vector<Result<Offset>>;

Outcomes outcomes_of(const RequestBatches& request_batches,
                     const protocol::ProduceResponse& response) {
    std::map<std::pair<std::string_view, std::int32_t>, std::size_t> places;
    for (std::size_t i = 0; i < request_batches.items.size(); ++i) {
        const BatchQueue& queue = *request_batches.items[i].queue;
        places[{queue.topic, queue.partition}] = i;
    }
    Outcomes outcomes(request_batches.items.size(),
                      unexpected(Error{.kind = ErrorKind::kBadResponse,
                                       .detail = "Produce: the response omits a partition"}));
    for (const auto& topic : response.responses) {
        for (const auto& partition : topic.partition_responses) {
            const auto place = places.find({topic.name, partition.index});
            if (place == places.end()) continue;
            if (partition.error_code == ErrorCode::kNone) {
                outcomes[place->second] = Offset{partition.base_offset};
            } else {
                outcomes[place->second] = unexpected(
                    broker_error(partition.error_code, partition.error_message.value_or("")));
            }
        }
    }
    return outcomes;
}

/// Adds the request's batches and their outcomes.
SentRequest with_batches(SentRequest sent, const RequestBatches& request_batches,
                         const Result<Outcomes>& outcomes) {
    sent.batch_count = request_batches.items.size();
    sent.size_bytes = request_batches.size_bytes;
    sent.gathered = sent.sent;
    if (!outcomes) sent.error = &outcomes.error();
    for (std::size_t i = 0; i < request_batches.items.size(); ++i) {
        const RequestBatches::Item& item = request_batches.items[i];
        sent.record_count += item.batch->record_count();
        sent.gathered = std::min(sent.gathered, item.batch->created_at);
        const bool fails_first = sent.error == nullptr && !(*outcomes)[i];
        if (i > 0 && !fails_first) continue;
        if (fails_first) sent.error = &(*outcomes)[i].error();
        sent.topic = item.queue->topic;
        sent.partition = item.queue->partition;
        sent.tries = item.batch->tries;
    }
    return sent;
}

port::Task<Result<Outcomes>> send_request(ConnectionPtr connection, ProduceCall request,
                                          CallOptions options,
                                          const RequestBatches* request_batches) {
    if (request.acks == static_cast<std::int16_t>(Acks::kNone)) {
        DLOG_CO_TRY(co_await connection->send(std::move(request), std::move(options)));
        co_return Outcomes(request_batches->items.size(), Result<Offset>(kNoOffset));
    }
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), std::move(options)));
    co_return outcomes_of(*request_batches, answer.message);
}

}  // namespace

std::size_t ProducerRecord::estimated_bytes() const {
    std::size_t bytes = kRecordOverhead;
    if (key) bytes += key->size();
    if (value) bytes += value->size();
    for (const record::RecordHeader& header : headers) {
        bytes += header.key.size() + (header.value ? header.value->size() : 0) + 10;
    }
    return bytes;
}

bool is_disk_full(const Error& error) {
    return error.code == ErrorCode::kKafkaStorageError && error.detail.contains("disk is full");
}

bool leaves_unknown(const Error& error) {
    switch (error.kind) {
        case ErrorKind::kDisconnected:
        case ErrorKind::kTimedOut:
        case ErrorKind::kBadResponse:
        case ErrorKind::kClosed:
            return true;
        case ErrorKind::kBroker:
            // A leader that loses its leadership or its disk returns the same error whether or not
            // it has appended the batch.
            return error.code == ErrorCode::kRequestTimedOut ||
                   error.code == ErrorCode::kNotLeaderOrFollower ||
                   error.code == ErrorCode::kKafkaStorageError ||
                   error.code == ErrorCode::kNotEnoughReplicasAfterAppend ||
                   error.code == ErrorCode::kUnknownServerError;
        default:
            return false;
    }
}

Error too_large(std::size_t record_bytes) {
    return {.kind = ErrorKind::kBadRequest,
            .detail = "a record of " + std::to_string(record_bytes) + " bytes"};
}

Error no_such_partition(const ProducerRecord& record, std::int32_t partition_count) {
    return {.kind = ErrorKind::kBadRequest,
            .detail = "topic " + std::string(record.topic) + " has " +
                      std::to_string(partition_count) + " partitions, so there is no partition " +
                      std::to_string(record.partition)};
}

class Producer::Impl final : public TransactionalSender {
  public:
    Impl(Cluster& cluster, const ProducerConfig& config, DeliveryListener& listener)
        : cluster_(cluster), ports_(cluster.ports()), config_(config), listener_(listener) {
        if (!config.transactional_id.empty()) {
            DLOG_ASSERT(config.is_idempotent);
            transactions_ = std::make_unique<Transactions>(cluster, config.transactional_id,
                                                           config.transaction_timeout, *this);
        }
        DLOG_ASSERT(!config.is_idempotent || config.acks == Acks::kAll);
        DLOG_ASSERT(config.in_flight_max >= 1 && config.in_flight_max <= 5);
    }

    void start() { ports_.spawn.spawn(run(gate_.enter())); }
    Result<bool> try_send(const ProducerRecord& record);
    void submit(std::vector<PendingBatchPtr> batches);
    HashRangesPtr ranges_of(const TopicInfo& info);
    port::Task<Result<void>> ready(std::string topic);
    port::Task<void> flush() override;
    port::Task<void> close();
    [[nodiscard]] std::uint64_t undelivered_records() const { return undelivered_records_; }
    [[nodiscard]] Transactions* transactions() { return transactions_.get(); }

  private:
    struct TopicState {
        std::unique_ptr<Partitioner> partitioner;
        std::map<std::int32_t, std::unique_ptr<BatchQueue>> queues;
        bool is_learning = false;
        /// The layout in use, and its topic. Only pinned batches wait for its sealed partitions.
        HashRangesPtr ranges;
        TopicId id;
        /// The last layout that was adopted or found to be no newer.
        HashRangesPtr compared;
        /// The layout is a mirror's, and lists partitions that a promotion may drop.
        bool is_layout_ahead = false;
    };
    struct NodeState {
        std::uint32_t in_flight = 0;
        bool is_connecting = false;
        Instant retry_at;
    };

    // These functions add the caller's records to batches.
    [[nodiscard]] TopicState& topic_state(std::string_view name);
    [[nodiscard]] static BatchQueue& queue_of(TopicState& topic, std::string_view name,
                                              std::int32_t partition);
    [[nodiscard]] std::int32_t choose_partition(TopicState& topic, const ProducerRecord& record,
                                                std::size_t record_bytes, std::int32_t count);
    void add(BatchQueue& queue, const ProducerRecord& record, std::size_t record_bytes);

    // These functions follow the splits and merges of a topic with partitioning=range.
    void follow_ranges(TopicState& topic, const TopicInfo& info);
    void enqueue(TopicState& topic, BatchQueue& queue, PendingBatchPtr batch);

    // These functions make up the loop that sends the batches.
    port::Task<void> run(port::Gate::Hold hold);
    [[nodiscard]] Instant send_what_is_due();
    [[nodiscard]] bool is_due(const BatchQueue& queue, Instant now, Instant& wake_at) const;
    void expire(BatchQueue& queue, Instant now);
    [[nodiscard]] bool load(RequestBatches& request_batches, BatchQueue& queue);
    void learn(const std::string& topic);
    void connect(NodeId node);
    port::Task<void> learn_loop(port::Gate::Hold hold, std::string topic);
    port::Task<void> connect_once(port::Gate::Hold hold, NodeId node);
    port::Task<void> get_identity();

    /// Makes the send loop run again, even if it is in the middle of an iteration.
    void wake() override {
        has_news_ = true;
        work_.notify_all();
    }

    // These functions implement the TransactionalSender interface.
    void adopt(const ProducerIdentity& identity) override;
    void reject(const Error& why) override;
    void accept() override { rejection_.reset(); }
    void fail_waiting(const Error& why);

    // These functions send one produce request and handle its response.
    port::Task<void> ship(port::Gate::Hold hold, NodeId node, ConnectionPtr connection,
                          RequestBatches request_batches);
    port::Task<Result<Outcomes>> exchange(ConnectionPtr connection,
                                          const RequestBatches* request_batches);
    void settle(RequestBatches::Item item, Result<Offset> outcome);
    void try_again(RequestBatches::Item item, Error error);
    void succeed(RequestBatches::Item& item, Offset base_offset);
    void fail(const BatchQueue& queue, const PendingBatch& batch, const Error& error);
    void report(const BatchQueue& queue, const PendingBatch& batch, Offset base_offset,
                const Error* error);
    void renumber_all();
    void renumber(BatchQueue& queue);

    Cluster& cluster_;
    const port::Ports& ports_;
    const ProducerConfig config_;
    DeliveryListener& listener_;
    port::Gate gate_;
    std::map<std::string, TopicState, std::less<>> topics_;
    std::map<NodeId, NodeState> nodes_;
    ProducerIdentity identity_;
    bool needs_identity_ = false;
    std::unique_ptr<Transactions> transactions_;  // none without a transactional id
    std::optional<Error> rejection_;              // why records fail instead of being sent
    bool is_reporting_cause_ = false;
    bool is_closing_ = false;
    bool has_news_ = false;
    std::uint64_t requests_in_flight_ = 0;
    std::uint64_t flushers_ = 0;
    std::uint64_t undelivered_records_ = 0;
    std::size_t memory_bytes_ = 0;
    port::Notifier work_;   // signals work for the send loop
    port::Notifier space_;  // signals freed memory or new topic metadata
};

// The functions below add the caller's records to batches.

Result<bool> Producer::Impl::try_send(const ProducerRecord& record) {
    if (is_closing_) return unexpected(Error{.kind = ErrorKind::kClosed});
    if (transactions_ != nullptr) DLOG_TRY(transactions_->state().need_open("send"));
    const std::size_t bytes = record.estimated_bytes();
    if (bytes > kRecordBytesMax) return unexpected(too_large(bytes));
    if (memory_bytes_ > 0 && memory_bytes_ + bytes > config_.memory_bytes_max) return false;
    const TopicInfoPtr info = cluster_.known_topic(record.topic);
    if (info == nullptr) return false;
    const auto count = static_cast<std::int32_t>(info->partitions.size());
    if (record.partition >= count) return unexpected(no_such_partition(record, count));
    TopicState& topic = topic_state(record.topic);
    follow_ranges(topic, *info);
    if (topic.ranges && config_.acks == Acks::kNone) {
        return unexpected(Error{.kind = ErrorKind::kBadRequest,
                                .detail = "a topic with partitioning=range needs acks of 1 or "
                                          "all, or a split would lose records"});
    }
    const std::int32_t partition = choose_partition(topic, record, bytes, count);
    add(queue_of(topic, record.topic, partition), record, bytes);
    return true;
}

Producer::Impl::TopicState& Producer::Impl::topic_state(std::string_view name) {
    auto found = topics_.find(name);
    if (found == topics_.end()) found = topics_.try_emplace(std::string(name)).first;
    return found->second;
}

BatchQueue& Producer::Impl::queue_of(TopicState& topic, std::string_view name,
                                     std::int32_t partition) {
    std::unique_ptr<BatchQueue>& queue = topic.queues[partition];
    if (queue == nullptr) {
        queue = std::make_unique<BatchQueue>();
        queue->topic = name;
        queue->partition = partition;
    }
    return *queue;
}

void Producer::Impl::submit(std::vector<PendingBatchPtr> batches) {
    for (PendingBatchPtr& batch : batches) {
        DLOG_ASSERT(batch->is_sealed && batch->origin != nullptr);
        const AccumulatorPartition& place = *batch->origin;
        TopicState& topic = topic_state(place.topic);
        BatchQueue& queue = queue_of(topic, place.topic, place.partition);
        undelivered_records_ += batch->tags.size();
        memory_bytes_ += batch->memory_bytes;
        if (is_closing_) {
            fail(queue, *batch, {.kind = ErrorKind::kClosed});
            continue;
        }
        enqueue(topic, queue, std::move(batch));
    }
    wake();
}

std::int32_t Producer::Impl::choose_partition(TopicState& topic, const ProducerRecord& record,
                                              std::size_t record_bytes, std::int32_t count) {
    if (record.partition >= 0) return record.partition;
    if (topic.partitioner == nullptr) {
        topic.partitioner = std::make_unique<Partitioner>(
            Partitioning::kMurmur2, cluster_.random().next(), config_.batch_bytes_max);
    }
    if (topic.ranges) return topic.partitioner->next(record.key, record_bytes, *topic.ranges);
    return topic.partitioner->next(record.key, record_bytes, count);
}

void Producer::Impl::add(BatchQueue& queue, const ProducerRecord& record,
                         std::size_t record_bytes) {
    const bool has_open = !queue.waiting.empty() && queue.waiting.back()->bytes.empty() &&
                          !queue.waiting.back()->is_sealed;
    const bool fits = has_open && queue.waiting.back()->builder.size_bytes() + record_bytes <=
                                      config_.batch_bytes_max;
    if (!fits) {
        auto batch = std::make_unique<PendingBatch>(record::BatchSpec{
            .compression = config_.compression, .is_transactional = transactions_ != nullptr});
        batch->created_at = ports_.clock.now();
        batch->number = queue.next_number++;
        queue.waiting.push_back(std::move(batch));
    }
    PendingBatch& batch = *queue.waiting.back();
    const Timestamp timestamp =
        record.timestamp == kNoTimestamp ? ports_.clock.wall_now() : record.timestamp;
    batch.builder.append(timestamp, record.key, record.value, record.headers);
    batch.tags.push_back(record.tag);
    if (record.partition >= 0) batch.is_pinned = true;
    batch.memory_bytes += record_bytes;
    memory_bytes_ += record_bytes;
    ++undelivered_records_;
    // A new batch was started: the previous one is full, or the partition was idle.
    if (!fits) wake();
}

port::Task<Result<void>> Producer::Impl::ready(std::string topic) {
    const Instant deadline = ports_.clock.now() + config_.delivery_timeout;
    if (cluster_.known_topic(topic) == nullptr) {
        const auto info = co_await cluster_.topic(topic, config_.may_create_topics, deadline);
        if (!info) co_return unexpected(info.error());
        co_return Result<void>();
    }
    if (is_closing_) co_return unexpected(Error{.kind = ErrorKind::kClosed});
    if (!co_await space_.wait_until(ports_.clock, deadline)) {
        co_return unexpected(Error{.kind = ErrorKind::kTimedOut,
                                   .detail = "waiting for earlier records to be delivered"});
    }
    co_return Result<void>();
}

port::Task<void> Producer::Impl::flush() {
    ++flushers_;
    wake();
    while (undelivered_records_ > 0 && !is_closing_) static_cast<void>(co_await space_.wait());
    --flushers_;
}

port::Task<void> Producer::Impl::close() {
    is_closing_ = true;
    fail_waiting({.kind = ErrorKind::kClosed});
    wake();
    space_.notify_all();
    if (transactions_ != nullptr) co_await transactions_->close();
    while (gate_.held() > 0) static_cast<void>(co_await gate_.left().wait());
}

// The functions below follow the splits and merges of a topic with partitioning=range.

/// Adopts a newer layout once no batch for a sealed partition may still turn out to be written.
/// Until then, new records queue behind those batches, so no record of a key overtakes another.
void Producer::Impl::follow_ranges(TopicState& topic, const TopicInfo& info) {
    if (info.ranges == topic.compared) return;
    const HashRanges* const next = info.ranges.get();
    const bool is_same_topic = next != nullptr && topic.ranges != nullptr && info.id == topic.id;
    if (is_same_topic && !topic.is_layout_ahead &&
        next->sealed_count() <= topic.ranges->sealed_count()) {
        topic.compared = info.ranges;
        return;
    }
    std::vector<BatchQueue*> sealed;
    for (const auto& [partition, queue] : topic.queues) {
        if (!is_same_topic || !next->has(partition) || !next->at(partition).is_sealed()) continue;
        // Sequence numbers have no gaps, so later batches are not written unless the first one is.
        if (queue->in_flight > 0 || (!queue->waiting.empty() && queue->waiting.front()->is_unknown))
            return;
        sealed.push_back(queue.get());
    }
    topic.ranges = topic.compared = info.ranges;
    topic.is_layout_ahead = next != nullptr && next->size() > std::ssize(info.partitions);
    topic.id = info.id;
    for (BatchQueue* const queue : sealed) {
        for (PendingBatchPtr& batch : std::exchange(queue->waiting, {}))
            enqueue(topic, *queue, std::move(batch));
    }
    if (!sealed.empty()) wake();
}

/// Adds the batch to `queue`, or to the queues of the successors if its partition is sealed.
void Producer::Impl::enqueue(TopicState& topic, BatchQueue& queue, PendingBatchPtr batch) {
    const auto push = [](BatchQueue& to, PendingBatchPtr one) {
        one->number = to.next_number++;
        to.waiting.push_back(std::move(one));
    };
    const HashRanges* const ranges = topic.ranges.get();
    if (ranges == nullptr || batch->is_pinned || !ranges->has(queue.partition) ||
        !ranges->at(queue.partition).is_sealed()) {
        return push(queue, std::move(batch));
    }
    for (auto& [partition, part] : reroute_batch(*batch, *ranges, cluster_.random().next()))
        push(queue_of(topic, queue.topic, partition), std::move(part));
}

HashRangesPtr Producer::Impl::ranges_of(const TopicInfo& info) {
    TopicState& topic = topic_state(info.name);
    follow_ranges(topic, info);
    return topic.ranges;
}

// The functions below make up the loop that sends the batches.

port::Task<void> Producer::Impl::run([[maybe_unused]] port::Gate::Hold hold) {
    while (!is_closing_) {
        if (rejection_) fail_waiting(Error(*rejection_));
        const bool wants_identity = config_.is_idempotent && transactions_ == nullptr &&
                                    (needs_identity_ || identity_.id == kNoProducer);
        if (wants_identity && requests_in_flight_ == 0 && undelivered_records_ > 0) {
            co_await get_identity();
            continue;
        }
        has_news_ = false;
        const Instant wake_at = wants_identity ? kNever : send_what_is_due();
        if (is_closing_) break;
        if (has_news_) continue;
        static_cast<void>(co_await work_.wait_until(ports_.clock, wake_at));
    }
}

/// Sends every batch that is due and sendable, and returns the time when the next one is due.
Instant Producer::Impl::send_what_is_due() {
    const Instant now = ports_.clock.now();
    Instant wake_at = kNever;
    std::map<NodeId, RequestBatches> requests;
    for (auto& [name, topic] : topics_) {
        const TopicInfoPtr info = cluster_.known_topic(name);
        if (info != nullptr) follow_ranges(topic, *info);
        for (auto& [partition, queue] : topic.queues) {
            expire(*queue, now);
            if (!is_due(*queue, now, wake_at)) continue;
            if (info == nullptr) {
                learn(name);
                break;
            }
            const auto index = static_cast<std::size_t>(partition);
            const NodeId leader =
                index < info->partitions.size() ? info->partitions[index].leader : NodeId(-1);
            if (leader.value < 0) {
                // The partition has no leader. Wake up when the cached metadata has expired, to
                // look it up again.
                wake_at = std::min(wake_at, now + cluster_.config().backoff_max);
                continue;
            }
            NodeState& node = nodes_[leader];
            if (node.in_flight >= config_.in_flight_max || node.is_connecting) continue;
            if (node.retry_at > now) {
                wake_at = std::min(wake_at, node.retry_at);
                continue;
            }
            const ConnectionPtr connection = cluster_.open_connection(leader);
            if (connection == nullptr) {
                connect(leader);
                continue;
            }
            // Batches sent to a former leader or connection may have to be sent again first.
            if (queue->in_flight > 0 && queue->connection != connection.get()) continue;
            if (transactions_ != nullptr && !transactions_->admit(name, partition)) continue;
            queue->connection = connection.get();
            if (!load(requests[leader], *queue)) wake_at = now;  // The request is full.
        }
    }
    for (auto& [leader, request_batches] : requests) {
        if (request_batches.items.empty()) continue;
        ++requests_in_flight_;
        ++nodes_[leader].in_flight;
        ports_.spawn.spawn(ship(gate_.enter(), leader, cluster_.open_connection(leader),
                                std::move(request_batches)));
    }
    return wake_at;
}

bool Producer::Impl::is_due(const BatchQueue& queue, Instant now, Instant& wake_at) const {
    if (queue.waiting.empty()) return false;
    const PendingBatch& first = *queue.waiting.front();
    // Send a retry alone, to restore ordering. Also send a producer's first batch alone: a broker
    // accepts any sequence number from an unknown producer, even after a gap.
    const bool is_retry = first.tries > 0;
    const bool goes_alone = is_retry || (config_.is_idempotent && !queue.is_begun);
    if (queue.in_flight >= (goes_alone ? 1U : config_.in_flight_max)) return false;
    if (is_retry && queue.retry_at > now) {
        wake_at = std::min(wake_at, queue.retry_at);
        return false;
    }
    const Instant due_at = first.created_at + config_.linger;
    const bool is_full = queue.waiting.size() > 1 || first.is_sealed || !first.bytes.empty() ||
                         first.builder.size_bytes() + kRecordOverhead > config_.batch_bytes_max;
    const bool is_wanted = is_full || flushers_ > 0 || due_at <= now ||
                           memory_bytes_ + config_.batch_bytes_max > config_.memory_bytes_max;
    if (!is_wanted) wake_at = std::min(wake_at, due_at);
    return is_wanted;
}

void Producer::Impl::expire(BatchQueue& queue, Instant now) {
    while (!queue.waiting.empty()) {
        const PendingBatch& first = *queue.waiting.front();
        if (first.created_at + config_.delivery_timeout > now) return;
        Error error{.kind = ErrorKind::kTimedOut, .detail = "not delivered in time"};
        if (first.last_error) error.detail += "; last error: " + first.last_error->text();
        const PendingBatchPtr batch = std::move(queue.waiting.front());
        queue.waiting.pop_front();
        fail(queue, *batch, error);
    }
}

/// Moves the queue's first batch into the request. Returns false if the request is full.
bool Producer::Impl::load(RequestBatches& request_batches, BatchQueue& queue) {
    PendingBatch& first = *queue.waiting.front();
    const std::size_t size = first.bytes.empty() ? first.builder.size_bytes() : first.bytes.size();
    if (!request_batches.items.empty() &&
        request_batches.size_bytes + size > config_.request_bytes_max) {
        return false;
    }
    const bool needs_numbers = config_.is_idempotent && !first.is_numbered();
    if (needs_numbers) {
        first.base_sequence = queue.next_sequence;
        queue.next_sequence = record::advance_sequence(queue.next_sequence, first.record_count());
    }
    if (first.bytes.empty()) {
        if (needs_numbers) {
            first.builder.set_producer(identity_.id, identity_.epoch, first.base_sequence);
        }
        auto built = first.builder.build();
        DLOG_ASSERT(built.has_value());  // The batch has at least one record, and was built here.
        first.bytes = *std::move(built);
    } else if (needs_numbers) {
        number_batch(first.bytes.mutable_view(), identity_, first.base_sequence);
    }
    ++first.tries;
    ++queue.in_flight;
    request_batches.size_bytes += first.bytes.size();
    request_batches.items.push_back({&queue, std::move(queue.waiting.front())});
    queue.waiting.pop_front();
    return true;
}

void Producer::Impl::learn(const std::string& topic) {
    TopicState& state = topics_.find(topic)->second;
    if (state.is_learning) return;
    state.is_learning = true;
    ports_.spawn.spawn(learn_loop(gate_.enter(), topic));
}

port::Task<void> Producer::Impl::learn_loop([[maybe_unused]] port::Gate::Hold hold,
                                            std::string topic) {
    const auto info =
        co_await cluster_.topic(topic, config_.may_create_topics, cluster_.default_deadline());
    if (!info && !is_closing_) {
        static_cast<void>(co_await cluster_.wait(cluster_.config().backoff_max, kNever));
    }
    topics_.find(topic)->second.is_learning = false;
    wake();
    space_.notify_all();
}

void Producer::Impl::connect(NodeId node) {
    nodes_[node].is_connecting = true;
    ports_.spawn.spawn(connect_once(gate_.enter(), node));
}

port::Task<void> Producer::Impl::connect_once([[maybe_unused]] port::Gate::Hold hold, NodeId node) {
    const auto connection = co_await cluster_.connection_to(node);
    NodeState& state = nodes_[node];
    state.is_connecting = false;
    if (!connection) {
        state.retry_at = ports_.clock.now() + cluster_.config().backoff_max;
        // The leader may have changed.
        for (const auto& [name, topic] : topics_) cluster_.forget_topic(name);
    }
    wake();
}

/// Obtains a new producer id. Nothing is in flight, so queued batches can get new sequence numbers.
port::Task<void> Producer::Impl::get_identity() {
    protocol::InitProducerIdRequest request;
    request.transactional_id.reset();
    request.transaction_timeout_ms = 60'000;
    const auto answer = co_await cluster_.call_any(std::move(request), cluster_.default_deadline());
    if (answer && answer->message.error_code == ErrorCode::kNone) {
        identity_ = {ProducerId{answer->message.producer_id},
                     ProducerEpoch{answer->message.producer_epoch}};
        needs_identity_ = false;
        renumber_all();
        co_return;
    }
    const Error error =
        answer ? broker_error(answer->message.error_code, "InitProducerId") : answer.error();
    for (auto& [name, topic] : topics_) {
        for (auto& [partition, queue] : topic.queues) {
            for (const PendingBatchPtr& batch : queue->waiting) batch->last_error = error;
            expire(*queue, ports_.clock.now());
            if (error.is_retriable()) continue;
            const auto waiting = std::exchange(queue->waiting, {});
            for (const PendingBatchPtr& batch : waiting) fail(*queue, *batch, error);
        }
    }
    static_cast<void>(co_await cluster_.wait(cluster_.config().backoff_max, kNever));
}

/// With a new identity, every partition's sequence restarts at 0.
void Producer::Impl::renumber_all() {
    for (auto& [name, topic] : topics_) {
        for (auto& [partition, queue] : topic.queues) renumber(*queue);
    }
    needs_identity_ = false;
}

/// Fails any batch that may have been written under the old identity, because resending it could
/// create a duplicate.
void Producer::Impl::renumber(BatchQueue& queue) {
    queue.next_sequence = 0;
    queue.is_begun = false;
    auto waiting = std::exchange(queue.waiting, {});
    for (PendingBatchPtr& batch : waiting) {
        if (batch->is_numbered() && batch->is_unknown) {
            fail(queue, *batch, batch->last_error.value_or(Error{}));
            continue;
        }
        batch->base_sequence = -1;
        // The socket may still be writing the bytes of an earlier attempt.
        if (batch->tries > 0) batch->bytes = Buffer::copy_of(batch->bytes.view());
        queue.waiting.push_back(std::move(batch));
    }
}

// The functions below implement the TransactionalSender interface.

void Producer::Impl::adopt(const ProducerIdentity& identity) {
    DLOG_ASSERT(requests_in_flight_ == 0, requests_in_flight_);
    identity_ = identity;
    renumber_all();
}

void Producer::Impl::reject(const Error& why) {
    rejection_ = why;
    if (!is_reporting_cause_) wake();
}

void Producer::Impl::fail_waiting(const Error& why) {
    for (auto& [name, topic] : topics_) {
        for (auto& [partition, queue] : topic.queues) {
            const auto waiting = std::exchange(queue->waiting, {});
            for (const PendingBatchPtr& batch : waiting) fail(*queue, *batch, why);
        }
    }
}

// The functions below send one produce request and handle its response.

port::Task<void> Producer::Impl::ship([[maybe_unused]] port::Gate::Hold hold, NodeId node,
                                      ConnectionPtr connection, RequestBatches request_batches) {
    auto outcomes = co_await exchange(std::move(connection), &request_batches);
    --nodes_[node].in_flight;
    --requests_in_flight_;
    for (std::size_t i = 0; i < request_batches.items.size(); ++i) {
        RequestBatches::Item& item = request_batches.items[i];
        --item.queue->in_flight;
        if (outcomes) {
            settle(std::move(item), std::move((*outcomes)[i]));
        } else {
            settle(std::move(item), unexpected(outcomes.error()));
        }
    }
    wake();
    space_.notify_all();
}

/// Returns one outcome for each item, in order. `request_batches` must outlive the call.
port::Task<Result<Outcomes>> Producer::Impl::exchange(ConnectionPtr connection,
                                                      const RequestBatches* request_batches) {
    constexpr std::int16_t kLastWithNames = 12;
    CallOptions options{.deadline = cluster_.default_deadline(), .version_max = kLastWithNames};
    ProduceCall request = request_of(*request_batches, options.externals);
    for (const auto& topic : request.topic_data)
        request.routes_by_range |= topic_state(topic.name).ranges != nullptr;
    if (transactions_ != nullptr) {
        request.transactional_id = transactions_->id();
        options.version_max = transactions_->produce_version_max();
    }
    request.acks = static_cast<std::int16_t>(config_.acks);
    request.timeout_ms = wire_ms(cluster_.config().request_timeout);
    if (config_.tracer != nullptr) request.context = config_.tracer->begin();
    if (!request.context) {
        co_return co_await send_request(std::move(connection), std::move(request),
                                        std::move(options), request_batches);
    }
    SentRequest sent{.context = *request.context,
                     .broker = connection->peer(),
                     .sent = ports_.clock.exact_now()};
    Result<Outcomes> outcomes =
        co_await send_request(connection, std::move(request), std::move(options), request_batches);
    sent.ended = ports_.clock.exact_now();
    config_.tracer->end(with_batches(sent, *request_batches, outcomes));
    co_return outcomes;
}

void Producer::Impl::settle(RequestBatches::Item item, Result<Offset> outcome) {
    if (outcome) return succeed(item, *outcome);
    Error error = std::move(outcome).error();
    PendingBatch& batch = *item.batch;
    if (leaves_unknown(error)) batch.is_unknown = true;
    if (error.code == ErrorCode::kDuplicateSequenceNumber) return succeed(item, kNoOffset);
    const BatchQueue& queue = *item.queue;
    const bool is_first = queue.in_flight == 0 &&
                          (queue.waiting.empty() || queue.waiting.front()->number > batch.number);
    switch (error.code) {
        case ErrorCode::kOutOfOrderSequenceNumber:
            // Either an earlier batch failed and will be retried first, or the broker has lost this
            // producer's state.
            if (!is_first) return try_again(std::move(item), std::move(error));
            [[fallthrough]];
        case ErrorCode::kUnknownProducerId:
        case ErrorCode::kInvalidProducerEpoch:
            // A transaction cannot continue with a new producer id or epoch.
            if (transactions_ != nullptr) return fail(queue, batch, error);
            needs_identity_ = true;
            return try_again(std::move(item), std::move(error));
        case ErrorCode::kInvalidPartitions:
            // The partition is sealed, and `follow_ranges` will reroute the batch.
            if (config_.is_idempotent || !batch.is_pinned) batch.is_unknown = false;
            if (transactions_ == nullptr && !batch.is_pinned)
                return try_again(std::move(item), std::move(error));
            cluster_.forget_topic(queue.topic);
            break;
        default:
            break;
    }
    if (error.is_retriable() && !is_closing_) return try_again(std::move(item), std::move(error));
    fail(*item.queue, batch, error);
}

void Producer::Impl::try_again(RequestBatches::Item item, Error error) {
    BatchQueue& queue = *item.queue;
    if (is_closing_) return fail(queue, *item.batch, error);
    const ClusterConfig& waits = cluster_.config();
    // The brokers are still completing the previous transaction, which is quick.
    const bool is_soon = error.code == ErrorCode::kConcurrentTransactions;
    const RetryPolicy policy{is_soon ? milliseconds(1) : waits.backoff_min, waits.backoff_max};
    queue.retry_at = ports_.clock.now() + queue.backoff.next(policy);
    if (!is_soon) cluster_.forget_topic(queue.topic);
    ports_.log.debug("retrying a batch", {{"topic", queue.topic},
                                          {"partition", queue.partition},
                                          {"try", item.batch->tries},
                                          {"error", error.text()}});
    item.batch->last_error = std::move(error);
    queue.put_back(std::move(item.batch));
}

void Producer::Impl::succeed(RequestBatches::Item& item, Offset base_offset) {
    item.queue->backoff.reset();
    item.queue->is_begun = true;
    report(*item.queue, *item.batch, base_offset, nullptr);
}

void Producer::Impl::fail(const BatchQueue& queue, const PendingBatch& batch, const Error& error) {
    if (transactions_ != nullptr) {
        if (batch.is_numbered()) transactions_->lost_sequence();
        // If records are being rejected, the transaction already has the error.
        if (rejection_) return report(queue, batch, kNoOffset, &error);
        // The listener learns of the cause before the waiting batches fail with the same error.
        is_reporting_cause_ = true;
        transactions_->write_failed(error);
        is_reporting_cause_ = false;
        report(queue, batch, kNoOffset, &error);
        return wake();
    }
    // The sequence numbers now have a gap.
    if (batch.is_numbered()) needs_identity_ = true;
    report(queue, batch, kNoOffset, &error);
}

void Producer::Impl::report(const BatchQueue& queue, const PendingBatch& batch, Offset base_offset,
                            const Error* error) {
    DLOG_ASSERT(undelivered_records_ >= batch.tags.size());
    DLOG_ASSERT(memory_bytes_ >= batch.memory_bytes);
    undelivered_records_ -= batch.tags.size();
    memory_bytes_ -= batch.memory_bytes;
    listener_.delivered({.topic = queue.topic,
                         .partition = queue.partition,
                         .tags = batch.tags,
                         .base_offset = base_offset,
                         .error = error,
                         .is_unknown = error != nullptr && batch.is_unknown,
                         .origin = batch.origin,
                         .memory_bytes = batch.memory_bytes});
    space_.notify_all();
}

// The public Producer functions, which forward to Impl.

Producer::Producer(Cluster& cluster, ProducerConfig config, DeliveryListener& listener)
    : impl_(std::make_unique<Impl>(cluster, config, listener)) {}

Producer::~Producer() = default;

void Producer::start() {
    impl_->start();
}
Result<bool> Producer::try_send(const ProducerRecord& record) {
    return impl_->try_send(record);
}
port::Task<Result<void>> Producer::ready(std::string topic) {
    return impl_->ready(std::move(topic));
}
port::Task<void> Producer::flush() {
    return impl_->flush();
}
port::Task<void> Producer::close() {
    return impl_->close();
}
void Producer::submit(std::vector<PendingBatchPtr> batches) {
    impl_->submit(std::move(batches));
}
HashRangesPtr Producer::ranges_of(const TopicInfo& topic) {
    return impl_->ranges_of(topic);
}
std::uint64_t Producer::undelivered_records() const {
    return impl_->undelivered_records();
}
Transactions& Producer::transactions() {
    DLOG_ASSERT(impl_->transactions() != nullptr);
    return *impl_->transactions();
}

port::Task<Result<void>> Producer::send(ProducerRecord record) {
    for (;;) {
        DLOG_CO_TRY_ASSIGN(const bool is_taken, impl_->try_send(record));
        if (is_taken) co_return Result<void>();
        DLOG_CO_TRY(co_await impl_->ready(std::string(record.topic)));
    }
}

}  // namespace dlog::client
