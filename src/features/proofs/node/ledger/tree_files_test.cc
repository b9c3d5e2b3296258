#include "proofs/node/ledger/tree_files.h"

#include <doctest/doctest.h>

#include <cstring>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "merkle/blake3.h"
#include "port/clock.h"
#include "sim/world.h"

namespace dlog::ledger {
namespace {

using merkle::Frontier;
using merkle::Hash;
using merkle::Hashing;
using port::Task;

constexpr char kTreeDirectory[] = "data";

std::vector<Hash> leaves_of(std::uint64_t from, std::uint64_t to) {
    std::vector<Hash> leaves;
    for (std::uint64_t i = from; i < to; ++i) {
        leaves.push_back(merkle::blake3(as_bytes(std::to_string(i))));
    }
    return leaves;
}

Frontier tree_of(std::uint64_t size) {
    Frontier tree(Hashing::kBlake3);
    tree.append(leaves_of(0, size));
    return tree;
}

/// One run of a host, with the files of one tree.
struct TreeProgram final : sim::Program {
    explicit TreeProgram(sim::Host& host)
        : flusher(host.ports()),
          open_files(host.ports().disk, 2),
          files(host.ports().disk, flusher, open_files, kTreeDirectory) {}
    partition::Flusher flusher;
    partition::OpenFiles open_files;
    TreeFiles files;
};

/// Must outlive the simulated world, whose coroutines write to it.
struct TreeNotes {
    Frontier tree{Hashing::kBlake3};  ///< Includes everything that was appended.
    std::uint64_t saved_size = 0;     ///< The size of the last saved tree.
    int failures = 0;
    std::optional<TreeFiles::Saved> opened;
    std::vector<Hash> leaves;
    bool is_done = false;
};

/// Creates the directory, as the partition's log would.
Task<void> make_dir(port::Disk* disk) {
    CHECK((co_await disk->make_directories(kTreeDirectory)).has_value());
    std::vector<std::string> above;
    above.push_back(port::parent_path(kTreeDirectory));
    while (!co_await disk->sync({}, above)) {
    }
}

Task<void> grow_tree(TreeProgram& program, TreeNotes& notes, std::uint64_t size) {
    Frontier grown = notes.tree;
    std::vector<Hash> leaves = leaves_of(grown.size(), size);
    std::vector<merkle::NewNode> nodes;
    grown.append(leaves, &nodes);
    const auto written =
        co_await program.files.append(notes.tree.size(), std::move(leaves), std::move(nodes));
    if (written) notes.tree = std::move(grown);
    if (!written) ++notes.failures;
}

Task<void> save(TreeProgram& program, TreeNotes& notes) {
    const std::uint64_t size = notes.tree.size();
    if (co_await program.files.save(notes.tree)) {
        notes.saved_size = size;
    } else {
        ++notes.failures;
    }
}

Task<void> append_and_save(TreeProgram& program, TreeNotes& notes, std::uint64_t size) {
    co_await grow_tree(program, notes, size);
    co_await save(program, notes);
    notes.is_done = true;
}

/// Grows the tree forever, in steps of varying size.
Task<void> grow(sim::Host& host, TreeProgram& program, TreeNotes& notes, Random& random) {
    co_await make_dir(&host.ports().disk);
    while (true) {
        co_await grow_tree(program, notes, notes.tree.size() + random.between(1, 700));
        if (random.chance(1, 3)) co_await save(program, notes);
        co_await port::sleep_for(host.ports().clock, microseconds(100));
    }
}

/// Opens the saved tree with all of its leaves.
Task<void> open(TreeProgram& program, TreeNotes& notes) {
    notes.opened = co_await program.files.open();
    notes.leaves.clear();
    if (notes.opened && notes.opened->is_whole) {
        const auto bytes = co_await program.files.read_leaves({0, notes.opened->tree.size()});
        CHECK(bytes.has_value());
        if (bytes) {
            notes.leaves.resize(bytes->size() / sizeof(Hash));
            if (!bytes->empty()) std::memcpy(notes.leaves.data(), bytes->data(), bytes->size());
        }
    }
    notes.is_done = true;
}

struct TreeHarness {
    explicit TreeHarness(std::uint64_t seed = 1) : world(seed), host(world.add_host("node")) {
        host.boot([](sim::Host& booted) { return std::make_unique<TreeProgram>(booted); });
    }
    TreeProgram& program() { return static_cast<TreeProgram&>(*host.program()); }
    void run(Task<void> task) {
        notes.is_done = false;
        host.ports().spawn.spawn(std::move(task));
        REQUIRE(world.run_until([&] { return notes.is_done; }, seconds(60)));
    }
    static Task<void> begin(port::Disk* disk, bool* is_done) {
        co_await make_dir(disk);
        *is_done = true;
    }
    static Task<void> remove(port::Disk* disk, std::string path, bool* is_done) {
        *is_done = (co_await disk->remove(std::move(path))).has_value();
    }
    static Task<void> shorten(port::Disk* disk, std::string path, std::uint64_t bytes,
                              bool* is_done) {
        const auto file = co_await disk->open(std::move(path), port::OpenMode::kReadWrite);
        const auto info = co_await disk->stat(*file);
        *is_done = (co_await disk->truncate(*file, info->size_bytes - bytes)).has_value();
    }
    /// Saves a tree to stable storage, and leaves none of its files open.
    void save_tree(std::uint64_t size) {
        run(begin(&host.ports().disk, &notes.is_done));
        run(append_and_save(program(), notes, size));
        CHECK(notes.saved_size == size);
        restart();
    }
    void restart() {
        world.crash(host);
        world.restart(host);
    }
    std::optional<TreeFiles::Saved> opened() {
        run(open(program(), notes));
        return notes.opened;
    }

    TreeNotes notes;
    sim::World world;
    sim::Host& host;
};

TEST_CASE("a loss of power at any moment leaves the tree that was saved last, or a later one") {
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        CAPTURE(seed);
        TreeHarness harness(seed);
        if (seed % 2 == 1) harness.host.disk().options.sync_error = {5};
        for (int life = 0; life < 3; ++life) {
            harness.host.ports().spawn.spawn(
                grow(harness.host, harness.program(), harness.notes, harness.world.random()));
            harness.world.run_for(milliseconds(harness.world.random().between(1, 60)));
            const std::uint64_t appended = harness.notes.tree.size() + 700;
            harness.restart();
            const auto saved = harness.opened();
            if (!saved) {
                CHECK(harness.notes.saved_size == 0);
                harness.notes.tree = Frontier(Hashing::kBlake3);
                continue;
            }
            CHECK(saved->is_whole);
            const std::uint64_t size = saved->tree.size();
            CHECK(size >= harness.notes.saved_size);
            CHECK(size <= appended);
            CHECK(saved->tree.root() == tree_of(size).root());
            CHECK(harness.notes.leaves == leaves_of(0, size));
            harness.notes.tree = saved->tree;
        }
    }
}

TEST_CASE("files that are lost, cut short or changed are not believed") {
    constexpr std::uint64_t kSize = 256 * 3 + 5;
    for (const std::string name : {"leaves", "nodes-1", "edge"}) {
        const std::string path = std::string(kTreeDirectory) + "/" + name + ".tree";
        for (const int corruption : {0, 1, 2}) {
            CAPTURE(path);
            CAPTURE(corruption);
            TreeHarness harness;
            harness.save_tree(kSize);
            port::Disk* const disk = &harness.host.ports().disk;
            if (corruption == 0)
                harness.run(TreeHarness::remove(disk, path, &harness.notes.is_done));
            if (corruption == 1)
                harness.run(TreeHarness::shorten(disk, path, 1, &harness.notes.is_done));
            if (corruption == 2) {
                const std::size_t last = harness.host.disk().contents(path).size() - 1;
                REQUIRE(harness.host.disk().flip_bit(path, last, 3));
            }
            const auto saved = harness.opened();
            CHECK(saved.has_value() == (name != "edge"));
            // The tree that a rebuild must reproduce is still known.
            if (saved) CHECK(saved->tree == tree_of(kSize));
            if (saved) CHECK_FALSE(saved->is_whole);
        }
    }
}

TEST_CASE("a full disk takes no leaves, and goes on once there is space") {
    TreeHarness harness;
    harness.save_tree(300);
    harness.host.disk().set_capacity(0);
    harness.run(append_and_save(harness.program(), harness.notes, 20'000));
    CHECK(harness.notes.failures > 0);
    CHECK(harness.notes.tree.size() == 300);
    harness.host.disk().set_capacity(1 << 30);
    harness.run(append_and_save(harness.program(), harness.notes, 20'000));
    harness.restart();
    const auto saved = harness.opened();
    REQUIRE(saved.has_value());
    CHECK(saved->is_whole);
    CHECK(saved->tree == tree_of(20'000));
    CHECK(harness.notes.leaves == leaves_of(0, 20'000));
}

}  // namespace
}  // namespace dlog::ledger
