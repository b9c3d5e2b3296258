#include "transactions.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>
#include <optional>
#include <utility>

#include "client/consumer/read_committed.h"
#include "clients.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/add_offsets_to_txn.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/txn_offset_commit.h"
#include "record/builder.h"
#include "record/reader.h"
#include "requests.h"
#include "snapshot_readers.h"

namespace dlog::simtest {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::int8_t kReadCommitted = 1;
constexpr std::int32_t kIdlerTimeoutMs = 900'000;

std::string id_of(const ApplicationsPlan& plan, std::uint32_t application) {
    return plan.topic + "-" + std::to_string(application);
}

}  // namespace

std::string to_text(const StepRecord& record) {
    std::string text;
    for (const std::uint64_t number :
         {std::uint64_t{record.application}, static_cast<std::uint64_t>(record.step),
          record.attempt, std::uint64_t{record.index}, std::uint64_t{record.count}}) {
        text += std::to_string(number) + "/";
    }
    return text;
}

std::optional<StepRecord> parse_step(std::string_view text) {
    std::array<std::uint64_t, 5> numbers{};
    for (std::uint64_t& number : numbers) {
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
        const auto length = static_cast<std::size_t>(end - text.data());
        if (error != std::errc() || length == text.size() || *end != '/') return std::nullopt;
        text.remove_prefix(length + 1);
    }
    if (!text.empty()) return std::nullopt;
    return StepRecord{.application = static_cast<std::uint32_t>(numbers[0]),
                      .step = static_cast<std::int64_t>(numbers[1]),
                      .attempt = numbers[2],
                      .index = static_cast<std::uint32_t>(numbers[3]),
                      .count = static_cast<std::uint32_t>(numbers[4])};
}

// --- The rules

void StepHistory::unreadable(std::string_view text) {
    history_.fail("a reader of transactions got a record that nobody wrote: " + std::string(text));
}

void StepHistory::check(const std::vector<StepRecord>& all,
                        const std::map<std::uint32_t, std::int64_t>& steps) {
    std::set<StepRecord> records;
    std::map<std::pair<std::uint32_t, std::int64_t>, std::uint64_t> attempt_of;
    std::map<std::uint64_t, std::uint32_t> found;  // records, by attempt
    for (const StepRecord& record : all) {
        const std::string name = to_text(record);
        if (!records.insert(record).second) history_.fail("a record is there twice: " + name);
        const auto [first, is_new] =
            attempt_of.try_emplace({record.application, record.step}, record.attempt);
        if (first->second != record.attempt) history_.fail("a step was taken twice: " + name);
        if (record.step >= steps.at(record.application)) {
            history_.fail("records without their offsets are committed: " + name);
        }
        ++found[record.attempt];
    }
    for (const StepRecord& record : records) {
        if (found[record.attempt] == record.count) continue;
        history_.fail("of a transaction only a part is committed: " + to_text(record));
    }
    for (const auto& [application, count] : steps) {
        for (std::int64_t step = 0; step < count; ++step) {
            if (attempt_of.contains({application, step})) continue;
            history_.fail("offsets are committed without their records: application " +
                          std::to_string(application) + ", step " + std::to_string(step));
        }
    }
    for (const StepRecord& record : seen_) {
        if (records.contains(record)) continue;
        history_.fail("a reader saw what was never committed: " + to_text(record));
    }
}

// --- An application

namespace {

/// One process that runs an application; another one may run it too, and takes over.
struct Instance {
    Instance(Clients& owner, StepHistory& step_history, const ApplicationsPlan& its_plan,
             std::uint32_t its_application, std::uint64_t seed)
        : clients(owner),
          steps(step_history),
          plan(its_plan),
          application(its_application),
          id(id_of(its_plan, its_application)),
          random(seed),
          uses_v2(random.chance(1, 2)),
          coordinator(owner.ports, owner.nodes, {.transactional_id = id}),
          group(owner.ports, owner.nodes, {.group = id}) {
        for (std::int32_t at = 0; at < plan.partitions; ++at) {
            leaders.push_back(std::make_unique<Wire>(owner.ports, owner.nodes,
                                                     Aim{.topic = plan.topic, .partition = at}));
        }
    }

    Clients& clients;
    StepHistory& steps;
    ApplicationsPlan plan;
    std::uint32_t application;
    std::string id;  ///< its transactional id and its group
    Random random;
    bool uses_v2;  ///< transactions as of KIP-890: nobody names partitions beforehand
    Wire coordinator;
    Wire group;
    std::vector<std::unique_ptr<Wire>> leaders;
    std::int64_t producer_id = -1;
    std::int16_t epoch = -1;
    std::vector<std::int32_t> sequences;
    std::int64_t step = 0;
};

/// Whether the same request is sent again after the error. After others the instance begins anew.
bool asks_again(ErrorCode code) {
    switch (code) {
        case ErrorCode::kNotLeaderOrFollower:
        case ErrorCode::kLeaderNotAvailable:
        case ErrorCode::kUnknownTopicOrPartition:
        case ErrorCode::kKafkaStorageError:
        case ErrorCode::kRequestTimedOut:
        case ErrorCode::kNotEnoughReplicas:
        case ErrorCode::kNotCoordinator:
        case ErrorCode::kCoordinatorNotAvailable:
        case ErrorCode::kCoordinatorLoadInProgress:
        case ErrorCode::kConcurrentTransactions:
        case ErrorCode::kUnstableOffsetCommit:
            return true;
        default:
            return false;
    }
}

/// Calls until there is an answer that is not to be tried again. `code_of` finds its error. Nothing
/// when the instance has waited for too long, as an application gives up.
template <class Request, class CodeOf>
Task<std::optional<Reply<typename Request::Response>>> insist(Instance& self, Wire& wire,
                                                              std::int16_t version, Request request,
                                                              CodeOf code_of) {
    const Instant deadline = self.clients.ports.clock.now() + seconds(20);
    while (self.clients.ports.clock.now() < deadline) {
        auto reply = co_await Wire::call(wire, version, request);
        if (wire.is_garbled()) self.clients.history.fail("a node answered with what is no answer");
        if (reply && !asks_again(code_of(reply->message))) co_return reply;
        if (reply) wire.look_again();
        co_await port::sleep_for(self.clients.ports.clock, kShortRetryPause);
    }
    co_return std::nullopt;
}

/// Ends what an earlier instance has left open, and fences it.
Task<bool> take_over(Instance& self) {
    protocol::InitProducerIdRequest request;
    request.transactional_id = self.id;
    request.transaction_timeout_ms = static_cast<std::int32_t>(self.random.between(500, 5000));
    if (self.application == self.plan.applications)
        request.transaction_timeout_ms = kIdlerTimeoutMs;
    const auto reply = co_await insist(self, self.coordinator, 4, std::move(request),
                                       [](const auto& message) { return message.error_code; });
    if (!reply || reply->message.error_code != ErrorCode::kNone) co_return false;
    self.producer_id = reply->message.producer_id;
    self.epoch = reply->message.producer_epoch;
    self.sequences.assign(static_cast<std::size_t>(self.plan.partitions), 0);
    co_return true;
}

/// How many steps the application has committed; -1 when that is not to be learned now.
Task<std::int64_t> committed_steps(Instance& self) {
    protocol::OffsetFetchRequest request;
    auto& group = request.groups.emplace_back();
    group.group_id = self.id;
    auto& topic = group.topics.emplace().emplace_back();
    topic.name = self.plan.topic;
    topic.partition_indexes.push_back(0);
    request.require_stable = true;
    const auto code_of = [](const protocol::OffsetFetchResponse& message) {
        const auto& answer = message.groups.at(0);
        if (answer.error_code != ErrorCode::kNone) return answer.error_code;
        return answer.topics.at(0).partitions.at(0).error_code;
    };
    const auto reply = co_await insist(self, self.group, 9, std::move(request), code_of);
    if (!reply || code_of(reply->message) != ErrorCode::kNone) co_return -1;
    const auto& found = reply->message.groups.at(0).topics.at(0).partitions.at(0);
    co_return std::max<std::int64_t>(found.committed_offset, 0);
}

Task<bool> add_partition(Instance& self, std::int32_t partition) {
    protocol::AddPartitionsToTxnRequest request;
    request.v3_and_below_transactional_id = self.id;
    request.v3_and_below_producer_id = self.producer_id;
    request.v3_and_below_producer_epoch = self.epoch;
    request.v3_and_below_topics.push_back({.name = self.plan.topic, .partitions = {partition}});
    const auto code_of = [](const protocol::AddPartitionsToTxnResponse& message) {
        return message.results_by_topic_v3_and_below.at(0)
            .results_by_partition.at(0)
            .partition_error_code;
    };
    const auto reply = co_await insist(self, self.coordinator, 3, std::move(request), code_of);
    co_return reply&& code_of(reply->message) == ErrorCode::kNone;
}

Task<bool> write_record(Instance& self, StepRecord record) {
    const auto partition = static_cast<std::int32_t>(
        self.random.below(static_cast<std::uint64_t>(self.plan.partitions)));
    if (!self.uses_v2 && !co_await add_partition(self, partition)) co_return false;
    const auto at = static_cast<std::size_t>(partition);
    record::BatchBuilder builder({.producer_id = ProducerId(self.producer_id),
                                  .producer_epoch = ProducerEpoch(self.epoch),
                                  .base_sequence = self.sequences[at]++,
                                  .is_transactional = true});
    const std::string value = to_text(record);
    builder.append(self.clients.ports.clock.wall_now(), std::nullopt, as_bytes(value));
    const Buffer batch = *builder.build();
    protocol::ProduceRequest request =
        produce_request({.topic = self.plan.topic, .partition = partition}, batch.view());
    request.transactional_id = self.id;
    const auto code_of = [](const protocol::ProduceResponse& message) {
        return message.responses.at(0).partition_responses.at(0).error_code;
    };
    const std::int16_t version = self.uses_v2 ? 12 : 11;
    const auto reply =
        co_await insist(self, *self.leaders[at], version, std::move(request), code_of);
    if (!reply) co_return false;
    const ErrorCode code = code_of(reply->message);
    // Written by an earlier try whose answer was lost.
    co_return code == ErrorCode::kNone || code == ErrorCode::kDuplicateSequenceNumber;
}

Task<bool> write_offsets(Instance& self) {
    if (!self.uses_v2) {
        protocol::AddOffsetsToTxnRequest request;
        request.transactional_id = self.id;
        request.producer_id = self.producer_id;
        request.producer_epoch = self.epoch;
        request.group_id = self.id;
        const auto reply = co_await insist(self, self.coordinator, 3, std::move(request),
                                           [](const auto& message) { return message.error_code; });
        if (!reply || reply->message.error_code != ErrorCode::kNone) co_return false;
    }
    protocol::TxnOffsetCommitRequest request;
    request.transactional_id = self.id;
    request.group_id = self.id;
    request.producer_id = self.producer_id;
    request.producer_epoch = self.epoch;
    auto& topic = request.topics.emplace_back();
    topic.name = self.plan.topic;
    auto& partition = topic.partitions.emplace_back();
    partition.committed_offset = self.step + 1;
    partition.committed_metadata = "";
    const auto code_of = [](const protocol::TxnOffsetCommitResponse& message) {
        return message.topics.at(0).partitions.at(0).error_code;
    };
    const std::int16_t version = self.uses_v2 ? 5 : 3;
    const auto reply = co_await insist(self, self.group, version, std::move(request), code_of);
    co_return reply&& code_of(reply->message) == ErrorCode::kNone;
}

/// False when the instance does not know how it ended.
Task<bool> end_transaction(Instance& self, bool is_commit) {
    protocol::EndTxnRequest request;
    request.transactional_id = self.id;
    request.producer_id = self.producer_id;
    request.producer_epoch = self.epoch;
    request.committed = is_commit;
    const std::int16_t version = self.uses_v2 ? 5 : 3;
    const auto reply = co_await insist(self, self.coordinator, version, std::move(request),
                                       [](const auto& message) { return message.error_code; });
    if (!reply || reply->message.error_code != ErrorCode::kNone) co_return false;
    if (self.uses_v2 && reply->message.producer_epoch >= 0) {
        const bool is_new = reply->message.producer_id != self.producer_id ||
                            reply->message.producer_epoch != self.epoch;
        self.producer_id = reply->message.producer_id;
        self.epoch = reply->message.producer_epoch;
        if (is_new) std::ranges::fill(self.sequences, 0);
    }
    co_return true;
}

/// False when the instance has to begin anew.
Task<bool> take_step(Instance& self) {
    StepRecord record{.application = self.application,
                      .step = self.step,
                      .attempt = self.steps.next_attempt(),
                      .count = static_cast<std::uint32_t>(self.random.between(1, 5))};
    for (; record.index < record.count; ++record.index) {
        if (!co_await write_record(self, record)) co_return false;
        // Sometimes so long that the coordinator aborts the transaction.
        const std::int64_t pause_ms = self.random.chance(1, 30) ? 6000 : self.random.between(0, 20);
        co_await port::sleep_for(self.clients.ports.clock, milliseconds(pause_ms));
    }
    const bool is_commit = self.random.chance(3, 4);
    if ((is_commit || self.random.chance(1, 2)) && !co_await write_offsets(self)) co_return false;
    if (!co_await end_transaction(self, is_commit)) co_return false;
    if (!is_commit) co_return true;
    self.steps.committed(record.attempt);
    ++self.step;
    co_return true;
}

Task<void> be_instance(Clients& clients, StepHistory& steps, ApplicationsPlan plan,
                       std::uint32_t application, std::uint64_t seed) {
    Instance self(clients, steps, plan, application, seed);
    while (clients.is_producing) {
        const bool has_begun = co_await take_over(self);
        self.step = has_begun ? co_await committed_steps(self) : -1;
        while (self.step >= 0 && clients.is_producing && !self.random.chance(1, 20)) {
            if (!co_await take_step(self)) break;
        }
        // Another instance may take over meanwhile, and this one come back to a transaction that it
        // left open.
        co_await port::sleep_for(clients.ports.clock, milliseconds(self.random.between(0, 3000)));
    }
    --clients.busy_producers;
}

/// Its number follows those of the other applications.
Task<void> be_idler(Clients& clients, StepHistory& steps, ApplicationsPlan plan) {
    Instance self(clients, steps, plan, plan.applications, plan.seed);
    co_await port::sleep_for(clients.ports.clock, milliseconds(self.random.between(0, 3000)));
    const StepRecord record{.application = self.application, .attempt = steps.next_attempt()};
    if (co_await take_over(self)) (void)co_await write_record(self, record);
    --clients.busy_producers;
}

// --- Reading

struct CommittedReader {
    std::int64_t offset = 0;
    std::vector<StepRecord> records;
};

/// Takes one answer of a read_committed fetch.
void take_committed_records(StepHistory& steps, const protocol::FetchResponse::PartitionData& data,
                            CommittedReader& reader) {
    client::AbortedTransactions aborted;
    if (data.aborted_transactions) {
        for (const auto& one : *data.aborted_transactions) {
            aborted.add(ProducerId(one.producer_id), Offset(one.first_offset));
        }
    }
    record::BatchSplitter batches(data.records.view());
    record::ReaderScratch scratch;
    while (true) {
        const auto batch = batches.next();
        if (!batch || !*batch) return;
        const record::BatchHeader& header = (*batch)->header;
        const auto must_skip = aborted.must_skip(header, (*batch)->bytes);
        if (!must_skip) steps.unreadable("a control batch");
        auto decoded = record::BatchReader::open((*batch)->bytes, scratch);
        record::Record one;
        while (must_skip && !*must_skip && decoded && decoded->next(one).value_or(false)) {
            if (one.offset.value < reader.offset || !one.value) continue;
            const auto step = parse_step(as_text(*one.value));
            if (!step) {
                steps.unreadable(as_text(*one.value));
                continue;
            }
            steps.seen(*step);
            reader.records.push_back(*step);
        }
        reader.offset = header.next_offset().value;
    }
}

Task<bool> read_some(Clients& clients, StepHistory& steps, Wire& wire, Target target,
                     CommittedReader& reader, std::int32_t bytes_max) {
    protocol::FetchRequest request = fetch_request(target, reader.offset, bytes_max);
    request.max_wait_ms = 200;
    request.isolation_level = kReadCommitted;
    const auto reply = co_await Wire::call(wire, 11, std::move(request));
    if (!reply || reply->message.responses.empty()) co_return false;
    const auto& data = reply->message.responses.at(0).partitions.at(0);
    if (data.error_code != ErrorCode::kNone) {
        if (!asks_again(data.error_code)) {
            clients.history.fail("a fetch of committed records was refused with " +
                                 std::to_string(static_cast<int>(data.error_code)));
        }
        wire.look_again();
        co_return false;
    }
    if (data.last_stable_offset > data.high_watermark) {
        clients.history.fail("the last stable offset is behind the high watermark");
    }
    take_committed_records(steps, data, reader);
    co_return true;
}

Task<void> watch_committed(Clients& clients, StepHistory& steps, Target target,
                           std::uint64_t seed) {
    Random random(seed);
    Wire wire(clients.ports, clients.nodes, {.topic = target.topic, .partition = target.partition});
    CommittedReader reader;
    while (!clients.is_ending) {
        const auto bytes_max = static_cast<std::int32_t>(1 + random.below(3000));
        const bool is_well = co_await read_some(clients, steps, wire, target, reader, bytes_max);
        reader.records.clear();
        if (random.chance(1, 100)) reader.offset = 0;
        co_await port::sleep_for(clients.ports.clock,
                                 is_well ? milliseconds(random.between(0, 40)) : kShortRetryPause);
    }
}

/// Where the partition ends for readers that see everything.
Task<std::int64_t> end_of_log(Clients& clients, Wire& wire, Target target) {
    while (true) {
        protocol::ListOffsetsRequest request;
        request.replica_id = -1;
        auto& topic = request.topics.emplace_back();
        topic.name = target.topic;
        auto& partition = topic.partitions.emplace_back();
        partition.partition_index = target.partition;
        partition.timestamp = -1;
        const auto reply = co_await Wire::call(wire, 7, std::move(request));
        if (reply) {
            const auto& answer = reply->message.topics.at(0).partitions.at(0);
            if (answer.error_code == ErrorCode::kNone) co_return answer.offset;
            wire.look_again();
        }
        co_await port::sleep_for(clients.ports.clock, kShortRetryPause);
    }
}

}  // namespace

Task<void> run_applications(Clients& clients, StepHistory& steps, ApplicationsPlan plan) {
    Random random(plan.seed);
    ++clients.busy_producers;
    co_await make_topic(
        clients, {.name = plan.topic, .partitions = plan.partitions, .configs = plan.configs});
    for (std::int32_t at = 0; at < plan.partitions; ++at) {
        clients.ports.spawn.spawn(
            watch_committed(clients, steps, {.topic = plan.topic, .partition = at}, random.next()));
    }
    for (std::uint32_t application = 0; application < plan.applications; ++application) {
        const std::uint64_t instances = 1 + random.below(2);
        for (std::uint64_t one = 0; one < instances; ++one) {
            ++clients.busy_producers;
            clients.ports.spawn.spawn(
                be_instance(clients, steps, plan, application, random.next()));
        }
    }
    if (plan.has_idler) {
        ++clients.busy_producers;
        clients.ports.spawn.spawn(be_idler(clients, steps, plan));
    }
    for (int reader = 0; reader < 2; ++reader) {
        clients.ports.spawn.spawn(read_step_snapshots(clients, steps, plan, random.next()));
    }
    --clients.busy_producers;
}

Task<void> check_applications(Clients& clients, StepHistory& steps, ApplicationsPlan plan) {
    co_await read_last_step_snapshot(clients, steps, plan);
    std::map<std::uint32_t, std::int64_t> committed;
    for (std::uint32_t application = 0; application <= plan.applications; ++application) {
        Instance last(clients, steps, plan, application, plan.seed + application);
        std::int64_t count = -1;
        while (count < 0) {
            // This ends the transaction that is still open.
            if (co_await take_over(last)) count = co_await committed_steps(last);
        }
        committed[application] = count;
    }
    std::vector<StepRecord> all;
    for (std::int32_t at = 0; at < plan.partitions; ++at) {
        const Target target{.topic = plan.topic, .partition = at};
        Wire wire(clients.ports, clients.nodes, {.topic = plan.topic, .partition = at});
        CommittedReader reader;
        const std::int64_t end = co_await end_of_log(clients, wire, target);
        while (reader.offset < end) {
            if (!co_await read_some(clients, steps, wire, target, reader, 100'000)) {
                co_await port::sleep_for(clients.ports.clock, kShortRetryPause);
            }
        }
        all.insert(all.end(), reader.records.begin(), reader.records.end());
    }
    steps.check(all, committed);
    --clients.readings_missing;
}

}  // namespace dlog::simtest
