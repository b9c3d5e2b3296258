#include "storage/recovery.h"

#include <doctest/doctest.h>

#include <algorithm>

#include "base/random.h"
#include "storage/batches.h"
#include "storage/segment_scanner.h"
#include "storage/testing_partition.h"

namespace dlog::storage {
namespace {

using testing::BatchOptions;
using testing::Bytes;
using testing::kFar;
using testing::TestPartition;
using NoteKind = RecoveryNote::Kind;

LogConfig recovery_config(std::int64_t segment_bytes = 1'000) {
    LogConfig config;
    config.segment_bytes = segment_bytes;
    config.index_interval_bytes = 200;
    return config;
}

BatchOptions produced(std::int32_t sequence) {
    return {.value_bytes = 20,
            .timestamp = Timestamp{1'000 + sequence},
            .producer = ProducerId{5},
            .producer_epoch = ProducerEpoch{0},
            .sequence = sequence,
            .fill = static_cast<std::uint8_t>(sequence)};
}

/// `before` batches, a checkpoint, `after` more that are flushed but not in the checkpoint.
TestPartition checkpointed_partition(int before, int after, std::int64_t segment_bytes = 1'000) {
    TestPartition partition{recovery_config(segment_bytes)};
    for (int i = 0; i < before; ++i) REQUIRE(partition.append(produced(i)));
    partition.flush();
    partition.checkpoint();
    partition.epoch = LeaderEpoch{2};
    for (int i = before; i < before + after; ++i) REQUIRE(partition.append(produced(i)));
    partition.flush();
    return partition;
}

std::size_t count(const RecoveredLog& recovered, NoteKind kind) {
    return static_cast<std::size_t>(std::ranges::count(recovered.notes, kind, &RecoveryNote::kind));
}

bool is_same_after_recovery(const LogImage& a, const LogImage& b) {
    const auto is_same_segment = [](const Segment& one, const Segment& other) {
        Segment copy = other;
        copy.last_append = one.last_append;  // A scan cannot recover this.
        return one == copy;
    };
    const auto is_same_producer = [&](const auto& entry) {
        const auto found = b.producers.find(entry.first);
        if (found == b.producers.end()) return false;
        ProducerState state = found->second;
        state.last_timestamp = entry.second.last_timestamp;  // Nor this.
        return entry.second == state;
    };
    return a.log_start_offset == b.log_start_offset &&
           std::ranges::equal(a.segments, b.segments, is_same_segment) &&
           a.active_first_timestamp == b.active_first_timestamp && a.epochs == b.epochs &&
           a.producers.size() == b.producers.size() &&
           std::ranges::all_of(a.producers, is_same_producer);
}

TEST_CASE("recovery makes the log that was, from the checkpoint and what came after") {
    for (const int before : {0, 1, 7, 8, 9, 30}) {
        for (const int after : {0, 1, 2, 7, 8, 9, 30}) {
            TestPartition partition = checkpointed_partition(before, after);
            const LogImage expected = partition.log().image(false);
            partition.recover();
            CHECK(is_same_after_recovery(partition.log().image(false), expected));
            CHECK(partition.recovered.notes.empty());
            CHECK(partition.recovered.repairs.empty());
            CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{before + after});
            // The log and the producer's sequence continue where they were.
            CHECK(partition.append(produced(before + after)));
            CHECK(partition.append(produced(before + after))->is_duplicate);
            CHECK_FALSE(partition.append(produced(before + after + 2)));
            partition.flush();
            CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{before + after + 1});
        }
    }
}

TEST_CASE("without a checkpoint, or with a damaged one, every segment is read") {
    for (const bool is_corrupt : {false, true}) {
        TestPartition partition = checkpointed_partition(20, 20);
        const LogImage expected = partition.log().image(false);
        if (is_corrupt) {
            partition.dir.checkpoint->mutable_data()[100] ^= 1;
        } else {
            partition.dir.checkpoint.reset();
        }
        partition.recover();
        CHECK(is_same_after_recovery(partition.log().image(false), expected));
        CHECK(count(partition.recovered,
                    is_corrupt ? NoteKind::kCheckpointCorrupt : NoteKind::kCheckpointMissing) == 1);
        CHECK(partition.recovered.notes.size() == 1);
        CHECK(partition.recovered.needs_checkpoint);
        CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{40});
    }
}

TEST_CASE("a good checkpoint saves reading the segments, however many there are") {
    TestPartition partition{recovery_config(300)};
    for (int i = 0; i < 2'000; ++i) REQUIRE(partition.append(produced(i)));
    partition.flush();
    partition.checkpoint(true);
    REQUIRE(partition.log().segments().size() > 400);
    partition.recover();
    CHECK(partition.read_count <= 2);
    CHECK(partition.recovered.scanned_bytes == 0);
    CHECK(partition.recovered.unsynced.empty());
    CHECK_FALSE(partition.recovered.needs_checkpoint);
    CHECK(partition.log().log_end_offset() == Offset{2'000});
    CHECK(partition.recovered.image.is_clean);
}

TEST_CASE("a start with 100,000 segments reads the end of one") {
    LogImage image;
    std::vector<std::string> names{std::string(kCheckpointFileName)};
    for (int i = 0; i < 100'000; ++i) {
        image.segments.push_back({Offset{i * 10}, Offset{i * 10 + 10}, 1'000, Timestamp{i},
                                  Offset{i * 10}, Timestamp{i}});
        for (const FileKind kind : {FileKind::kLog, FileKind::kIndex, FileKind::kTimeIndex}) {
            names.push_back(segment_file_name(Offset{i * 10}, kind));
        }
    }
    const Buffer checkpoint = encode_checkpoint(image);
    Recovery recovery({.now = Timestamp{1}, .checkpoint = checkpoint.view(), .names = names});
    std::size_t reads = 0;
    while (recovery.need()) {
        ++reads;
        const Bytes last_byte(1);
        recovery.feed(last_byte);
    }
    CHECK(reads == 1);
    const RecoveredLog recovered = recovery.finish();
    CHECK(recovered.notes.empty());
    CHECK(recovered.image.segments == image.segments);
    const Log log(LogConfig{}, recovered.image, recovered.active_index, true, 1);
    CHECK(log.log_end_offset() == Offset{1'000'000});
}

TEST_CASE("a tail torn at any byte ends at its last whole batch") {
    const std::uint64_t whole = checkpointed_partition(3, 0).dir.logs.begin()->second.bytes.size();
    const std::uint64_t full = checkpointed_partition(3, 3).dir.logs.begin()->second.bytes.size();
    REQUIRE(checkpointed_partition(3, 3).dir.logs.size() == 1);
    for (std::uint64_t size = whole; size <= full; ++size) {
        TestPartition partition = checkpointed_partition(3, 3);
        Bytes& file = partition.dir.logs.begin()->second.bytes;
        file.resize(size);
        const Verified expected = verify_range(file, Offset{0});
        partition.recover();
        CHECK(partition.log().log_end_offset() == expected.next_offset);
        CHECK(partition.log().log_end_offset() >= Offset{3});
        const std::size_t dropped = size - expected.size_bytes;
        CHECK(count(partition.recovered, NoteKind::kTornTail) == (dropped > 0 ? 1 : 0));
        if (dropped > 0) {
            const RecoveryNote& note = partition.recovered.notes[0];
            CHECK(note.file == "00000000000000000000.log");
            CHECK(note.position == expected.size_bytes);
            CHECK(note.size_bytes == dropped);
            CHECK_FALSE(note.has_intact_after);
        }
        CHECK(partition.dir.logs.begin()->second.bytes.size() == expected.size_bytes);
        REQUIRE(partition.append({.fill = 'n'}));
        partition.flush();
        CHECK(partition.read_all(Offset{0}, kFar).next_offset == expected.next_offset + 1);
    }
}

TEST_CASE("a bit that flipped behind the recovery point ends the log there and says what follows") {
    TestPartition sample = checkpointed_partition(3, 3);
    const Bytes& intact = sample.dir.logs.begin()->second.bytes;
    const std::size_t batch = intact.size() / 6;
    for (std::size_t at = batch * 3; at < batch * 5; at += 5) {
        // The leader epoch lies outside the CRC.
        if (at % batch >= record::kLeaderEpochAt && at % batch < record::kMagicAt) continue;
        TestPartition partition = checkpointed_partition(3, 3);
        partition.dir.logs.begin()->second.bytes[at] ^= 0x10;
        partition.recover();
        CHECK(partition.log().log_end_offset() == Offset{static_cast<std::int64_t>(at / batch)});
        REQUIRE(count(partition.recovered, NoteKind::kTornTail) == 1);
        CHECK(partition.recovered.notes[0].has_intact_after);
    }
}

TEST_CASE("the only copy of a log keeps what follows a flipped bit, and reports the bit") {
    const std::size_t batch =
        checkpointed_partition(3, 3).dir.logs.begin()->second.bytes.size() / 6;
    for (std::size_t bit = batch * 3 * 8; bit < batch * 5 * 8; bit += 3) {
        const std::size_t at = bit / 8;
        // A torn write can leave a wrong offset or length too, or a zero.
        if (at % batch < record::kMagicAt) continue;
        // In every second case, the corrupt batch may end a segment.
        TestPartition partition = checkpointed_partition(
            3, 3, bit % 2 == 0 ? 1'000 : static_cast<std::int64_t>(batch) * 5);
        partition.dir.logs.begin()->second.bytes[at] ^= static_cast<std::uint8_t>(1U << (bit % 8));
        if (partition.dir.logs.begin()->second.bytes[at] == 0) continue;
        CAPTURE(bit);
        partition.recover({.is_only_copy = true});
        REQUIRE(partition.log().log_end_offset() == Offset{6});
        CHECK(count(partition.recovered, NoteKind::kCorruption) == 1);
        const Offset corrupt{static_cast<std::int64_t>(at / batch)};
        CHECK(partition.read_all(corrupt, kFar).corruption.has_value());
        CHECK(partition.read_all(corrupt + 1, kFar).next_offset == Offset{6});
    }
}

TEST_CASE("the only copy of a log keeps what follows overwritten bytes") {
    Random random(1);
    for (int round = 0; round < 300; ++round) {
        CAPTURE(round);
        TestPartition partition = checkpointed_partition(3, 3);
        Bytes& file = partition.dir.logs.begin()->second.bytes;
        const std::size_t batch = file.size() / 6;
        for (std::uint64_t count = 2 + random.below(20); count > 0; --count) {
            const std::size_t at =
                record::kBatchHeaderSize + random.below(batch - record::kBatchHeaderSize - 2);
            file[3 * batch + at] ^= static_cast<std::uint8_t>(1 + random.below(255));
        }
        partition.recover({.is_only_copy = true});
        REQUIRE(partition.log().log_end_offset() == Offset{6});
        CHECK(partition.read_all(Offset{3}, kFar).corruption.has_value());
        CHECK(partition.read_all(Offset{4}, kFar).next_offset == Offset{6});
    }
}

TEST_CASE("the only copy of a log keeps what follows overwritten bytes, wherever a read ends") {
    const auto overhead = [](std::size_t bytes) {
        return testing::make_batch({.value_bytes = bytes}).size() - bytes;
    };
    LogConfig config = recovery_config(8 << 20);
    config.max_message_bytes = config.segment_bytes;
    for (const std::size_t read_bytes : {64UZ << 10, 1UZ << 20, 3UZ << 20}) {
        for (std::size_t size = read_bytes - 12; size <= read_bytes + 4; ++size) {
            CAPTURE(size);
            TestPartition partition{config};
            REQUIRE(partition.append({.value_bytes = size - overhead(size - 100)}));
            REQUIRE(partition.append({}));
            partition.flush();
            Bytes& file = partition.dir.logs.begin()->second.bytes;
            std::ranges::fill_n(file.begin() + 1'000, 3, 'y');
            partition.recover({.is_only_copy = true});
            CHECK(partition.log().log_end_offset() == Offset{2});
        }
    }
}

TEST_CASE("the only copy of a log ends at any zeros that a torn write can leave") {
    constexpr std::size_t kSector = 512;
    Random random(1);
    for (int round = 0; round < 3'000; ++round) {
        CAPTURE(round);
        TestPartition partition = checkpointed_partition(3, 0, 100'000);
        Bytes& file = partition.dir.logs.begin()->second.bytes;
        const std::size_t synced = file.size();
        std::vector<std::size_t> boundaries;
        for (int i = 0; i < 4; ++i) {
            REQUIRE(partition.append({.value_bytes = random.below(1'200)}));
            partition.flush();
            boundaries.push_back(file.size());
        }
        for (std::size_t at = kSector; at < file.size(); at += kSector) boundaries.push_back(at);
        // The kernel may write a sector back while it has only a prefix of a write.
        const std::size_t boundary = boundaries[random.below(boundaries.size())];
        const std::size_t size = 1 + random.below(random.chance(1, 2) ? 5 : kSector);
        const bool is_after = boundary % kSector == 0 && random.chance(1, 2);
        const std::size_t end = is_after ? boundary + size : boundary;
        for (std::size_t at = synced; at < std::min(end, file.size()); ++at) {
            if (at + size >= end) file[at] = 0;
        }
        const Offset intact_end = verify_range(file, Offset{0}).next_offset;
        partition.recover({.is_only_copy = true});
        CHECK(partition.log().log_end_offset() == intact_end);
        CHECK(count(partition.recovered, NoteKind::kCorruption) == 0);
    }
}

TEST_CASE("a batch inside the value of a torn one does not become part of the log") {
    TestPartition partition = checkpointed_partition(3, 0);
    REQUIRE(partition.append({.value_bytes = 400}));
    partition.flush();
    Bytes& file = partition.dir.logs.begin()->second.bytes;
    const Buffer forged = testing::make_batch({.base_offset = Offset{7}});
    std::ranges::copy(forged.view(), file.end() - 300);
    file.resize(file.size() - 10);
    partition.recover({.is_only_copy = true});
    CHECK(partition.log().log_end_offset() == Offset{3});
}

TEST_CASE("a scan checks few of the overlapping invalid batches that a value can consist of") {
    constexpr std::size_t kSize = 1 << 20;
    Bytes file;
    for (Offset next; file.size() < kSize - 1'000; next = next + 2) {
        const Buffer invalid = testing::make_batch({.base_offset = next});
        const std::size_t at = file.size();
        file.insert(file.end(), invalid.view().begin(), invalid.view().end());
        store_big_endian(file.data() + at + sizeof(Offset),
                         static_cast<std::int32_t>(kSize - at - 100));
        const Buffer intact = testing::make_batch({.base_offset = next + 1});
        file.insert(file.end(), intact.view().begin(), intact.view().end());
    }
    file.resize(kSize);
    SegmentScanner scanner(Offset{0}, {}, {Offset{INT64_MAX}, file.size()});
    std::size_t checked_bytes = 0;
    while (const auto need = scanner.need()) {
        scanner.feed(ByteView(file).subspan(need->position, need->size_bytes));
        while (const auto event = scanner.next()) {
            if (const auto* range = std::get_if<Corruption>(&*event))
                checked_bytes += kSize - range->position;
        }
    }
    CHECK(checked_bytes > kSize);
    CHECK(checked_bytes < 2 * kResyncCreditPerByte * kSize);
}

TEST_CASE("a flipped leader epoch after the recovery point does not enter the log's epochs") {
    const Bytes intact = checkpointed_partition(3, 3).dir.logs.begin()->second.bytes;
    const std::size_t batch = intact.size() / 6;
    EpochList journaled;
    journaled.append(LeaderEpoch{1}, Offset{0});
    journaled.append(LeaderEpoch{2}, Offset{3});
    for (std::size_t bit = 0; bit < 3 * 32; ++bit) {
        CAPTURE(bit);
        TestPartition replica = checkpointed_partition(3, 3);
        TestPartition standalone = checkpointed_partition(3, 3);
        for (TestPartition* one : {&replica, &standalone}) {
            const std::size_t at = batch * (3 + bit / 32) + record::kLeaderEpochAt + bit % 32 / 8;
            one->dir.logs.begin()->second.bytes[at] ^= static_cast<std::uint8_t>(1U << (bit % 8));
        }
        replica.recover({.epochs = journaled});
        Bytes read = replica.dir.logs.begin()->second.bytes;
        CHECK(restore_leader_epochs(read, replica.log().epochs()));
        CHECK(read == intact);
        standalone.recover({.epoch_max = LeaderEpoch{3}});
        CHECK(standalone.log().epochs().latest() <= LeaderEpoch{3});
    }
}

TEST_CASE("damage below the recovery point is not looked for at the start and never cut off") {
    TestPartition partition = checkpointed_partition(6, 1);
    const std::size_t size = partition.dir.logs.begin()->second.bytes.size();
    partition.dir.logs.begin()->second.bytes[70] ^= 1;
    partition.recover();
    CHECK(partition.recovered.notes.empty());
    CHECK(partition.dir.logs.begin()->second.bytes.size() == size);
    const auto read = partition.read_all(Offset{0}, kFar);
    REQUIRE(read.corruption);
    CHECK(read.corruption->first_offset == Offset{0});
    CHECK(partition.read_all(Offset{1}, kFar).next_offset == Offset{7});
}

TEST_CASE(
    "without a checkpoint damage in the middle is kept and reported, also in the last segment") {
    for (const bool in_last : {false, true}) {
        TestPartition partition = checkpointed_partition(40, 0);
        partition.dir.checkpoint.reset();
        const auto& segments = partition.log().segments();
        REQUIRE(segments.size() > 3);
        const Offset base = (in_last ? segments.back() : segments[1]).base_offset;
        REQUIRE(segments.back().end_offset.since(segments.back().base_offset) > 3);
        Bytes& file = partition.dir.logs[base].bytes;
        const std::size_t size = file.size();
        file[file.size() / 3] ^= 1;
        partition.recover();
        REQUIRE(count(partition.recovered, NoteKind::kCorruption) == 1);
        CHECK(partition.dir.logs[base].bytes.size() == size);
        CHECK(partition.log().log_end_offset() == Offset{40});
        const auto before = partition.read_all(Offset{0}, kFar);
        REQUIRE(before.corruption);
        CHECK(before.corruption->segment == base);
        const auto after = partition.read_all(before.corruption->next_offset, kFar);
        CHECK(after.next_offset == Offset{40});
        CHECK_FALSE(after.corruption);
        // The result is the same once there is a checkpoint again.
        partition.recover();
        CHECK(partition.read_all(Offset{0}, kFar).corruption->first_offset ==
              before.corruption->first_offset);
        CHECK(partition.read_all(before.corruption->next_offset, kFar).next_offset == Offset{40});
    }
}

TEST_CASE("a log too young for a checkpoint ends at its first torn batch") {
    TestPartition partition{recovery_config(1 << 20)};
    for (int i = 0; i < 6; ++i) REQUIRE(partition.append(produced(i)));
    partition.flush();
    Bytes& file = partition.dir.logs[Offset{0}].bytes;
    file[file.size() / 2 + 70] ^= 1;
    partition.recover();
    CHECK(partition.log().log_end_offset() == Offset{3});
    CHECK(count(partition.recovered, NoteKind::kTornTail) == 1);
    CHECK(partition.recovered.needs_checkpoint);
    REQUIRE(partition.append());
    partition.flush();
    CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{4});
}

TEST_CASE("a torn end of a segment in the middle reaches to the next segment") {
    TestPartition partition = checkpointed_partition(40, 0);
    partition.dir.checkpoint.reset();
    const Segment hurt = partition.log().segments()[1];
    partition.dir.logs[hurt.base_offset].bytes.resize(hurt.size_bytes - 5);
    partition.recover();
    CHECK(partition.log().log_end_offset() == Offset{40});
    const auto before = partition.read_all(Offset{0}, kFar);
    REQUIRE(before.corruption);
    CHECK(before.corruption->next_offset == hurt.end_offset);
    CHECK(partition.read_all(hurt.end_offset, kFar).next_offset == Offset{40});
}

TEST_CASE("a missing sealed segment is a hole, with a checkpoint and without") {
    for (const bool has_checkpoint : {true, false}) {
        TestPartition partition = checkpointed_partition(40, 0);
        const Segment lost = partition.log().segments()[1];
        partition.dir.logs.erase(lost.base_offset);
        if (!has_checkpoint) partition.dir.checkpoint.reset();
        for (int round = 0; round < 2; ++round) {
            partition.recover();
            REQUIRE(count(partition.recovered, NoteKind::kMissingSegment) == 1);
            const auto note = std::ranges::find(partition.recovered.notes,
                                                NoteKind::kMissingSegment, &RecoveryNote::kind);
            CHECK(note->file == segment_file_name(lost.base_offset, FileKind::kLog));
            const auto before = partition.read_all(Offset{0}, kFar);
            CHECK(before.next_offset == lost.base_offset);
            REQUIRE(before.corruption);
            CHECK(before.corruption->reason == CorruptionReason::kMissingFile);
            CHECK(before.corruption->first_offset == lost.base_offset);
            CHECK(before.corruption->next_offset == lost.end_offset);
            CHECK(partition.read_all(lost.end_offset, kFar).next_offset == Offset{40});
        }
    }
}

TEST_CASE("the log goes on behind a missing active segment") {
    TestPartition partition = checkpointed_partition(12, 3);
    const Segment lost = partition.log().segments().back();
    partition.dir.logs.erase(lost.base_offset);
    partition.recover();
    CHECK(count(partition.recovered, NoteKind::kMissingSegment) == 1);
    CHECK(partition.log().log_end_offset() == Offset{12});
    REQUIRE(partition.append());
    partition.flush();
    CHECK(partition.read_all(Offset{12}, kFar).next_offset == Offset{13});
    CHECK(partition.read_all(Offset{0}, kFar).corruption->first_offset == lost.base_offset);
    CHECK(partition.dir.logs.contains(Offset{12}));
}

TEST_CASE("nothing is written into a file that ends before the recovery point") {
    TestPartition partition = checkpointed_partition(6, 0);
    Bytes& file = partition.dir.logs.begin()->second.bytes;
    file.resize(file.size() - 10);
    const Bytes before = file;
    partition.recover();
    CHECK(count(partition.recovered, NoteKind::kCorruption) == 1);
    CHECK(partition.log().log_end_offset() == Offset{6});
    REQUIRE(partition.append());
    partition.flush();
    CHECK(partition.dir.logs[Offset{0}].bytes == before);
    const auto read = partition.read_all(Offset{0}, kFar);
    CHECK(read.next_offset == Offset{5});
    CHECK(read.corruption.has_value());
    CHECK(partition.read_all(Offset{6}, kFar).next_offset == Offset{7});
}

TEST_CASE("segments behind a torn one cannot be part of the log and are set aside") {
    TestPartition partition = checkpointed_partition(3, 40);
    REQUIRE(partition.dir.logs.size() > 3);
    Bytes& first = partition.dir.logs[Offset{0}].bytes;
    first.resize(first.size() - 3);
    const std::size_t others = partition.dir.logs.size() - 1;
    partition.recover();
    CHECK(count(partition.recovered, NoteKind::kTornTail) == 1);
    CHECK(count(partition.recovered, NoteKind::kSetAside) == others);
    CHECK(partition.dir.logs.size() == 1);
    CHECK(partition.dir.aside.size() == others);
    const Offset end = partition.log().log_end_offset();
    CHECK(partition.read_all(Offset{0}, kFar).next_offset == end);
    partition.recover();
    CHECK(partition.recovered.notes.empty());
    CHECK(partition.log().log_end_offset() == end);
}

TEST_CASE("foreign files are left alone, leftovers of retention are removed") {
    TestPartition partition = checkpointed_partition(40, 0);
    partition.dir.foreign = {"lost+found", "readme.txt", "0001.log", "99999999999999999999.log",
                             "log.checkpoint.tmp"};
    LogConfig config = recovery_config();
    config.retention_ms = 0;
    partition.log().set_config(config);
    const Offset keep = partition.log().segments()[2].base_offset;
    CHECK(partition.log().apply_retention(Timestamp{INT64_MAX / 2}, keep).segments.size() == 2);
    partition.checkpoint();  // The crash comes before the files are removed.
    partition.recover();
    CHECK(count(partition.recovered, NoteKind::kForeignFile) == 4);
    CHECK(count(partition.recovered, NoteKind::kLeftover) == 2);
    CHECK(partition.dir.logs.begin()->first == keep);
    CHECK(partition.log().log_start_offset() == keep);
    CHECK(partition.read_all(keep, kFar).next_offset == Offset{40});
}

TEST_CASE("a device that cannot read the log's end keeps the partition offline") {
    TestPartition partition = checkpointed_partition(3, 3);
    partition.unreadable.insert(Offset{0});
    partition.recover();
    CHECK(partition.recovered.must_stay_offline);
    TestPartition other = checkpointed_partition(40, 0);
    other.dir.checkpoint.reset();
    const Segment hurt = other.log().segments()[1];
    other.unreadable.insert(hurt.base_offset);
    other.recover();
    CHECK_FALSE(other.recovered.must_stay_offline);
    CHECK(other.log().log_end_offset() == Offset{40});
    CHECK(other.read_all(Offset{0}, kFar).corruption->reason == CorruptionReason::kUnreadable);
    CHECK(other.read_all(hurt.end_offset, kFar).next_offset == Offset{40});
}

TEST_CASE("a folder of garbage gives an empty log and loses nothing") {
    TestPartition partition{recovery_config()};
    Random random(7);
    Bytes garbage(5'000);
    for (std::uint8_t& byte : garbage) byte = static_cast<std::uint8_t>(random.next());
    partition.dir.logs[Offset{0}].bytes = garbage;
    partition.dir.checkpoint = Buffer::copy_of(ByteView(garbage).first(300));
    partition.recover();
    CHECK(partition.log().log_end_offset() == Offset{0});
    CHECK(partition.dir.aside.contains(Offset{0}));
    REQUIRE(partition.append());
    partition.flush();
    partition.recover();
    CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{1});
}

TEST_CASE("an empty folder, or none, gives an empty log") {
    TestPartition partition{recovery_config()};
    partition.recover();
    CHECK(partition.log().log_end_offset() == Offset{0});
    CHECK(partition.recovered.notes.empty());
    REQUIRE(partition.append());
    partition.flush();
    CHECK(partition.log().persisted_offset() == Offset{1});
}

TEST_CASE("an index from the recovery point on is removed: its segment may be another one now") {
    TestPartition partition = checkpointed_partition(40, 40);
    const auto image = decode_checkpoint(partition.dir.checkpoint->view());
    REQUIRE(image.has_value());
    const Offset first_read = image->segments.back().base_offset;
    auto& indexes = partition.dir.indexes;
    const std::size_t vouched_for =
        static_cast<std::size_t>(std::distance(indexes.begin(), indexes.lower_bound(first_read)));
    REQUIRE(vouched_for > 0);
    REQUIRE(indexes.size() > vouched_for);
    // The index of a deleted segment whose offsets will be reused.
    indexes.emplace(Offset{80}, indexes.begin()->second);
    partition.recover();
    CHECK(indexes.size() == vouched_for);
    CHECK(indexes.lower_bound(first_read) == indexes.end());
    CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{80});
}

TEST_CASE("the index of the active segment is completed when somebody reads from before it") {
    TestPartition partition = checkpointed_partition(40, 10, 1 << 20);
    partition.recover();
    CHECK_FALSE(partition.log().active_index()->is_complete());
    CHECK(partition.read_all(Offset{45}, kFar).next_offset == Offset{50});
    CHECK(partition.index_reads == 0);
    CHECK(partition.read_all(Offset{0}, kFar).next_offset == Offset{50});
    CHECK(partition.log().active_index()->is_complete());
    const std::size_t reads = partition.index_reads;
    CHECK(reads > 0);
    CHECK(partition.read_all(Offset{3}, kFar).next_offset == Offset{50});
    CHECK(partition.index_reads == reads);
}

}  // namespace
}  // namespace dlog::storage
