// Tests one partition's tree on a single node, under corruption, deletions and crashes.
#include "proofs/node/ledger/ledger.h"

#include <doctest/doctest.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "codec/crc32c.h"
#include "metadata/assignment.h"
#include "node/core.h"
#include "port/clock.h"
#include "proofs/node/ledger/ledgers.h"
#include "record/builder.h"
#include "sim/world.h"

namespace dlog::ledger {
namespace {

using port::Task;

const TopicId kOrders{7, 2};
const partition::PartitionKey kKey{"orders", kOrders, PartitionId(0)};
constexpr char kPartitionDirectory[] = "data/topics/orders/0-00000000";

node::MetadataPtr view_of_topics() {
    metadata::State state;
    std::vector<metadata::Record> records;
    metadata::record_topic(records, {.name = "orders",
                                     .id = kOrders,
                                     .partitions = {{.replicas = {NodeId(1)}}},
                                     .configs = {{"verification", "true"}}});
    for (const metadata::Record& record : records) state.apply(record);
    return std::make_shared<const node::MetadataSnapshot>(state.image(), metadata::BrokerConfigs{},
                                                          node::Viewer{}, nullptr);
}

struct LedgerProgram final : sim::Program {
    explicit LedgerProgram(sim::Host& host) : core(host.ports(), config, shared) {
        shared.cores = {&core};
        core.view = view_of_topics();
        core.shard.start();
        core.ports.spawn.spawn(open(*this));
    }
    static Task<void> open(LedgerProgram& self) {
        storage::LogConfig small;
        small.segment_bytes = 4'000;
        small.retention_ms = -1;
        small.retention_bytes = 8'000;
        auto opened = co_await self.core.shard.open(kKey, small, LeaderEpoch(1));
        REQUIRE(opened.has_value());
        self.partition = *std::move(opened);
        self.ledgers.view_changed({});
    }
    LedgerPtr ledger() { return ledgers.find(kOrders, PartitionId(0)); }

    node::NodeConfig config{.data_dir = "data"};
    node::NodeShared shared;
    node::Core core;
    partition::PartitionPtr partition;
    Ledgers& ledgers{core.parts.add<Ledgers>(core)};
};

struct LedgerNotes {
    bool is_done = false;
    std::string error;
    std::vector<std::string> names;
};

Task<void> append_batches(LedgerProgram& program, int count, LedgerNotes& notes) {
    for (int i = 0; i < count && notes.error.empty(); i += 10) {
        record::BatchBuilder builder(record::BatchSpec{});
        for (int j = i; j < i + 10; ++j) {
            builder.append(Timestamp{1'000}, std::nullopt, as_bytes("value " + std::to_string(j)));
        }
        const auto admitted = program.partition->append(*builder.build(), Timestamp{1'000});
        if (!admitted || !co_await program.partition->committed(*admitted)) notes.error = "lost";
    }
    notes.is_done = true;
}

Task<void> reach(LedgerProgram& program, Offset offset, LedgerNotes& notes) {
    const Instant deadline = program.core.ports.clock.now() + seconds(30);
    const auto reached = co_await program.ledger()->reach(offset, deadline);
    notes.error = reached ? std::string() : reached.error();
    notes.is_done = true;
}

/// Proves the leaf, and computes the tree's head at that size.
Task<void> prove(LedgerProgram& program, std::uint64_t leaf, LedgerNotes& notes) {
    const LedgerPtr ledger = program.ledger();
    const merkle::TreeHead head = ledger->head();
    const auto inclusion = co_await ledger->prove({leaf, leaf + 1}, head);
    const auto growth = co_await ledger->prove({0, leaf}, head);
    notes.error = !inclusion ? inclusion.error() : !growth ? growth.error() : std::string();
    notes.is_done = true;
}

/// Proves the leaves of the tree's second tile.
Task<void> prove_tile(LedgerProgram& program, LedgerNotes& notes) {
    const LedgerPtr ledger = program.ledger();
    const auto proven = co_await ledger->prove_leaves({256, 512}, ledger->head());
    notes.error = proven ? std::string() : proven.error();
    notes.is_done = true;
}

Task<void> keep_leaves(LedgerProgram& program, std::uint64_t size, LedgerNotes& notes) {
    const auto kept = co_await program.ledger()->keep(size);
    notes.error = kept ? std::string() : kept.error();
    notes.is_done = true;
}

Task<void> delete_before(LedgerProgram& program, Offset offset, LedgerNotes& notes) {
    CHECK((co_await program.partition->delete_records(offset)).has_value());
    notes.is_done = true;
}

Task<void> apply_retention(LedgerProgram& program, LedgerNotes& notes) {
    co_await program.partition->apply_retention();
    notes.is_done = true;
}

Task<void> remove_topic(LedgerProgram& program, LedgerNotes& notes) {
    CHECK((co_await program.core.shard.remove(kOrders, PartitionId(0))).has_value());
    notes.is_done = true;
}

/// Removes the file durably.
Task<void> remove_file(LedgerProgram& program, std::string name, LedgerNotes& notes) {
    port::Disk& disk = program.core.ports.disk;
    CHECK((co_await disk.remove(std::string(kPartitionDirectory) + "/" + name)).has_value());
    std::vector<std::string> dirs;
    dirs.emplace_back(kPartitionDirectory);
    CHECK((co_await disk.sync({}, std::move(dirs))).has_value());
    notes.is_done = true;
}

Task<void> list_dir(LedgerProgram& program, LedgerNotes& notes) {
    auto listed = co_await program.core.ports.disk.list(kPartitionDirectory);
    notes.names = listed ? *std::move(listed) : std::vector<std::string>();
    notes.is_done = true;
}

struct LedgerHarness {
    explicit LedgerHarness(std::uint64_t seed = 1) : world(seed), host(world.add_host("node")) {
        host.boot([](sim::Host& booted) { return std::make_unique<LedgerProgram>(booted); });
        wait_until_open();
    }
    LedgerProgram& program() { return static_cast<LedgerProgram&>(*host.program()); }
    void wait_until_open() {
        REQUIRE(world.run_until([&] { return program().partition != nullptr; }, seconds(60)));
    }
    void run(Task<void> task) {
        notes = {};
        host.ports().spawn.spawn(std::move(task));
        REQUIRE(world.run_until([&] { return notes.is_done; }, seconds(60)));
    }
    void append_records(int count) {
        run(append_batches(program(), count, notes));
        CHECK(notes.error.empty());
    }
    merkle::TreeHead head_at(std::int64_t size) {
        run(reach(program(), Offset(size - 1), notes));
        CHECK_MESSAGE(notes.error.empty(), notes.error, "\n", world.last_lines(10));
        return program().ledger()->head();
    }
    void restart() {
        world.crash(host);
        world.restart(host);
        wait_until_open();
    }

    LedgerNotes notes;
    sim::World world;
    sim::Host& host;
};

TEST_CASE("a hash that the disk has changed is found by the first proof, and made again") {
    LedgerHarness harness;
    harness.append_records(1000);
    const merkle::TreeHead head = harness.head_at(1000);
    REQUIRE(harness.host.disk().flip_bit(std::string(kPartitionDirectory) + "/leaves.tree",
                                         32 * 300, 1));
    harness.run(prove(harness.program(), 301, harness.notes));
    CHECK(harness.notes.error == "the hashes needed for the proof are corrupt");
    CHECK(harness.head_at(1000) == head);
    harness.run(prove(harness.program(), 301, harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
}

TEST_CASE("hashes of neighbours that the disk has changed are made again, and not given out") {
    LedgerHarness harness;
    harness.append_records(1000);
    const merkle::TreeHead head = harness.head_at(1000);
    harness.run(prove_tile(harness.program(), harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
    REQUIRE(harness.host.disk().flip_bit(std::string(kPartitionDirectory) + "/leaves.tree",
                                         32 * 300, 1));
    harness.run(prove_tile(harness.program(), harness.notes));
    CHECK(harness.notes.error == "the hashes needed for the proof are corrupt");
    CHECK(harness.head_at(1000) == head);
    harness.run(prove_tile(harness.program(), harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
}

/// Changes the last value of the first batch, and fixes the batch's checksum.
void forge(sim::HostDisk& disk, const std::string& path) {
    const std::vector<std::uint8_t> present = disk.contents(path);
    std::vector<std::uint8_t> forged = present;
    const std::size_t end = 12 + load_big_endian<std::uint32_t>(present.data() + 8);
    forged.at(end - 2) = 'x';
    store_big_endian(forged.data() + 17, codec::crc32c(ByteView(forged).subspan(21, end - 21)));
    for (std::size_t i = 0; i < end * 8; ++i) {
        const unsigned differs = (present[i / 8] ^ forged[i / 8]) >> (i % 8) & 1;
        if (differs != 0) CHECK(disk.flip_bit(path, i / 8, static_cast<unsigned>(i % 8)));
    }
}

TEST_CASE("a record that was changed with its checksum is found after the next start") {
    LedgerHarness harness;
    harness.append_records(1000);
    (void)harness.head_at(1000);
    harness.world.run_for(seconds(10));
    CHECK_FALSE(harness.program().ledger()->has_changed_record());
    harness.world.crash(harness.host);
    forge(harness.host.disk(), std::string(kPartitionDirectory) + "/00000000000000000000.log");
    harness.world.restart(harness.host);
    harness.wait_until_open();
    const auto is_found = [&] { return harness.program().ledger()->has_changed_record(); };
    CHECK_MESSAGE(harness.world.run_until(is_found, seconds(60)), harness.world.last_lines(10));
    CHECK(harness.program().ledgers.changed_partitions() == 1);
    CHECK(harness.world.last_lines(10).contains("from_offset=9"));
}

TEST_CASE("a changed hash is no changed record, and is made again before anybody needs it") {
    LedgerHarness harness;
    harness.append_records(1000);
    (void)harness.head_at(1000);
    harness.world.run_for(seconds(10));
    REQUIRE(harness.host.disk().flip_bit(std::string(kPartitionDirectory) + "/leaves.tree",
                                         32 * 300, 1));
    harness.restart();
    harness.world.run_for(seconds(10));
    CHECK_FALSE(harness.program().ledger()->has_changed_record());
    harness.run(prove(harness.program(), 301, harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
}

TEST_CASE("deleted records keep their hashes where another file of the tree is lost") {
    for (const std::string name : {"edge.tree", "nodes-1.tree"}) {
        CAPTURE(name);
        LedgerHarness harness;
        harness.append_records(1000);
        const merkle::TreeHead head = harness.head_at(1000);
        harness.world.run_for(seconds(10));
        harness.run(delete_before(harness.program(), Offset{505}, harness.notes));
        harness.run(remove_file(harness.program(), name, harness.notes));
        harness.restart();
        CHECK(harness.head_at(1000) == head);
        harness.run(prove(harness.program(), 301, harness.notes));
        CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
    }
}

TEST_CASE("retention waits for the hashes of what it would delete") {
    LedgerHarness harness;
    harness.append_records(1000);
    (void)harness.head_at(1000);
    // The hashes are not on stable storage yet.
    harness.run(apply_retention(harness.program(), harness.notes));
    CHECK(harness.program().partition->log_start_offset() == Offset{0});
    harness.world.run_for(seconds(10));
    harness.run(apply_retention(harness.program(), harness.notes));
    CHECK(harness.program().partition->log_start_offset() > Offset{0});
}

TEST_CASE("a save that is under way releases no records that a rebuild has to read") {
    LedgerHarness harness;
    harness.append_records(1000);
    // Afterwards the records are read from the files, so a rebuild takes a step for each segment.
    harness.restart();
    const merkle::TreeHead head = harness.head_at(1000);
    REQUIRE(harness.host.disk().flip_bit(std::string(kPartitionDirectory) + "/leaves.tree",
                                         32 * 500, 1));
    harness.host.disk().options.write = {seconds(1), seconds(1)};
    LedgerNotes saving;
    LedgerNotes waiting;
    harness.host.ports().spawn.spawn(keep_leaves(harness.program(), 1000, saving));
    harness.run(prove(harness.program(), 501, harness.notes));
    REQUIRE(harness.notes.error == "the hashes needed for the proof are corrupt");
    harness.host.ports().spawn.spawn(keep_leaves(harness.program(), 1000, waiting));
    REQUIRE_FALSE(saving.is_done);
    REQUIRE(
        harness.world.run_until([&] { return saving.is_done && waiting.is_done; }, seconds(60)));
    CHECK_MESSAGE(saving.error.empty(), saving.error);
    CHECK(waiting.error == "its hashes are being rebuilt");
    harness.run(apply_retention(harness.program(), harness.notes));
    CHECK(harness.program().partition->log_start_offset() == Offset{0});
    CHECK(harness.head_at(1000) == head);
    harness.run(prove(harness.program(), 501, harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
}

TEST_CASE("a log that has lost records proves nothing more") {
    LedgerHarness harness;
    harness.append_records(1000);
    (void)harness.head_at(1000);
    harness.world.run_for(seconds(10));
    harness.run(list_dir(harness.program(), harness.notes));
    for (const std::string& name : std::vector(harness.notes.names)) {
        if (name.ends_with(".tree")) continue;
        harness.run(remove_file(harness.program(), name, harness.notes));
    }
    harness.restart();
    harness.run(reach(harness.program(), Offset{999}, harness.notes));
    CHECK_MESSAGE(harness.notes.error.contains("has lost records that were proven"),
                  harness.notes.error);
    CHECK(harness.program().ledger()->has_diverged());
}

TEST_CASE("a topic that is deleted while its tree grows leaves no files") {
    for (std::uint64_t seed = 0; seed < 60; ++seed) {
        CAPTURE(seed);
        LedgerHarness harness(seed);
        LedgerNotes appended;
        harness.host.ports().spawn.spawn(append_batches(harness.program(), 5000, appended));
        harness.world.run_for(milliseconds(harness.world.random().between(1, 100)));
        const LedgerPtr ledger = harness.program().ledger();
        harness.run(remove_topic(harness.program(), harness.notes));
        harness.world.run_for(seconds(10));
        CHECK(ledger->is_stopped());
        harness.run(list_dir(harness.program(), harness.notes));
        CHECK(harness.notes.names.empty());
        CHECK(harness.program().ledger() == nullptr);
    }
}

TEST_CASE("a tree goes on once the disk takes writes again") {
    LedgerHarness harness;
    harness.append_records(100);
    const std::uint64_t size = harness.head_at(100).size;
    harness.host.disk().options.write_error = {2};
    harness.run(append_batches(harness.program(), 1000, harness.notes));
    harness.host.disk().options.write_error = {};
    harness.world.run_for(seconds(20));
    const Offset end = harness.program().partition->high_watermark();
    CHECK(harness.head_at(end.value).size >= size);
    harness.run(prove(harness.program(), 50, harness.notes));
    CHECK_MESSAGE(harness.notes.error.empty(), harness.notes.error);
}

TEST_CASE("a batch with many records is hashed in the compute pool, to the same tree") {
    LedgerHarness test;
    test.world.options().core.offload = {seconds(5), seconds(5)};
    constexpr std::int64_t kCount = 2 * kTurnLeaves + 1;
    record::BatchBuilder builder({.compression = codec::Compression::kZstd});
    for (std::int64_t i = 0; i < kCount; ++i) builder.append(Timestamp{1'000}, {}, as_bytes("v"));
    const Buffer batch = *builder.build();
    merkle::LeafHasher hasher;
    record::ReaderScratch scratch;
    merkle::Frontier expected(merkle::Hashing::kBlake3);
    expected.append(leaves::hash_batches(batch.view(), Offset(0), hasher, scratch)->leaves);
    test.program().core.shard.set_config(kOrders, PartitionId(0), {.retention_ms = -1});
    REQUIRE(test.program().partition->append(batch, Timestamp{1'000}).has_value());
    test.world.run_for(seconds(4));
    CHECK(test.program().ledger()->head().size == 0);
    CHECK(test.head_at(kCount).root == expected.root());
}

}  // namespace
}  // namespace dlog::ledger
