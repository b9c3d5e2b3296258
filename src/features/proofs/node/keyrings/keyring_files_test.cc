#include "proofs/node/keyrings/keyring_files.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/random.h"
#include "sim/world.h"

namespace dlog::keyrings {
namespace {

using port::Task;
using sealing::Keyring;

constexpr char kDir[] = "data/keyrings";
constexpr TopicId kTopic{17, 4};
/// These bytes appear in a keyring's file only until its first key is destroyed.
constexpr std::string_view kRoot = "the tree's root!";

Keyring new_keyring() {
    sealing::KeyTree::Secret secret{.id = 1};
    std::ranges::copy(as_bytes(kRoot), secret.root.begin());
    Keyring keyring;
    keyring.add(secret);
    return keyring;
}

/// Must outlive the simulated world, whose coroutines write to it.
struct Notes {
    int forgotten = 0;  ///< According to the last replaced keyring.
    int found = -1;     ///< After the restart.
    std::string failure;
};

int forgotten_by(const Keyring& keyring) {
    int count = 0;
    while (!keyring.find({.tree = 1, .number = 0}, as_bytes(std::to_string(count)))) ++count;
    return count;
}

/// Creates the data directory, as a node would find it.
Task<void> make_dir(port::Disk* disk) {
    CHECK((co_await disk->make_directories("data")).has_value());
    std::vector<std::string> above;
    above.push_back(port::parent_path("data"));
    CHECK((co_await disk->sync({}, std::move(above))).has_value());
}

/// Destroys one key after another until its host crashes.
Task<void> live(sim::Host* host, Notes* notes) {
    co_await make_dir(&host->ports().disk);
    KeyringFiles files(host->ports().disk, kDir);
    auto opened = co_await files.open();
    if (!opened) notes->failure = opened.error();
    if (!opened) co_return;
    Keyring keyring = opened->empty() ? new_keyring() : opened->at(kTopic).value();
    notes->found = forgotten_by(keyring);
    for (int next = notes->found;; ++next) {
        const auto replaced = co_await files.replace(kTopic, Buffer::copy_of(keyring.encode()));
        if (replaced) notes->forgotten = next;
        keyring.destroy(keyring.retire(as_bytes(std::to_string(next))));
    }
}

bool has_root(sim::Host& host) {
    for (const std::string& path : host.disk().image.files_under("data")) {
        if (as_text(host.disk().contents(path)).contains(kRoot)) return true;
    }
    return false;
}

/// Creates and removes a keyring repeatedly until its host crashes.
Task<void> come_and_go(sim::Host* host, Notes* notes) {
    co_await make_dir(&host->ports().disk);
    KeyringFiles files(host->ports().disk, kDir);
    const auto opened = co_await files.open();
    if (!opened) notes->failure = opened.error();
    if (!opened) co_return;
    for (const auto& [topic, keyring] : *opened) CHECK(keyring.has_value());
    notes->found = static_cast<int>(opened->size());
    while (true) {
        const std::vector<std::uint8_t> keyring = new_keyring().encode();
        CHECK((co_await files.replace(kTopic, Buffer::copy_of(keyring))).has_value());
        CHECK((co_await files.remove(kTopic)).has_value());
        CHECK_FALSE(has_root(*host));
    }
}

struct Program final : sim::Program {
    explicit Program(sim::Host& host, Task<void> life) {
        host.ports().spawn.spawn(std::move(life));
    }
};

/// Cuts the power at a random moment. Returns once the restarted host has read the files.
void live_again(sim::World& world, sim::Host& host, Notes& notes) {
    world.run_for(Duration{static_cast<std::int64_t>(world.random().below(30'000'000))});
    world.crash(host);
    world.run_for(milliseconds(1));
    notes.found = -1;
    world.restart(host);
    REQUIRE(
        world.run_until([&] { return notes.found >= 0 || !notes.failure.empty(); }, seconds(10)));
    REQUIRE(notes.failure == "");
}

TEST_CASE("whenever the power fails, what was forgotten is, and nothing else is lost") {
    int lives_with_keys = 0;
    for (std::uint64_t seed = 0; seed < 40; ++seed) {
        CAPTURE(seed);
        Notes notes;
        sim::World world(seed);
        sim::Host& host = world.add_host("node");
        host.boot([&](sim::Host& booted) {
            return std::make_unique<Program>(booted, live(&booted, &notes));
        });
        for (int life = 0; life < 8; ++life) {
            live_again(world, host, notes);
            // The process may have crashed between destroying one more key and recording that.
            CHECK(notes.found >= notes.forgotten);
            CHECK(notes.found <= notes.forgotten + 1);
            if (notes.found > 0) CHECK_FALSE(has_root(host));
            if (notes.found > 0) ++lives_with_keys;
        }
    }
    CHECK(lives_with_keys > 100);
}

TEST_CASE("a node starts though the power failed while it removed the keys of a deleted topic") {
    for (std::uint64_t seed = 0; seed < 40; ++seed) {
        CAPTURE(seed);
        Notes notes;
        sim::World world(seed);
        sim::Host& host = world.add_host("node");
        host.boot([&](sim::Host& booted) {
            return std::make_unique<Program>(booted, come_and_go(&booted, &notes));
        });
        for (int life = 0; life < 8; ++life) live_again(world, host, notes);
    }
}

}  // namespace
}  // namespace dlog::keyrings
