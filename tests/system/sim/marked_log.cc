#include "marked_log.h"

#include <algorithm>
#include <string>
#include <utility>

#include "client/consumer/read_committed.h"
#include "port/clock.h"
#include "port/net.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/reader.h"

namespace dlog::simtest {

using partition::Error;
using port::Task;

namespace {

constexpr std::size_t kNameBytes = 12;

std::vector<std::uint8_t> bytes_of(MarkedHistory::Name name) {
    std::vector<std::uint8_t> bytes(kNameBytes);
    store_big_endian(bytes.data(), name.first);
    store_big_endian(bytes.data() + 8, name.second);
    return bytes;
}

std::string text_of(MarkedHistory::Name name) {
    return "record " + std::to_string(name.second) + " of transaction " +
           std::to_string(name.first);
}

/// Waits until `batch` is committed.
Task<partition::Result<void>> append_and_commit(partition::PartitionPtr partition, Buffer batch,
                                                MarkedHistory* history, port::Clock* clock,
                                                Duration patience) {
    const auto admitted = partition->append(std::move(batch), clock->wall_now());
    if (!admitted) co_return std::unexpected(admitted.error());
    const auto outcome = co_await partition->committed(*admitted, clock->now() + patience);
    if (outcome) history->reached(admitted->next_offset);
    co_return outcome;
}

Buffer next_record(const MarkingProducer& producer, Timestamp now) {
    // Every record has a key of its own, so that compaction takes none but the aborted ones.
    const auto name = bytes_of({producer.transaction, producer.written});
    record::BatchBuilder builder({.producer_id = producer.id,
                                  .producer_epoch = producer.epoch,
                                  .base_sequence = producer.sequence,
                                  .is_transactional = true});
    builder.append(now, ByteView(name), ByteView(name));
    return *builder.build();
}

/// Half of the markers begin a new epoch of the producer (KIP-890), which fences the old one.
void decide(MarkingProducer& producer, MarkedHistory& history) {
    const bool is_commit = producer.random.chance(1, 2);
    const auto next = static_cast<std::int16_t>(producer.epoch.value + 1);
    producer.marker = {
        .producer_id = producer.id,
        .producer_epoch = producer.random.chance(1, 2) ? ProducerEpoch(next) : producer.epoch,
        .coordinator_epoch = 1,
        .is_commit = is_commit};
    history.decide(producer.transaction, producer.planned, is_commit);
}

bool is_transient_log_error(Error error) {
    return error == Error::kClosed || error == Error::kNotLeader || error == Error::kTimedOut ||
           error == Error::kStorageFull || error == Error::kStorageFailed;
}

}  // namespace

void MarkedHistory::decide(std::uint64_t transaction, std::uint32_t count, bool is_commit) {
    if (is_commit) committed_[transaction] = count;
}

void MarkedHistory::seen(Name record) {
    const auto found = committed_.find(record.first);
    if (found == committed_.end() || record.second >= found->second) {
        fail("a reader of committed records got " + text_of(record) + ", which is not committed");
    }
}

void MarkedHistory::check(const std::vector<Name>& records) {
    std::map<std::uint64_t, std::uint32_t> found;
    for (const Name& record : records) {
        if (found[record.first]++ != record.second) {
            fail("there are others before or instead of " + text_of(record));
        }
    }
    if (found != committed_) fail("committed transactions are missing, or there in part");
}

Task<bool> write_next(MarkingProducer* producer, partition::PartitionPtr partition,
                      MarkedHistory* history, port::Clock* clock, Duration patience) {
    if (producer->transaction == 0) {
        producer->transaction = history->begin();
        producer->planned = static_cast<std::uint32_t>(producer->random.between(1, 6));
        producer->written = 0;
    }
    const bool is_end = producer->written == producer->planned;
    if (is_end && !producer->marker) decide(*producer, *history);
    Buffer batch = is_end ? record::build_end_marker(*producer->marker, clock->wall_now())
                          : next_record(*producer, clock->wall_now());
    const auto outcome =
        co_await append_and_commit(partition, std::move(batch), history, clock, patience);
    if (!outcome) {
        if (!is_transient_log_error(outcome.error())) {
            history->fail("a transactional write in order was refused: " +
                          std::string(error_name(outcome.error())));
        }
        co_return false;
    }
    if (!is_end) {
        ++producer->sequence;
        ++producer->written;
        co_return true;
    }
    const ProducerEpoch ended = std::exchange(producer->epoch, producer->marker->producer_epoch);
    producer->marker.reset();
    producer->transaction = 0;
    if (ended == producer->epoch) co_return true;
    producer->sequence = 0;
    MarkingProducer zombie = *producer;
    zombie.epoch = ended;
    if (partition->append(next_record(zombie, clock->wall_now()), clock->wall_now())) {
        history->fail("a record of a producer that is fenced was taken");
    }
    co_return true;
}

Task<partition::Result<void>> read_committed(port::Disk* disk, partition::PartitionPtr partition,
                                             std::size_t max_bytes, MarkedHistory* history,
                                             MarkedReader* reader) {
    auto read = co_await partition->read({.from = reader->offset,
                                          .max_bytes = max_bytes,
                                          .at_least_one = true,
                                          .isolation = partition::Isolation::kCommitted});
    if (!read) co_return std::unexpected(read.error());
    client::AbortedTransactions aborted;
    for (const auto& one : read->aborted) aborted.add(one.producer_id, one.first_offset);
    std::vector<std::uint8_t> bytes;
    for (port::OutPart& part : read->parts) {
        const auto piece = co_await port::load(*disk, std::move(part));
        if (!piece) co_return std::unexpected(Error::kStorageFailed);
        bytes.insert(bytes.end(), piece->data(), piece->data() + piece->size());
    }
    record::BatchSplitter batches(bytes);
    record::ReaderScratch scratch;
    while (true) {
        const auto batch = batches.next();
        if (!batch || !*batch) co_return partition::Result<void>();
        const auto must_skip = aborted.must_skip((*batch)->header, (*batch)->bytes);
        if (!must_skip) history->fail("a control batch cannot be read");
        auto records = record::BatchReader::open((*batch)->bytes, scratch);
        record::Record one;
        while (must_skip && !*must_skip && records && records->next(one).value_or(false)) {
            if (!one.value || one.value->size() != kNameBytes) {
                history->fail("a record is served that nobody wrote");
                continue;
            }
            const MarkedHistory::Name name{load_big_endian<std::uint64_t>(one.value->data()),
                                           load_big_endian<std::uint32_t>(one.value->data() + 8)};
            history->seen(name);
            reader->records.push_back(name);
        }
        reader->offset = (*batch)->header.next_offset();
    }
}

}  // namespace dlog::simtest
