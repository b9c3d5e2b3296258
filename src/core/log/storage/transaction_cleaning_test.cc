/// Compaction must not change what read_committed consumers see: on the compacting replica, after a
/// restart, and on a replica that copies the compacted log.
#include "storage/transaction_cleaning.h"

#include <doctest/doctest.h>

#include <array>
#include <set>
#include <utility>

#include "record/end_marker.h"
#include "storage/testing_compaction.h"
#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::kAnna;
using testing::KeyedRecord;
using testing::make_keyed_batch;
using testing::TestPartition;

constexpr std::int64_t kRetentionMs = 1'000;

LogConfig cleaning_config() {
    LogConfig config;
    config.segment_bytes = 600;
    config.index_interval_bytes = 100;
    config.compacts = true;
    config.deletes_old = false;
    config.retention_ms = -1;
    config.delete_retention_ms = kRetentionMs;
    return config;
}

/// Reads the log as a consumer with isolation.level=read_committed does: fetch by fetch, each with
/// its list of aborted transactions.
std::map<Offset, KeyedRecord> committed_records(TestPartition& partition, std::size_t max_bytes) {
    std::map<Offset, KeyedRecord> records;
    Log& log = partition.log();
    const Offset end = log.last_stable_offset(log.log_end_offset());
    for (Offset from = log.log_start_offset(); from < end;) {
        const auto read = partition.read(
            {.from = from, .limit = end, .max_bytes = max_bytes, .at_least_one = true});
        REQUIRE(read);
        REQUIRE_FALSE(read->corruption);
        REQUIRE(read->next_offset > from);
        const auto aborted = log.transactions().aborted_in(from, read->next_offset);
        std::set<ProducerId> skipped;
        std::set<Offset> begun;
        BatchWalker walker(read->bytes, read->first_offset, CrcCheck::kYes);
        while (const auto item = walker.next()) {
            const record::BatchHeader& header = item->header;
            for (const AbortedTransaction& one : aborted) {
                if (one.first_offset <= header.last_offset() &&
                    begun.insert(one.first_offset).second) {
                    skipped.insert(one.producer_id);
                }
            }
            if (header.is_control()) {
                const auto marker = record::read_end_marker(item->bytes);
                REQUIRE(marker);
                if (!marker->is_commit) skipped.erase(header.producer_id);
                continue;
            }
            if (header.is_transactional() && skipped.contains(header.producer_id)) continue;
            records.merge(testing::records_of(item->bytes, header.base_offset));
        }
        from = read->next_offset;
    }
    return records;
}

std::size_t count_markers(TestPartition& partition) {
    const auto read = partition.read_all(Offset{0}, Offset{1'000'000});
    std::size_t count = 0;
    BatchWalker walker(read.bytes, Offset{0}, CrcCheck::kYes);
    while (const auto item = walker.next()) count += item->header.is_control() ? 1 : 0;
    return count;
}

TEST_CASE("an end marker goes delete.retention.ms after the last record of its transaction") {
    TestPartition partition(cleaning_config());
    const auto put = [&](Buffer batch) {
        REQUIRE(partition.log().append(std::move(batch), partition.epoch, partition.now));
    };
    const auto transact = [&](std::int16_t epoch, bool is_commit) {
        put(make_keyed_batch({{"k", is_commit ? "committed" : "aborted"}},
                             {.producer_id = kAnna,
                              .producer_epoch = ProducerEpoch{epoch},
                              .base_sequence = 0,
                              .is_transactional = true}));
        put(record::build_end_marker(
            {.producer_id = kAnna, .producer_epoch = ProducerEpoch{epoch}, .is_commit = is_commit},
            partition.now));
    };
    const auto round = [&] {
        const std::size_t before = partition.log().segments().size();
        while (partition.log().segments().size() == before) {
            put(make_keyed_batch({{"roll", std::string(100, 'r')}}));
        }
        partition.flush();
        partition.checkpoint();
        REQUIRE_FALSE(testing::compact(partition).corruption);
    };
    transact(0, true);
    transact(1, false);
    transact(2, true);
    round();
    // The newest commit is left, and the markers of all three.
    CHECK(count_markers(partition) == 3);
    CHECK(partition.log().transactions().aborted().empty());
    CHECK(committed_records(partition, 4'096).at(Offset{4}).value == "committed");
    round();
    CHECK(count_markers(partition) == 3);
    partition.now.ms += kRetentionMs;
    round();
    CHECK(count_markers(partition) == 1);
}

struct Producer {
    ProducerId id;
    std::int16_t epoch = 0;
    std::int32_t sequence = 0;
    std::vector<Offset> open;  ///< records of its open transaction
};

class TransactionalLife {
  public:
    explicit TransactionalLife(std::uint64_t seed)
        : random_(seed), partition_(cleaning_config(), seed) {
        partition_.checkpoint();
    }

    void run(int steps) {
        for (int i = 0; i < steps; ++i) step();
        for (Producer& producer : producers_) end(producer);
        compact();
        check(partition_);
    }

    /// Of all checks, those where the log knew the number of its records.
    [[nodiscard]] double counted_share() const {
        return static_cast<double>(counted_) / static_cast<double>(checked_);
    }

  private:
    void step() {
        Producer& producer = producers_[random_.below(producers_.size())];
        const std::uint64_t dice = random_.below(100);
        if (dice < 50) {
            write(&producer);
        } else if (dice < 65) {
            write(nullptr);
        } else if (dice < 85) {
            end(producer);
        } else if (dice < 92) {
            compact();
        } else if (dice < 94) {
            check(partition_);
        } else if (dice < 96) {
            replicate();
        } else {
            restart();
        }
        if (random_.chance(1, 20)) partition_.now.ms += kRetentionMs / 2;
    }

    void write(Producer* producer) {
        const std::string key(1, static_cast<char>('a' + random_.below(8)));
        KeyedRecord record{key, std::to_string(++next_value_)};
        if (random_.chance(1, 8)) record.value.reset();
        record::BatchSpec spec;
        if (producer != nullptr) {
            spec.producer_id = producer->id;
            spec.producer_epoch = ProducerEpoch{producer->epoch};
            spec.base_sequence = producer->sequence++;
            spec.is_transactional = true;
        }
        const auto appended = partition_.log().append(make_keyed_batch({record}, spec),
                                                      partition_.epoch, partition_.now);
        REQUIRE(appended);
        REQUIRE_FALSE(appended->is_duplicate);
        all_[appended->base_offset] = record;
        if (producer == nullptr) {
            committed_[appended->base_offset] = record;
        } else {
            producer->open.push_back(appended->base_offset);
        }
    }

    void end(Producer& producer) {
        const bool is_commit = random_.chance(1, 2);
        // KIP-890 gives the marker a new epoch.
        if (random_.chance(1, 2)) {
            ++producer.epoch;
            producer.sequence = 0;
        }
        const record::EndMarker marker{.producer_id = producer.id,
                                       .producer_epoch = ProducerEpoch{producer.epoch},
                                       .is_commit = is_commit};
        REQUIRE(partition_.log().append(record::build_end_marker(marker, partition_.now),
                                        partition_.epoch, partition_.now));
        for (const Offset offset : std::exchange(producer.open, {})) {
            if (is_commit) committed_[offset] = all_.at(offset);
        }
    }

    void compact() {
        partition_.flush();
        partition_.checkpoint();
        REQUIRE_FALSE(testing::compact(partition_).corruption);
        check(partition_);
    }

    void restart() {
        partition_.flush();
        if (random_.chance(1, 2)) partition_.dir.checkpoint.reset();
        partition_.recover();
        REQUIRE(partition_.recovered.damages.empty());
        check(partition_);
        // A fenced producer stays fenced.
        for (const Producer& producer : producers_) {
            if (producer.epoch == 0) continue;
            const record::BatchSpec zombie{
                .producer_id = producer.id,
                .producer_epoch = ProducerEpoch(static_cast<std::int16_t>(producer.epoch - 1)),
                .base_sequence = 0,
                .is_transactional = true};
            REQUIRE(partition_.log()
                        .append(make_keyed_batch({{"a", "zombie"}}, zombie), partition_.epoch,
                                partition_.now)
                        .error() == Error::kInvalidProducerEpoch);
        }
    }

    /// A replica that copies the log as it is now.
    void replicate() {
        TestPartition other(cleaning_config());
        const auto read = partition_.read_all(Offset{0}, partition_.log().log_end_offset());
        const Buffer bytes = Buffer::copy_of(read.bytes);
        BatchWalker walker(bytes.view(), Offset{0}, CrcCheck::kYes);
        while (const auto item = walker.next()) {
            REQUIRE(other.log().append_replicated(bytes.slice_of(item->bytes), partition_.now));
        }
        REQUIRE(other.log().log_end_offset() == partition_.log().log_end_offset());
        check(other);
    }

    void check(TestPartition& partition) {
        Offset stable = partition_.log().log_end_offset();
        for (const Producer& producer : producers_) {
            if (!producer.open.empty()) stable = std::min(stable, producer.open.front());
        }
        REQUIRE(partition.log().last_stable_offset(partition.log().log_end_offset()) == stable);
        ++checked_;
        const auto records = committed_records(partition, random_.below(2'000));
        if (const auto count = partition.log().count_committed(stable)) {
            REQUIRE(*count == static_cast<std::int64_t>(records.size()));
            ++counted_;
        }
        std::map<std::string, std::optional<std::string>> seen;
        for (const auto& [offset, record] : records) {
            REQUIRE(committed_.contains(offset));
            REQUIRE(committed_.at(offset).value == record.value);
            seen[*record.key] = record.value;
        }
        std::map<std::string, std::optional<std::string>> expected;
        for (const auto& [offset, record] : committed_) {
            if (offset < stable) expected[*record.key] = record.value;
        }
        for (const auto& [key, value] : expected) {
            const auto found = seen.find(key);
            // A key that was deleted may have no record any more.
            REQUIRE((found == seen.end() ? std::nullopt : found->second) == value);
        }
    }

    Random random_;
    TestPartition partition_;
    std::array<Producer, 3> producers_{
        {{.id = ProducerId{1}}, {.id = ProducerId{2}}, {.id = ProducerId{3}}}};
    std::map<Offset, KeyedRecord> all_;
    std::map<Offset, KeyedRecord> committed_;
    std::uint64_t next_value_ = 0;
    int checked_ = 0;
    int counted_ = 0;
};

TEST_CASE("of random transactions, readers see the latest committed value of each key") {
    constexpr int kLives = 150;
    double counted_share = 0;
    for (std::uint64_t seed = 1; seed <= kLives; ++seed) {
        INFO("seed ", seed);
        TransactionalLife life(seed);
        life.run(200);
        counted_share += life.counted_share() / kLives;
    }
    CHECK(counted_share > 0.2);
}

}  // namespace
}  // namespace dlog::storage
