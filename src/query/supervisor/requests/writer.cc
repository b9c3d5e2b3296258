#include "supervisor/requests/writer.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "client/admin/admin.h"
#include "client/admin/transaction_admin.h"
#include "client/producer/partitioner.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "ipc/log_messages.h"
#include "metadata/copy_origin.h"
#include "node/disk_reserve.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "record/builder.h"
#include "record/expectation.h"
#include "supervisor/errors.h"
#include "supervisor/requests/commit_visibility.h"
#include "supervisor/requests/unchanged_topics.h"

namespace dlog::supervisor {

namespace {

/// Keeps a batch below Kafka's default max.message.bytes.
constexpr std::int32_t kBatchBytesMax = (1 << 20) - 4096;
/// Long enough that batches are sent on flush, not by the linger timer.
constexpr Duration kLinger = seconds(60);
/// The timeout after which the coordinator aborts a crashed node's transaction. Readers are blocked
/// until then, so a transaction whose records are all available up front gets a shorter one.
constexpr Duration kTransactionMax = seconds(600);
constexpr Duration kShortTransactionMax = seconds(60);

/// A commit continues this long after an interrupt or on a full disk, so that its outcome is
/// usually known.
constexpr Duration kCommitGrace = seconds(2);
constexpr Duration kCommitPollInterval = milliseconds(100);

/// An upper bound on the number of transactional ids that a node uses at once.
constexpr std::uint32_t kNamesMax = 100'000;

std::optional<ByteView> view_of(const std::optional<protocol::Bytes>& bytes) {
    if (!bytes) return std::nullopt;
    return *bytes;
}

const std::string& topic_of(const ipc::WriteRecords& message, std::size_t record) {
    return message.topics[static_cast<std::size_t>(message.records[record].topic)].name;
}

/// Returns a partition per record, or -1 for a deleted topic. Keyless records share one partition.
std::vector<std::int32_t> choose_partitions(const node::Core& core,
                                            const ipc::WriteRecords& message) {
    const auto chance = static_cast<std::int32_t>(core.ports.entropy.next() >> 33U);
    std::vector<std::int32_t> partitions;
    for (std::size_t i = 0; i < message.records.size(); ++i) {
        const auto& record = message.records[i];
        const node::TopicView* const topic =
            core.view == nullptr ? nullptr
                                 : core.view->find(std::string_view(topic_of(message, i)));
        const std::int32_t count = topic == nullptr ? 0 : topic->partition_count();
        if (record.partition >= 0 || count == 0) {
            partitions.push_back(record.partition);
        } else {
            const auto hashed = record.key ? client::hashed_partition(
                                                 client::Partitioning::kMurmur2, *record.key, count)
                                           : std::nullopt;
            partitions.push_back(hashed.value_or(chance % count));
        }
    }
    return partitions;
}

bool is_one_batch(const ipc::WriteRecords& message, const std::vector<std::int32_t>& partitions) {
    for (std::size_t i = 1; i < partitions.size(); ++i) {
        if (partitions[i] != partitions[0] || topic_of(message, i) != topic_of(message, 0)) {
            return false;
        }
    }
    return true;
}

/// Returns whether no written partition can fail over to another node. Later messages of a
/// transaction may name other topics, but aborting a transaction is always safe.
bool is_unreplicated(const node::Core& core, const ipc::WriteRecords& message) {
    if (core.view == nullptr) return false;
    return std::ranges::all_of(message.topics, [&](const auto& written) {
        const node::TopicView* const topic = core.view->find(std::string_view(written.name));
        return topic != nullptr &&
               std::ranges::all_of(topic->topic->partitions, [](const auto& one) {
                   return one.replicas.size() == 1 && !one.is_moving();
               });
    });
}

/// Converts the records of an IPC message to producer records.
class RecordReader {
  public:
    explicit RecordReader(const ipc::WriteRecords& message) : message_(message) {}

    /// The record is valid until the next call.
    client::ProducerRecord read(std::size_t index, std::int32_t partition) {
        const auto& record = message_.records[index];
        const auto& topic = message_.topics[static_cast<std::size_t>(record.topic)];
        headers_.clear();
        for (const auto& [name, value] : record.headers) {
            headers_.push_back({.key = name, .value = view_of(value)});
        }
        if (record.expected != ipc::kNoExpectation) {
            expected_ = std::to_string(record.expected);
            headers_.push_back(
                {.key = as_bytes(record::kExpectHeader), .value = as_bytes(expected_)});
        }
        return {.topic = topic.name,
                .partition = partition,
                .timestamp = Timestamp{record.timestamp_ms},
                .key = view_of(record.key),
                .value = view_of(record.value),
                .headers = headers_};
    }

  private:
    const ipc::WriteRecords& message_;
    std::vector<record::RecordHeader> headers_;
    std::string expected_;
};

/// Marks the topics whose table rows the records change.
void note_tables(const ipc::WriteRecords& message, WrittenTopics& written) {
    for (const auto& record : message.records) {
        if (record.expected == ipc::kNoExpectation) continue;
        const auto& topic = message.topics[static_cast<std::size_t>(record.topic)];
        WrittenTopic& table = written[topic.name];
        table.is_keyed = true;
        table.id = topic.id;
    }
}

/// Builds one batch, and appends each record's timestamp to `timestamps_ms`. Returns nullopt if a
/// Kafka producer would split these records into several batches, because a retry through the
/// producer must send an identical batch.
std::optional<record::BatchBuilder> gather(const ipc::WriteRecords& message, Timestamp now,
                                           std::vector<std::int64_t>& timestamps_ms) {
    record::BatchBuilder batch{record::BatchSpec()};
    RecordReader reader(message);
    for (std::size_t i = 0; i < message.records.size(); ++i) {
        const client::ProducerRecord record = reader.read(i, 0);
        if (batch.size_bytes() + record.estimated_bytes() > kBatchBytesMax) return std::nullopt;
        const Timestamp timestamp = record.timestamp == kNoTimestamp ? now : record.timestamp;
        batch.append(timestamp, record.key, record.value, record.headers);
        timestamps_ms.push_back(timestamp.ms);
    }
    return batch;
}

client::ProducerConfig config_of(std::string transactional_id, Duration transaction_max,
                                 std::optional<client::ProducerIdentity> resumed) {
    return {.linger = transactional_id.empty() ? kLinger : milliseconds(5),
            .batch_bytes_max = kBatchBytesMax,
            .may_create_topics = false,
            .transactional_id = std::move(transactional_id),
            .transaction_timeout = transaction_max,
            .resumed = resumed};
}

contract::Error interrupted_commit(bool is_aborted) {
    const std::string hint = "A partition does not accept writes: see dlog cluster status.";
    if (is_aborted) {
        return {.sqlstate = sqlstate::kQueryCanceled,
                .message = "canceling statement due to user request",
                .hint = hint};
    }
    return {.sqlstate = sqlstate::kTransactionResolutionUnknown,
            .message = "the commit was interrupted, and may still take effect",
            .hint = hint};
}

contract::Error not_visible() {
    return {.sqlstate = sqlstate::kTransactionResolutionUnknown,
            .message = "the transaction is committed, but not yet visible to readers",
            .hint = "Its commit marker has not reached all partitions: see dlog txn list."};
}

}  // namespace

/// A producer and the delivery results of its records.
class TopicWriter::Sender final : public client::DeliveryListener {
  public:
    Sender(InternalClient& client, const client::ProducerConfig& config)
        : client_(client),
          is_transactional_(!config.transactional_id.empty()),
          producer_(client.cluster(), config, *this) {
        producer_.start();
    }

    void delivered(const client::Delivery& delivery) override {
        if (delivery.error == nullptr && delivery.base_offset != kNoOffset) {
            const auto count = static_cast<std::int64_t>(delivery.tags.size());
            WrittenTopic& topic = written_[std::string(delivery.topic)];
            std::int64_t& end = topic.ends[delivery.partition];
            end = std::max(end, delivery.base_offset.value + count);
            topic.counts[delivery.partition] += count;
        }
        if (delivery.error == nullptr || failure_) return;
        failure_ = engine_error(*delivery.error);
        is_disk_full_ = is_disk_full_ || client::is_disk_full(*delivery.error);
        if (delivery.is_unknown) failure_->sqlstate = sqlstate::kTransactionResolutionUnknown;
    }

    port::Task<contract::Result<void>> begin() {
        // Check for a full disk here, because a transaction coordinator that cannot write reports
        // only that it is unavailable.
        node::Core& core = client_.core();
        if (core.shared.cluster == nullptr) {
            is_disk_full_ = co_await node::looks_full(&core.ports.disk, core.config.data_dir);
        }
        const EndAtInterrupt watch(client_);
        const auto named = co_await producer_.transactions().initialize(coordinator_deadline());
        if (!named && is_disk_full_) co_return std::unexpected(disk_full());
        if (!named) co_return std::unexpected(client_.error_of(named.error()));
        const auto begun = producer_.transactions().begin();
        if (!begun) co_return std::unexpected(engine_error(begun.error()));
        co_return {};
    }

    /// `partitions` has one entry per record. -1 lets the producer choose.
    port::Task<contract::Result<void>> send(const ipc::WriteRecords* message,
                                            const std::vector<std::int32_t>* partitions) {
        const EndAtInterrupt watch(client_);
        note_tables(*message, written_);
        for (const auto& topic : message->topics) {
            const auto id = metadata::parse_topic_id_hex(topic.id);
            if (!id) co_return std::unexpected(no_such_topic(topic.name));
            producer_.pin_topic(topic.name, *id);
        }
        RecordReader reader(*message);
        for (std::size_t i = 0; i < message->records.size(); ++i) {
            const client::ProducerRecord wanted = reader.read(i, partitions->at(i));
            const auto taken = producer_.try_send(wanted);
            if (!taken) co_return std::unexpected(engine_error(taken.error()));
            if (!*taken) {
                const auto sent = co_await producer_.send(wanted);
                if (!sent) co_return std::unexpected(client_.error_of(sent.error()));
            }
            if (failure_) co_return std::unexpected(*failure_);
        }
        co_return {};
    }

    port::Task<contract::Result<void>> finish(const ipc::WriteRecords* message) {
        // Flush first, so that waiting for a leader does not consume the commit timeout.
        if (!co_await flush()) co_return std::unexpected(interrupted_commit(is_transactional_));
        if (failure_ && is_disk_full_) co_return std::unexpected(*failure_);
        if (!message->unchanged.empty()) {
            DLOG_ASSERT(is_transactional_);
            if (failure_) co_return std::unexpected(*failure_);
            DLOG_CO_TRY(co_await check_unchanged(&client_, message, &written_));
        }
        client::ProducerIdentity writer;
        if (is_transactional_) {
            // Ending a transaction bumps the producer epoch (KIP-890).
            const client::TransactionState& state = producer_.transactions().state();
            writer = state.identity();
            if (state.is_version_2()) ++writer.epoch.value;
            const auto done = co_await producer_.transactions().commit(coordinator_deadline());
            if (!done) {
                contract::Error error = engine_error(done.error());
                // The coordinator may already have decided to commit, and will then complete the
                // commit.
                if (state.phase() == client::TransactionState::Phase::kCommitting)
                    error.sqlstate = sqlstate::kTransactionResolutionUnknown;
                co_return std::unexpected(std::move(error));
            }
            is_open_ = false;
        }
        if (failure_) co_return std::unexpected(*failure_);
        const bool is_keyed =
            std::ranges::any_of(written_, [](const auto& one) { return one.second.is_keyed; });
        if (!is_transactional_ && !is_keyed) co_return {};
        // The coordinator responds before the partitions have the commit markers (KIP-98).
        const bool is_visible = co_await await_visible(&client_, &written_, writer);
        if (!is_visible && is_keyed) co_return std::unexpected(not_visible());
        co_return {};
    }

    port::Task<void> close() {
        if (is_transactional_ && is_open_) {
            // If this fails, the next user of this id or the coordinator's timeout aborts the
            // transaction.
            (void)co_await producer_.transactions().abort(coordinator_deadline());
        }
        co_await producer_.close();
        while (flushing_.held() > 0) co_await flushing_.left().wait();
    }

  private:
    Instant coordinator_deadline() {
        return is_disk_full_ ? client_.core().ports.clock.now() + kCommitGrace
                             : client_.cluster().default_deadline();
    }

    port::Task<void> flush_in_background() {
        const port::Gate::Hold hold = flushing_.enter();
        co_await producer_.flush();
    }

    /// Returns false if the statement was interrupted and records are still undelivered. The client
    /// stays open, so that `close` can abort the transaction.
    port::Task<bool> flush() {
        const port::Ports& ports = client_.core().ports;
        ports.spawn.spawn(flush_in_background());
        Instant deadline = kNever;
        while (flushing_.held() > 0) {
            const Instant now = ports.clock.now();
            if (now >= deadline) co_return false;
            if (client_.is_interrupted()) deadline = std::min(deadline, now + kCommitGrace);
            (void)co_await flushing_.left().wait_until(ports.clock, now + kCommitPollInterval);
        }
        co_return true;
    }

    InternalClient& client_;
    const bool is_transactional_;
    client::Producer producer_;
    std::optional<contract::Error> failure_;
    WrittenTopics written_;
    port::Gate flushing_;
    bool is_disk_full_ = false;
    bool is_open_ = true;
};

TopicWriter::TopicWriter(NodeLog& log, TransactionNames& names) : log_(log), names_(names) {}

TopicWriter::~TopicWriter() {
    DLOG_ASSERT(client_ == nullptr);
}

InternalClient& TopicWriter::client() {
    if (client_ == nullptr) {
        client_ = log_.make_writing_client();
        if (is_ended_) client_->end();
    }
    return *client_;
}

port::Task<contract::Result<bool>> TopicWriter::append(const ipc::WriteRecords* message,
                                                       std::int32_t partition) {
    using Outcome = node::InternalAppended::Outcome;
    const node::Core& core = log_.core();
    if (core.view == nullptr) co_return false;
    const std::string& name = topic_of(*message, 0);
    const node::TopicView* const topic = core.view->find(std::string_view(name));
    ipc::Appended place;
    auto batch = gather(*message, core.ports.clock.wall_now(), place.timestamps_ms);
    if (topic == nullptr || !batch) co_return false;
    const auto answer = co_await log_.append(topic->topic->id, partition, *std::move(batch));
    const auto& [appended, producer] = answer;
    if (appended.outcome == Outcome::kRefused) {
        co_return std::unexpected(
            engine_error(client::broker_error(appended.error, appended.message)));
    }
    if (appended.outcome == Outcome::kUndecided) undecided_ = {producer.id, producer.epoch};
    if (appended.outcome != Outcome::kCommitted) co_return false;
    if (!appended.is_visible) {
        WrittenTopics written;
        note_tables(*message, written);
        const auto count = static_cast<std::int64_t>(message->records.size());
        if (written.empty()) co_return true;
        written[name].ends[partition] = appended.first.value + count;
        if (!co_await await_visible(&client(), &written, {})) {
            co_return std::unexpected(not_visible());
        }
        co_return true;
    }
    place.partition = partition;
    place.first = appended.first.value;
    place.epoch = appended.epoch.value;
    if (appended.log_append_time != kNoTimestamp) {
        std::ranges::fill(place.timestamps_ms, appended.log_append_time.ms);
    }
    appended_ = std::move(place);
    co_return true;
}

port::Task<contract::Result<void>> TopicWriter::write(const ipc::WriteRecords* message) {
    const std::vector<std::int32_t> partitions = choose_partitions(log_.core(), *message);
    if (sender_ == nullptr) {
        const bool has_reads = !message->unchanged.empty();
        if (has_reads) {
            // Check for conflicts before writing, because the records of a commit that is bound to
            // fail would make other serializable commits fail too.
            const WrittenTopics none;
            DLOG_CO_TRY(co_await check_unchanged(&client(), message, &none));
            if (partitions.empty() && message->is_commit) co_return contract::Result<void>();
        }
        const bool is_transaction =
            !message->is_commit || has_reads || !is_one_batch(*message, partitions);
        if (!is_transaction && !partitions.empty()) {
            DLOG_CO_TRY_ASSIGN(const bool is_done, co_await append(message, partitions.front()));
            if (is_done) co_return contract::Result<void>();
        }
        const bool is_short =
            !message->records.empty() && message->records.front().expected != ipc::kNoExpectation;
        if (is_transaction) name_ = names_.take();
        client::ProducerConfig config =
            config_of(name_, is_short ? kShortTransactionMax : kTransactionMax, undecided_);
        config.fails_on_full_disk = is_unreplicated(log_.core(), *message);
        sender_ = std::make_unique<Sender>(client(), config);
        if (is_transaction) DLOG_CO_TRY(co_await sender_->begin());
    }
    contract::Result<void> sent = co_await sender_->send(message, &partitions);
    // The direct append may have written the batch, even though the producer rejected it.
    if (!sent && undecided_) sent.error().sqlstate = sqlstate::kTransactionResolutionUnknown;
    if (!sent || !message->is_commit) co_return sent;
    co_return co_await sender_->finish(message);
}

void TopicWriter::end() {
    is_ended_ = true;
    if (client_ != nullptr) client_->end();
}

port::Task<void> TopicWriter::close() {
    if (sender_ != nullptr) co_await sender_->close();
    sender_.reset();
    if (client_ != nullptr) co_await client_->close();
    client_.reset();
    if (!name_.empty()) names_.give_back(std::move(name_));
}

std::string TransactionNames::take() {
    const std::lock_guard lock(mutex_);
    if (!free_.empty()) return std::move(free_.extract(free_.begin()).value());
    return prefix_ + std::to_string(++made_);
}

void TransactionNames::give_back(std::string name) {
    const std::lock_guard lock(mutex_);
    DLOG_ASSERT(name.starts_with(prefix_), name);
    const bool was_in_use = free_.insert(std::move(name)).second;
    // Two writers with the same transactional id would fence each other.
    DLOG_ASSERT(was_in_use);
}

bool TransactionNames::take_orphaned(std::string_view name) {
    if (!name.starts_with(prefix_)) return false;
    std::uint32_t number = 0;
    if (!parse_into(name.substr(prefix_.size()), number)) return false;
    const std::lock_guard lock(mutex_);
    // Skip ids that this process has created: using an id aborts its earlier transaction.
    if (number <= made_ || number - made_ > kNamesMax) return false;
    while (++made_ < number) free_.insert(prefix_ + std::to_string(made_));
    return true;
}

port::Task<void> abort_orphaned_transactions(InternalClient* client, TransactionNames* names) {
    client::Cluster& cluster = client->cluster();
    const Instant deadline = cluster.default_deadline();
    client::Result<std::vector<client::TransactionSummary>> open;
    // Retry, because a coordinator that has just started is still loading its state.
    do {
        open = co_await client::list_transactions(cluster, {.states = {"Ongoing"}}, deadline);
    } while (!open && co_await cluster.wait(milliseconds(100), deadline));
    if (!open) co_return;
    for (const client::TransactionSummary& one : *open) {
        if (!names->take_orphaned(one.id)) continue;
        (void)co_await client::terminate_transaction(cluster, one.id, deadline);
        names->give_back(one.id);
    }
}

}  // namespace dlog::supervisor
