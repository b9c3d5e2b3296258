/// A simulation: hosts with their disks, the network between them, one clock and one seed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "port/ports.h"
#include "sim/core.h"
#include "sim/disk.h"
#include "sim/log.h"
#include "sim/loop.h"
#include "sim/net.h"
#include "sim/options.h"

namespace dlog::sim {

/// A program that runs on a host from boot to crash. A crash destroys its coroutines first, then
/// this object.
class Program {
  public:
    virtual ~Program() = default;
};

class Host;
using Boot = std::function<std::unique_ptr<Program>(Host&)>;

/// A simulated machine. Its disk survives a crash, but its cores, mailboxes and program do not.
class Host {
  public:
    Host(Loop& loop, Network& network, Options& options, std::uint32_t number, std::string name,
         std::uint32_t cores);
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;
    ~Host();

    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] std::uint32_t number() const { return number_; }
    [[nodiscard]] std::uint32_t core_count() const {
        return static_cast<std::uint32_t>(places_.size());
    }
    [[nodiscard]] port::Ports& ports(CoreId core = CoreId(0)) { return cores_[core.value]->ports; }
    [[nodiscard]] HostDisk& disk() { return disk_; }
    [[nodiscard]] HostLog& log() { return log_; }
    [[nodiscard]] Processor& processor(CoreId core = CoreId(0)) {
        return places_[core.value].processor;
    }
    [[nodiscard]] bool is_up() const { return is_up_; }
    /// The boot count, starting at 1.
    [[nodiscard]] std::uint64_t life() const { return places_[0].life; }
    /// The number of spawned coroutines that have not finished.
    [[nodiscard]] std::uint64_t running_coroutines() const { return roots_.count(); }
    void set_wall_skew(Duration skew) { clock_errors_.wall_skew = skew; }
    /// `drift` is in parts per thousand. Set it before the host boots.
    void set_clock_drift(std::int64_t drift) { clock_errors_.drift = drift; }

    /// Calls `boot` to create the host's program, now and at every `World::restart`.
    void boot(Boot boot);
    [[nodiscard]] Program* program() { return program_.get(); }

  private:
    friend class World;
    struct Core {
        Core(Host& host, Loop& loop, Network& network, Options& options, CoreId core);
        SimClock clock;
        SimDisk disk;
        SimNet net;
        SimSpawn spawn;
        SimEntropy entropy;
        port::Ports ports;
    };
    enum class Death : std::uint8_t { kPowerLoss, kProcess };
    void die(Death death);
    void come_up();

    Loop& loop_;
    Network& network_;
    std::uint32_t number_;
    std::string name_;
    ClockErrors clock_errors_;
    std::vector<Place> places_;
    HostDisk disk_;
    HostLog log_;
    Roots roots_;
    std::vector<std::unique_ptr<Core>> cores_;
    Boot boot_;
    std::unique_ptr<Program> program_;
    bool is_up_ = true;
};

/// The simulation advances only inside `run_until` and `run_for`, on the calling thread.
class World {
  public:
    explicit World(std::uint64_t seed, Options options = {});
    World(const World&) = delete;
    World& operator=(const World&) = delete;
    /// Destroys the unfinished coroutines. Objects that they refer to must still exist.
    ~World();

    Host& add_host(std::string name, std::uint32_t cores = 1);
    [[nodiscard]] Instant now() const { return loop_.now(); }
    [[nodiscard]] std::uint64_t seed() const { return seed_; }
    /// The hash of all effects so far.
    [[nodiscard]] std::uint64_t hash() { return loop_.effects().value(); }
    [[nodiscard]] std::uint64_t effects() { return loop_.effects().count(); }
    [[nodiscard]] Loop& loop() { return loop_; }
    [[nodiscard]] Network& network() { return network_; }
    /// These options may change while the simulation runs. Each disk has its own, in
    /// `Host::disk().options`.
    [[nodiscard]] Options& options() { return options_; }
    /// A generator for the test's own random choices, derived from the seed.
    [[nodiscard]] Random& random() { return random_; }

    /// Runs until `is_done`, which is checked before every event. Returns false if `limit` of
    /// virtual time passes first, or if no events remain.
    bool run_until(const std::function<bool()>& is_done, Duration limit);
    void run_for(Duration span);
    /// Sets a callback that runs after every event, for invariant checkers. May be empty.
    void on_event(std::function<void()> check) { on_event_ = std::move(check); }

    /// Simulates a power loss: destroys the host's coroutines and program, and applies the disk
    /// fault model. If called inside an event, it takes effect when the event ends.
    void crash(Host& host);
    /// Simulates kill -9. Unlike `crash`, no written data is lost and peers are notified.
    void kill(Host& host);
    /// Restarts a crashed or killed host with the same program.
    void restart(Host& host);
    /// Clears all faults: zeroes the fault rates, unblocks links, unstalls disks and sets their
    /// capacity to `capacity_bytes`.
    void heal(std::uint64_t capacity_bytes = 1ULL << 40);

    /// Returns the latest log lines of all hosts in time order, for failure reports.
    [[nodiscard]] std::string last_lines(std::size_t count) const;

  private:
    struct Dying {
        Host* host;
        Host::Death death;
    };
    void die(Host& host, Host::Death death);
    void bury();

    std::uint64_t seed_;
    Options options_;
    Loop loop_;
    Random random_;
    Network network_;
    std::vector<std::unique_ptr<Host>> hosts_;
    std::vector<Dying> dying_;
    std::function<void()> on_event_;
};

}  // namespace dlog::sim
