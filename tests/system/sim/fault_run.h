/// The driver of a run: rounds of quiet and one fault each on one of the nodes' hosts, then the end
/// of all faults and what must hold after it. What the nodes are and who works with them is a
/// level.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "history.h"
#include "run.h"
#include "sim/world.h"

namespace dlog::simtest {

/// The program on a node's host, as the driver sees it.
class NodeProgram : public sim::Program {
  public:
    [[nodiscard]] virtual bool is_ready() const = 0;
    virtual void stop_soon() = 0;
    [[nodiscard]] virtual bool has_stopped() const = 0;
};

/// The hosts of a run. Faults choose one of the nodes, or a link between a node and any other host.
struct Stage {
    std::vector<sim::Host*> nodes;
    std::vector<sim::Host*> others;
};

class FaultRun;

/// The nodes of a run with all who use them, and what the run knows of them. It outlives the world,
/// whose coroutines refer to it.
class Level {
  public:
    explicit Level(std::uint64_t seed) : random(seed) {}
    Level(const Level&) = delete;
    Level& operator=(const Level&) = delete;
    virtual ~Level() = default;

    Random random;
    History history;

    /// How long it is quiet between two faults, and how long a node is off.
    Duration quiet_min = milliseconds(5);
    Duration quiet_max = milliseconds(600);
    Duration off_max = milliseconds(50);
    std::uint64_t rounds_min = 3;
    /// How long records that were acknowledged from memory take to the disk without faults.
    Duration flush_max;
    /// How long a lasting fault continues after its probes.
    Duration fault_overtime;
    /// If set, no other node loses unsynced writes, so `write.caching` must lose nothing.
    sim::Host* fragile = nullptr;

    /// Adds the hosts and boots the nodes.
    virtual Stage set_up(sim::World& world, const RunOptions& options) = 0;
    /// Starts the clients of the nodes.
    virtual void start() {}
    /// The clients write nothing new, and go on until all that they wrote is acknowledged.
    virtual void stop_writing() = 0;
    /// All that was written is acknowledged.
    [[nodiscard]] virtual bool is_quiet() const = 0;
    /// True if the run checks little until each node has restarted with the new program.
    [[nodiscard]] virtual bool awaits_restarts() const { return false; }
    /// Before each fault: inflicts the level's own faults, and may run the world. Returns a node
    /// that must die at once, in place of a random fault.
    virtual sim::Host* prepare_fault(FaultRun& /*run*/) { return nullptr; }
    /// True if the cluster can tolerate another fault: no replica is catching up after a loss.
    [[nodiscard]] virtual bool is_fully_replicated() const { return true; }
    /// Starts a write and a read on each partition.
    virtual void begin_probes() {}
    /// Says which progress is missing. Empty once all probes are done.
    [[nodiscard]] virtual std::string stuck_probes() const { return {}; }
    /// The faults have ended and the clients are quiet. The final readings follow.
    virtual void settle() {}
    /// The final readings are done.
    virtual void finish() {}
    /// After every event.
    virtual void check() {}
    /// Everything is read whole and checked, on nodes that are ready.
    virtual void begin_readings() = 0;
    [[nodiscard]] virtual bool are_readings_done() const = 0;

    /// The node's program ends: what only it knows is lost.
    virtual void node_ends(NodeProgram& /*node*/) {}
    /// The node's host, which is down, may get an empty disk: how long that takes.
    virtual std::optional<Duration> replace_disk(sim::Host& /*node*/) { return std::nullopt; }
    /// The folder of one of the node's partitions, and its log; an empty folder where there is
    /// none.
    virtual std::pair<std::string, LogId> any_partition(sim::Host& node) = 0;
};

class FaultRun {
  public:
    FaultRun(const RunOptions& options, Level& level);
    RunResult run();

    // A level may use these in `prepare_fault`.
    enum class Death : std::uint8_t { kPowerLoss, kKill };
    void restart_after(sim::Host& node, Death death);
    void heal();
    /// Restarts `victims` with damaged files, often when only their votes can elect a lagging
    /// replica. The fragile node has a power loss instead.
    void restart_damaged(const std::vector<sim::Host*>& victims);
    /// Leaves one node or link faulty, and requires the level's probes to complete meanwhile.
    void endure_lasting_fault();

  private:
    [[nodiscard]] static NodeProgram& program(sim::Host& node) {
        return static_cast<NodeProgram&>(*node.program());
    }
    [[nodiscard]] sim::Host& any_node();
    void tell(sim::Host& host, std::string_view what);
    [[nodiscard]] bool all_ready();
    [[nodiscard]] bool has_failed() const { return !level_.history.failures().empty(); }
    /// Also ends at the first failure. Returns false if neither happens in time.
    bool wait_until(const std::function<bool()>& is_done);

    // Faults
    void disturb();
    void disturb_disk(sim::Host& node);
    void turn_off(sim::Host& node, Death death);
    [[nodiscard]] bool keeps_unsynced(const sim::Host& node) const {
        return level_.fragile != nullptr && level_.fragile != &node;
    }
    void lose_unsynced();
    void rot(sim::Host& node);
    void lose_middle(sim::Host& node);
    void stop_cleanly(sim::Host& node);
    void restart_in_turn();
    void inflict_network_fault(sim::Host& node);
    void reset_now_and_then(sim::Host& node);
    void block(sim::Host& from, sim::Host& to);
    void depose_in_turn();
    void isolate(sim::Host& node);

    // The end
    void converge();
    void read_all_whole();

    Level& level_;
    Canary canary_;
    Duration converge_limit_;
    sim::World world_;
    Stage stage_;
    std::uint64_t crashes_ = 0;
    bool are_answers_blocked_ = false;
};

}  // namespace dlog::simtest
