#include "tablefiles/mapped/refresher.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "base/random.h"
#include "client/fake_broker.h"
#include "files/new_file.h"
#include "reactor/test_support.h"
#include "record/builder.h"
#include "sim/world.h"

namespace dlog::mapped {
namespace {

constexpr std::uint64_t kKeys = 60;
constexpr std::size_t kPartitions = 3;

/// One process that follows the topic, on a simulated network and a real disk.
struct Process final : Listener {
    Process(port::Ports& ports, const std::string& path)
        : cluster(ports, {.bootstrap = {{"broker", 9092}}}),
          keeper(cluster, {.topic = "users", .path = path, .spooled_bytes_min = 4000}, *this) {
        ports.spawn.spawn(run(this));
    }
    static port::Task<void> run(Process* self) {
        CHECK(co_await self->keeper.follow());
        self->has_ended = true;
    }
    void built(std::uint64_t) override { ++builds; }

    client::Cluster cluster;
    Refresher keeper;
    int builds = 0;
    bool has_ended = false;
};

struct Scene {
    explicit Scene(std::uint64_t seed)
        : random(seed), world(seed, options()), broker(world.add_host("broker").ports()) {
        broker.topics["users"].resize(kPartitions);
        broker.start();
    }

    static sim::Options options() {
        sim::Options faults;
        faults.net.reset = {.one_in = 200};
        return faults;
    }

    /// Appends a batch of random changes to one partition.
    void change(std::size_t value_bytes) {
        const std::uint64_t partition = random.below(kPartitions);
        record::BatchBuilder batch({});
        for (int i = 0; i < 10; ++i) {
            const std::string key =
                std::to_string(random.below(kKeys / kPartitions) * kPartitions + partition);
            std::optional<ByteView> value;
            model.erase(key);
            if (random.chance(4, 5)) {
                value = as_bytes(model[key] =
                                     std::to_string(random.next()) + std::string(value_bytes, 'x'));
            }
            batch.append(Timestamp{1}, as_bytes(key), value);
        }
        client::test::FakePartition::RawResponse answer;
        broker.topics["users"][partition].append(batch.build().value().view(), answer);
    }

    /// Runs until the file is up to date, and compares it with the model.
    void check_current() {
        const Timestamp now = host.ports().clock.wall_now();
        const auto is_current = [&] {
            if (!table && files::identity_of(path)) table = MappedTable::open(path).value();
            return table && table->progress().value().as_of > now;
        };
        REQUIRE(world.run_until(is_current, seconds(600)));
        std::map<std::string, std::string> found;
        for (std::uint64_t number = 0; number < kKeys; ++number) {
            const std::string key = std::to_string(number);
            if (const auto value = table->get(key).value()) found[key] = *value;
        }
        CHECK((found == model));
    }

    void end(Process& process) {
        process.cluster.close();
        REQUIRE(world.run_until([&] { return process.has_ended; }, seconds(600)));
    }

    reactor::TempDirectory dir;
    const std::string path = dir.file("users.tbl");
    Random random;
    sim::World world;
    client::test::FakeBroker broker;
    sim::Host& host = world.add_host("client");
    std::map<std::string, std::string> model;
    std::optional<MappedTable> table;
};

TEST_CASE("a reader's table equals a model whenever it says so, while connections break") {
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
        CAPTURE(seed);
        Scene scene(seed);
        for (int i = 0; i < 100; ++i) scene.change(0);
        for (int life = 0; life < 3; ++life) {
            Process process(scene.host.ports(), scene.path);
            for (int round = 0; round < 2; ++round) {
                for (int i = 0; i < 20; ++i) scene.change(0);
                scene.check_current();
            }
            for (int i = 0; i < 20; ++i) scene.change(0);
            scene.world.run_for(microseconds(scene.random.between(0, 3000)));
            scene.end(process);
            CHECK(process.builds == (life == 0 ? 1 : 0));
        }
    }
}

TEST_CASE("a reader moves over to the new file when the tail is full, or the file is removed") {
    Scene scene(1);
    Process process(scene.host.ports(), scene.path);
    scene.check_current();
    const auto checksum = [&] { return scene.table->current().value()->table.checksum(); };
    const std::uint32_t first = checksum();
    for (int i = 0; i < 30; ++i) scene.change(100'000);
    scene.check_current();
    CHECK(checksum() != first);

    std::filesystem::remove(scene.path);
    scene.change(0);
    scene.check_current();
    scene.change(0);
    scene.check_current();
    scene.end(process);
    CHECK(process.builds == 1);
}

TEST_CASE("two writers of one file do not share a temporary name, and the last one wins") {
    const reactor::TempDirectory directory;
    const auto written = [&directory](std::string_view bytes) {
        auto file = files::NewFile::create(directory.file("table")).value();
        REQUIRE(file->append(bytes));
        REQUIRE(file->close());
        return file;
    };
    const auto first = written("a");
    const auto second = written("bb");
    CHECK(second->publish());
    CHECK(first->publish());
    CHECK(std::filesystem::file_size(directory.file("table")) == 1);
}

}  // namespace
}  // namespace dlog::mapped
