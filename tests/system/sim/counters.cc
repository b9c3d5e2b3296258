#include "counters.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "clients.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/messages/init_producer_id.h"
#include "record/builder.h"
#include "record/expectation.h"
#include "record/reader.h"
#include "requests.h"

namespace dlog::simtest {

using port::Task;
using protocol::ErrorCode;

namespace {

std::int64_t number_of(ByteView text) {
    std::int64_t number = -1;
    const std::string_view digits = as_text(text);
    (void)std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return number;
}

}  // namespace

// --- The rules

CounterHistory::Counter& CounterHistory::at(std::size_t counter) {
    if (counter >= counters_.size()) counters_.resize(counter + 1);
    return counters_[counter];
}

void CounterHistory::incremented(std::size_t counter) {
    ++at(counter).increments;
    ++increments_;
}

void CounterHistory::found(std::size_t counter, std::int64_t value) {
    if (counter >= counters_.size()) {
        return history_.fail("there is a counter that nobody incremented");
    }
    Counter& known = at(counter);
    // Compaction may have taken values in between.
    if (value <= known.value) {
        history_.fail("counter " + std::to_string(counter) + " goes from " +
                      std::to_string(known.value) + " to " + std::to_string(value));
    }
    known.value = value;
}

void CounterHistory::check() {
    for (std::size_t i = 0; i < counters_.size(); ++i) {
        // The next reading begins anew.
        const std::int64_t value = std::exchange(counters_[i].value, 0);
        if (value == counters_[i].increments) continue;
        history_.fail("counter " + std::to_string(i) + " is " + std::to_string(value) + " after " +
                      std::to_string(counters_[i].increments) + " increments");
    }
}

// --- Reading

namespace {

struct Counted {
    std::size_t counter = 0;
    std::int64_t value = 0;
    Offset offset;
};

struct CounterReader {
    CounterReader(Clients& owner, const CountersPlan& plan)
        : clients(owner),
          topic(plan.topic),
          wire(owner.ports, owner.nodes, {.topic = plan.topic}) {}

    Clients& clients;
    std::string topic;
    Wire wire;
    std::int64_t offset = 0;
    /// A follower, or a new leader that returns records, may report an old high watermark.
    bool must_reach_end = false;
};

/// Appends the records of one answer, and moves the reader behind them.
void take_counted_records(ByteView bytes, CounterReader& reader, std::vector<Counted>& found) {
    record::BatchSplitter batches(bytes);
    record::ReaderScratch scratch;
    while (true) {
        const auto batch = batches.next();
        if (!batch || !*batch) return;
        auto decoded = record::BatchReader::open((*batch)->bytes, scratch);
        record::Record one;
        while (decoded && decoded->next(one).value_or(false)) {
            if (one.offset.value < reader.offset || !one.key || !one.value) continue;
            found.push_back({.counter = static_cast<std::size_t>(number_of(*one.key)),
                             .value = number_of(*one.value),
                             .offset = one.offset});
        }
        reader.offset = (*batch)->header.next_offset().value;
    }
}

/// Reads up to where the partition ends now.
Task<std::vector<Counted>> read_news(CounterReader& reader) {
    std::vector<Counted> found;
    while (true) {
        const auto reply =
            co_await Wire::call(reader.wire, reader.must_reach_end ? kFetchFromLeader : 11,
                                fetch_request({.topic = reader.topic}, reader.offset, 1 << 20));
        if (reply && !reply->message.responses.empty()) {
            const auto& data = reply->message.responses.at(0).partitions.at(0);
            if (data.error_code == ErrorCode::kNone) {
                take_counted_records(data.records.view(), reader, found);
                const bool may_end = !reader.must_reach_end || data.records.view().empty();
                if (may_end && reader.offset >= data.high_watermark) co_return found;
                continue;
            }
            // A leader that was cut off while others went on may still think that it leads.
            const bool is_behind = data.error_code == ErrorCode::kOffsetOutOfRange;
            if (!is_behind && !is_passing(reader.clients, data.error_code)) {
                reader.clients.history.fail("a fetch of counters was refused with " +
                                            std::to_string(static_cast<int>(data.error_code)));
            }
            reader.wire.look_again();
        }
        co_await port::sleep_for(reader.clients.ports.clock, kShortRetryPause);
    }
}

// --- Incrementing

struct Incrementer {
    Incrementer(Clients& owner, CounterHistory& counter_history, const CountersPlan& plan,
                std::uint64_t seed)
        : clients(owner),
          history(counter_history),
          random(seed),
          reader(owner, plan),
          wire(owner.ports, owner.nodes, {.topic = plan.topic}),
          latest(plan.counters, Counted{.offset = kNoOffset}) {}

    Clients& clients;
    CounterHistory& history;
    Random random;
    CounterReader reader;
    Wire wire;
    std::vector<Counted> latest;
    ProducerId producer = kNoProducer;
    std::int32_t sequence = 0;
};

Task<void> get_identity(Incrementer& self) {
    Wire wire(self.clients.ports, self.clients.nodes);
    while (true) {
        protocol::InitProducerIdRequest request;
        request.transactional_id = std::nullopt;
        const auto reply = co_await Wire::call(wire, 4, std::move(request));
        if (reply && reply->message.error_code == ErrorCode::kNone) {
            self.producer = ProducerId(reply->message.producer_id);
            self.sequence = 0;
            co_return;
        }
        co_await port::sleep_for(self.clients.ports.clock, kShortRetryPause);
    }
}

/// One more for each of `counters`, if all of them are still as this client knows them.
Buffer next_batch(Incrementer& self, const std::vector<std::size_t>& counters) {
    record::BatchBuilder builder({.producer_id = self.producer,
                                  .producer_epoch = ProducerEpoch(0),
                                  .base_sequence = self.sequence});
    for (const std::size_t counter : counters) {
        const std::string key = std::to_string(counter);
        const std::string value = std::to_string(self.latest[counter].value + 1);
        const std::string expected = std::to_string(self.latest[counter].offset.value);
        const record::RecordHeader header{.key = as_bytes(record::kExpectHeader),
                                          .value = as_bytes(expected)};
        builder.append(self.clients.ports.clock.wall_now(), as_bytes(key), as_bytes(value),
                       {&header, 1});
    }
    return *builder.build();
}

/// Sends the batch until its fate is known; true if it is written.
Task<bool> write_increment(Incrementer& self, Buffer batch) {
    while (true) {
        const auto reply = co_await Wire::call(
            self.wire, 9, produce_request({.topic = self.reader.topic}, batch.view()));
        if (reply) {
            const auto& answer = reply->message.responses.at(0).partition_responses.at(0);
            const ErrorCode code = answer.error_code;
            if (code == ErrorCode::kNone || code == ErrorCode::kDuplicateSequenceNumber) {
                co_return true;
            }
            const std::string text = answer.error_message.value_or("");
            if (code == ErrorCode::kInvalidRecord && record::find_conflict(text)) co_return false;
            if (code != ErrorCode::kNotEnoughReplicas && !is_passing(self.clients, code)) {
                self.clients.history.fail("a conditional write was refused with " +
                                          std::to_string(static_cast<int>(code)) + " " + text);
            }
            self.wire.look_again();
        }
        co_await port::sleep_for(self.clients.ports.clock, kShortRetryPause);
    }
}

Task<void> increment(Incrementer& self) {
    for (const Counted& one : co_await read_news(self.reader)) {
        if (one.counter < self.latest.size()) self.latest[one.counter] = one;
    }
    std::vector<std::size_t> counters{self.random.below(self.latest.size())};
    // Two in one batch: both or none.
    const std::size_t other = self.random.below(self.latest.size());
    if (other != counters.front() && self.random.chance(1, 3)) counters.push_back(other);
    if (!co_await write_increment(self, next_batch(self, counters))) co_return;
    self.sequence += static_cast<std::int32_t>(counters.size());
    for (const std::size_t counter : counters) self.history.incremented(counter);
}

Task<void> be_incrementer(Clients& clients, CounterHistory& history, CountersPlan plan,
                          std::uint64_t seed) {
    Incrementer self(clients, history, plan, seed);
    while (clients.is_producing) {
        if (self.producer == kNoProducer || self.random.chance(1, 50)) co_await get_identity(self);
        co_await increment(self);
        co_await port::sleep_for(clients.ports.clock, milliseconds(self.random.between(0, 30)));
    }
    --clients.busy_producers;
}

}  // namespace

Task<void> run_counters(Clients& clients, CounterHistory& history, CountersPlan plan) {
    Random random(plan.seed);
    ++clients.busy_producers;
    co_await make_topic(clients, {.name = plan.topic,
                                  .configs = {{"cleanup.policy", "compact"},
                                              {"internal.segment.bytes", "16384"},
                                              {"min.cleanable.dirty.ratio", "0.1"}}});
    for (std::uint64_t at = 0; at < plan.clients; ++at) {
        ++clients.busy_producers;
        clients.ports.spawn.spawn(be_incrementer(clients, history, plan, random.next()));
    }
    --clients.busy_producers;
}

Task<void> check_counters(Clients& clients, CounterHistory& history, CountersPlan plan) {
    CounterReader reader(clients, plan);
    reader.must_reach_end = true;
    for (const Counted& one : co_await read_news(reader)) history.found(one.counter, one.value);
    history.check();
    --clients.readings_missing;
}

}  // namespace dlog::simtest
