#include <doctest/doctest.h>

#include <algorithm>
#include <map>

#include "atrest/encrypted_disk.h"
#include "atrest/encrypted_store.h"
#include "crypto/envelope/chunks.h"
#include "crypto/envelope/sectors.h"
#include "objects/directory.h"
#include "sim/world.h"

namespace dlog::atrest {
namespace {

using port::Task;

/// Keeps the secrets outside the simulated host, as a KMS does.
struct TestMaster final : MasterKey {
    std::string name() const override { return "test"; }
    Task<std::expected<std::string, std::string>> wrap(envelope::Secret secret) override {
        const std::string id = std::to_string(secrets.size());
        secrets[id] = secret;
        co_return id;
    }
    Task<std::expected<envelope::Secret, std::string>> unwrap(std::string wrapped) override {
        if (!secrets.contains(wrapped)) co_return std::unexpected("wrong key");
        co_return secrets[wrapped];
    }
    std::map<std::string, envelope::Secret> secrets;
};

struct TaskProgram final : sim::Program {
    TaskProgram(sim::Host& host, Task<void> task, bool* is_done) {
        host.ports().spawn.spawn(run(std::move(task), is_done));
    }
    static Task<void> run(Task<void> task, bool* is_done) {
        co_await std::move(task);
        *is_done = true;
    }
};

void run_on_host(std::uint64_t seed, Task<void> (*body)(sim::Host*, Random)) {
    bool is_done = false;
    sim::World world(seed);
    world.add_host("node").boot([&](sim::Host& host) {
        return std::make_unique<TaskProgram>(host, body(&host, Random(seed)), &is_done);
    });
    world.run_for(seconds(600));
    REQUIRE(is_done);
}

Buffer random_buffer(std::size_t size, Random& random) {
    Buffer bytes = Buffer::allocate(size);
    fill_random(bytes.mutable_view(), random);
    return bytes;
}

/// Fails if a position has had two different ciphertexts under one nonce.
struct NonceChecker {
    void check(ByteView stored) {
        for (std::size_t at = 0; at < stored.size(); at += envelope::kSectorBytes) {
            const std::string sector(as_text(stored).substr(at, envelope::kSectorBytes));
            std::string& longest = seen[{at, sector.substr(0, envelope::Header::kBytes)}];
            CHECK((sector.starts_with(longest) || longest.starts_with(sector)));
            if (sector.size() > longest.size()) longest = sector;
        }
    }
    std::map<std::pair<std::size_t, std::string>, std::string> seen;
};

Task<void> write_randomly(sim::Host* host, Random random) {
    envelope::DataKeys keys;
    EncryptedDisk disk(host->ports(), "data", nullptr);
    CHECK((co_await disk.make_directories("data")).has_value());
    const port::FilePtr files[] = {*co_await disk.open("data/f", port::OpenMode::kCreate),
                                   *co_await disk.open("data/f", port::OpenMode::kCreate)};
    host->disk().options.cuts_writes_at_sectors = true;
    host->disk().options.write_error = {10};
    std::string model;
    NonceChecker nonces;
    for (std::uint32_t i = 0; i < 300; ++i) {
        keys.add({.id = 1 + i / 100, .created_at = {}, .secret = random_bytes<32>(random)});
        disk.set_keys(std::make_shared<envelope::DataKeys>(keys));
        // Multiples of 124 make the handles meet at equal positions and at sector boundaries.
        const std::size_t unit = random.chance(1, 8) ? 123 : 124;
        if (random.chance(1, 4)) {
            model.resize(model.size() - std::min(model.size(), unit * random.below(12)));
            while (!co_await disk.truncate(files[random.below(2)], model.size())) continue;
        }
        const std::size_t at =
            random.chance(1, 5) ? random.below(model.size() + 600) : model.size();
        const std::size_t size = unit * (1 + random.below(5));
        std::vector<Buffer> parts(1);
        for (bool is_written = false; !is_written; nonces.check(host->disk().contents("data/f"))) {
            parts[0] = random_buffer(size, random);
            is_written = (co_await disk.write(files[random.below(2)], at, parts)).has_value();
        }
        model.resize(std::max(model.size(), at + size));
        model.replace(at, size, as_text(parts[0].view()));
        const auto found = co_await port::read_file(disk, "data/f", 1 << 20);
        CHECK((as_text(found.value().view()) == model));
    }
}

TEST_CASE("no truncation, overwrite, failed write or second handle reuses a nonce") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) run_on_host(seed, write_randomly);
}

objects::StorePtr open_test_store(const port::Ports& ports, MasterKeys masters) {
    const std::shared_ptr<objects::Store> plain = objects::open_dir(ports, "bucket");
    return encrypt_store(ports, plain,
                         std::make_shared<KeyStore>(ports, plain, std::move(masters)));
}

Task<void> use_store(sim::Host* host, Random random) {
    constexpr std::size_t kChunk = envelope::kChunkBytes;
    const MasterKeys masters{std::make_shared<TestMaster>()};
    const auto writer = open_test_store(host->ports(), masters);
    const auto reader = open_test_store(host->ports(), masters);
    const auto plain = objects::open_dir(host->ports(), "bucket");
    CHECK((co_await reader->list("")).value().empty());
    for (const std::size_t size : {std::size_t{0}, kChunk - 1, kChunk, 3 * kChunk + 5}) {
        const Buffer bytes = random_buffer(size, random);
        CHECK((co_await writer->put("a", bytes)).has_value());
        CHECK((co_await reader->list("")).value() == std::vector<objects::Entry>{{"a", size}});
        for (int i = 0; i < 30; ++i) {
            const std::size_t at = random.below(size + 1);
            const std::size_t length = 1 + random.below(2 * kChunk);
            const auto found = co_await reader->read("a", at, length);
            CHECK((as_text(found.value().view()) == as_text(bytes.view()).substr(at, length)));
        }
    }
    const Buffer stored = *co_await plain->get("a", 1 << 20);
    CHECK((co_await plain->put("renamed", stored)).has_value());
    CHECK_FALSE((co_await reader->get("renamed", 1 << 20)).has_value());
    for (const Buffer& changed :
         {stored.slice(0, envelope::kStoredChunkBytes), Buffer(),
          stored.slice(0, stored.size() - 1),
          stored.slice_of(stored.view().subspan(envelope::kStoredChunkBytes))}) {
        CHECK((co_await plain->put("a", changed)).has_value());
        CHECK_FALSE((co_await reader->get("a", 1 << 20)).has_value());
    }
    const auto keyless = open_test_store(host->ports(), {});
    CHECK((co_await keyless->put("b", stored)).error().text == "bucket is encrypted");
}

TEST_CASE("objects are readable by range, unless they were moved, reordered or truncated") {
    run_on_host(1, use_store);
}

/// `used` has the keys with which data may have been written.
Task<void> keep_rotating(port::Ports ports, MasterKeys masters, envelope::DataKeys* used) {
    for (;; std::swap(masters[0], masters[1])) {
        KeyStore store(ports, objects::open_dir(ports, "data"), masters, "meta");
        const auto keys = co_await store.load(KeyStore::Mode::kCreate);
        for (const envelope::DataKey& key : used->all())
            CHECK((keys.value()->find(key.id) != nullptr &&
                   (*keys)->find(key.id)->secret == key.secret));
        *used = *(co_await store.rotate()).value();
    }
}

TEST_CASE("a power loss at any step of a rotation loses no key") {
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
        const MasterKeys masters{std::make_shared<TestMaster>(), std::make_shared<TestMaster>()};
        envelope::DataKeys used;
        bool is_done = false;
        Random random(seed);
        sim::World world(seed);
        sim::Host& host = world.add_host("node");
        host.boot([&](sim::Host& booted) {
            return std::make_unique<TaskProgram>(
                booted, keep_rotating(booted.ports(), masters, &used), &is_done);
        });
        for (int life = 0; life < 30; ++life) {
            world.run_for(microseconds(random.between(1, 40'000)));
            world.crash(host);
            world.run_for(milliseconds(1));
            world.restart(host);
        }
        CHECK(used.all().size() > 3);
    }
}

}  // namespace
}  // namespace dlog::atrest
