#include "fault_run.h"

#include <algorithm>
#include <span>

#include "base/assert.h"
#include "broker/testing_lasting_faults.h"
#include "disk_faults.h"
#include "wire.h"

namespace dlog::simtest {

namespace {

constexpr Duration kConvergeLimit = seconds(900);
/// A planted bug may keep the nodes from it for ever.
constexpr Duration kConvergeLimitOfCanary = seconds(60);
constexpr Duration kInFlight = milliseconds(50);

sim::Options world_options(const RunOptions& options) {
    sim::Options world;
    world.is_traced = options.is_traced;
    return world;
}

}  // namespace

FaultRun::FaultRun(const RunOptions& options, Level& level)
    : level_(level),
      canary_(options.canary),
      converge_limit_(canary_ == Canary::kNone ? kConvergeLimit : kConvergeLimitOfCanary),
      world_(options.seed, world_options(options)),
      stage_(level.set_up(world_, options)) {
    DLOG_ASSERT(!stage_.nodes.empty());
    for (sim::Host* node : stage_.nodes) node->disk().is_traced = options.is_traced;
}

RunResult FaultRun::run() {
    level_.start();
    world_.on_event([this, has_logged = false]() mutable {
        level_.check();
        if (!has_failed() || std::exchange(has_logged, true)) return;
        tell(*stage_.nodes.front(), "FAILURE: " + level_.history.failures().front());
    });
    const std::uint64_t rounds = level_.rounds_min + level_.random.below(6);
    for (std::uint64_t round = 0; round < rounds && !has_failed(); ++round) {
        world_.run_for(
            milliseconds(level_.random.between(level_.quiet_min.ms(), level_.quiet_max.ms())));
        // The first faults hit the old programs, and the later ones hit the upgrade.
        if (round > 0 && level_.awaits_restarts()) {
            heal();
            restart_in_turn();
            world_.run_for(milliseconds(level_.random.between(0, level_.quiet_max.ms())));
        }
        if (sim::Host* const victim = level_.prepare_fault(*this)) {
            restart_after(*victim, level_.random.chance(1, 2) ? Death::kPowerLoss : Death::kKill);
        } else {
            disturb();
        }
    }
    converge();
    RunResult result;
    result.hash = world_.hash();
    result.effects = world_.effects();
    result.failures = level_.history.failures();
    if (!result.failures.empty()) result.last_lines = world_.last_lines(20);
    result.acknowledged_records = level_.history.acknowledged_records();
    result.seen_records = level_.history.seen_records();
    result.corrupt_rejections = level_.history.corrupt_rejections();
    result.crashes = crashes_;
    return result;
}

sim::Host& FaultRun::any_node() {
    return *stage_.nodes[level_.random.below(stage_.nodes.size())];
}

/// Logs the fault between the node's own lines, so that a trace shows what the node reacts to.
void FaultRun::tell(sim::Host& host, std::string_view what) {
    host.log().info(what);
}

bool FaultRun::all_ready() {
    return std::ranges::all_of(stage_.nodes,
                               [](sim::Host* node) { return program(*node).is_ready(); });
}

bool FaultRun::wait_until(const std::function<bool()>& is_done) {
    return world_.run_until([&] { return has_failed() || is_done(); }, converge_limit_);
}

// --- Faults

void FaultRun::disturb() {
    if (stage_.nodes.size() > 1 && level_.random.chance(1, 4)) return depose_in_turn();
    sim::Host& node = any_node();
    switch (level_.random.below(12)) {
        case 0:
        case 1:
        case 2:
        case 3:
            restart_after(node, Death::kPowerLoss);
            break;
        case 4:
        case 5:
            restart_after(node, Death::kKill);
            break;
        case 6:
            heal();
            if (stage_.nodes.size() > 1 && level_.random.chance(1, 3)) {
                restart_in_turn();
            } else {
                stop_cleanly(node);
            }
            break;
        case 7:
            heal();
            break;
        case 8:
        case 9:
            if (stage_.others.size() + stage_.nodes.size() > 1) {
                inflict_network_fault(node);
                break;
            }
            [[fallthrough]];
        default:
            disturb_disk(node);
            break;
    }
}

void FaultRun::disturb_disk(sim::Host& node) {
    tell(node, inflict_disk_fault(world_, node, level_.random));
    auto& sync_error = node.disk().options.sync_error;
    if (keeps_unsynced(node)) sync_error = {};
    if (sync_error.one_in > 0 && level_.fragile == nullptr)
        level_.history.set_unsynced_at_risk(true);
}

void FaultRun::turn_off(sim::Host& node, Death death) {
    ++crashes_;
    level_.node_ends(program(node));
    const bool is_power_loss = death == Death::kPowerLoss;
    tell(node, is_power_loss ? "FAULT: the power goes" : "FAULT: the process is killed");
    if (is_power_loss) {
        world_.crash(node);
    } else {
        world_.kill(node);
    }
    level_.history.node_died();
    // At rest: what was read before would still be right in the system's cache.
    if (is_power_loss && level_.random.chance(1, 3)) rot(node);
    if (is_power_loss && canary_ == Canary::kLosesMiddle) lose_middle(node);
    world_.run_for(milliseconds(level_.random.between(0, level_.off_max.ms())));
}

void FaultRun::restart_after(sim::Host& node, Death death) {
    if (keeps_unsynced(node)) death = Death::kKill;
    turn_off(node, death);
    if (death == Death::kPowerLoss) lose_unsynced();
    if (const auto wait = keeps_unsynced(node) ? std::nullopt : level_.replace_disk(node)) {
        tell(node, "FAULT: the disk is a new one");
        world_.run_for(*wait);
    }
    world_.restart(node);
}

void FaultRun::restart_damaged(const std::vector<sim::Host*>& victims) {
    heal();
    std::vector<sim::Host*> others = stage_.nodes;
    for (sim::Host* victim : victims) std::erase(others, victim);
    shuffle(others, level_.random);
    if (level_.random.chance(2, 3)) {
        for (sim::Host* node : std::span(others).last(victims.size())) isolate(*node);
        world_.run_for(milliseconds(level_.random.between(300, 2000)));
    }
    // These have what the victims lose, and return after them.
    others.resize(level_.random.chance(2, 3) ? others.size() / 2 : 0);
    const Death death = level_.random.chance(1, 3) ? Death::kPowerLoss : Death::kKill;
    const bool is_fragile = level_.fragile == victims.front();
    for (sim::Host* victim : victims) turn_off(*victim, is_fragile ? Death::kPowerLoss : death);
    for (sim::Host* node : others) turn_off(*node, is_fragile ? Death::kKill : death);
    if (death == Death::kPowerLoss) lose_unsynced();
    if (!is_fragile) {
        for (sim::Host* victim : victims) {
            damage_logs(*victim, level_.random);
            damage_node_files(*victim, level_.random);
        }
    }
    world_.network().open_all_links();
    for (sim::Host* victim : victims) world_.restart(*victim);
    world_.run_for(milliseconds(level_.random.between(0, 4000)));
    for (sim::Host* node : others) world_.restart(*node);
}

void FaultRun::endure_lasting_fault() {
    using broker::testing::kLastingFaults;
    using broker::testing::kPauseMax;
    heal();
    if (!wait_until([this] { return all_ready() && level_.is_fully_replicated(); })) {
        return level_.history.fail("the healed replicas did not catch up");
    }
    std::vector<sim::Host*> nodes = stage_.nodes;
    shuffle(nodes, level_.random);
    const auto fault = kLastingFaults[level_.random.below(std::size(kLastingFaults))];
    nodes[0]->log().info("FAULT: a fault begins and lasts",
                         {{"kind", std::to_underlying(fault)}, {"peer", nodes[1]->name()}});
    // A client may lose one timeout at the faulty node.
    const Duration patience = Wire::kAnswerLimit + seconds(1);
    inflict(world_, fault, {nodes, *nodes[0], *nodes[1]},
            kPauseMax + std::max(patience, level_.fault_overtime));
    world_.run_for(kPauseMax);
    level_.begin_probes();
    const auto is_over = [this] { return has_failed() || level_.stuck_probes().empty(); };
    if (!world_.run_until(is_over, patience)) {
        level_.history.fail("during a lasting fault, " + level_.stuck_probes());
    }
    world_.run_for(level_.fault_overtime);
    heal();
}

/// Answers that are on their way still reach the clients; later, if their way is blocked.
void FaultRun::lose_unsynced() {
    if (level_.fragile != nullptr) return;
    if (!stage_.others.empty()) world_.run_for(kInFlight);
    level_.history.unsynced_lost();
    if (are_answers_blocked_) level_.history.set_unsynced_at_risk(true);
}

void FaultRun::rot(sim::Host& node) {
    const auto [dir, log] = level_.any_partition(node);
    if (dir.empty()) return;
    // A node by itself serves nothing of a page that it cannot read, until it can.
    const bool is_page = stage_.nodes.size() > 1 && level_.random.chance(1, 2);
    const BatchAt batch =
        rot_in_sealed_segment(node, level_.random, dir, is_page ? Rot::kBadPage : Rot::kFlippedBit);
    if (batch.size_bytes == 0) return;
    node.log().info(
        is_page ? "FAULT: a page cannot be read" : "FAULT: a bit flips",
        {{"folder", dir}, {"from_offset", batch.first_offset}, {"to_offset", batch.last_offset}});
    level_.history.corrupt(log, batch.first_offset, batch.last_offset);
}

void FaultRun::lose_middle(sim::Host& node) {
    const auto [dir, log] = level_.any_partition(node);
    if (dir.empty() || !level_.history.is_cached(log)) return;
    if (cut_out_batch(node, level_.random, dir)) tell(node, "CANARY: a batch is cut out");
}

void FaultRun::stop_cleanly(sim::Host& node) {
    NodeProgram& running = program(node);
    if (!running.is_ready()) return;
    tell(node, "FAULT: a clean stop");
    running.stop_soon();
    if (!world_.run_until([&running] { return running.has_stopped(); }, converge_limit_)) {
        level_.history.fail("a clean stop did not end");
    }
    level_.node_ends(running);
    world_.kill(node);
    world_.restart(node);
}

/// Restarts the nodes in turn, as an operator does: each is ready before the next one stops.
void FaultRun::restart_in_turn() {
    for (sim::Host* node : stage_.nodes) {
        if (!wait_until([this] { return all_ready(); })) {
            return level_.history.fail("the healed nodes did not start");
        }
        stop_cleanly(*node);
    }
}

void FaultRun::inflict_network_fault(sim::Host& node) {
    std::vector<sim::Host*> peers = stage_.others;
    for (sim::Host* other : stage_.nodes) {
        if (other != &node) peers.push_back(other);
    }
    sim::Host& peer = *peers[level_.random.below(peers.size())];
    switch (level_.random.below(4)) {
        case 0:
            tell(node, "FAULT: a connection is reset");
            (void)world_.network().reset_one();
            break;
        case 1:
            reset_now_and_then(node);
            break;
        case 2:
            block(node, peer);
            are_answers_blocked_ = true;
            break;
        default:
            block(peer, node);
            break;
    }
}

void FaultRun::reset_now_and_then(sim::Host& node) {
    tell(node, "FAULT: connections are reset now and then");
    world_.options().net.reset = {static_cast<std::uint32_t>(level_.random.between(20, 400))};
}

void FaultRun::block(sim::Host& from, sim::Host& to) {
    tell(from, "FAULT: what it sends does not get to " + to.name());
    world_.network().set_blocked(from.number(), to.number(), true);
}

/// Makes truncations likely. A leader that is cut off from the other nodes still appends what
/// clients send to it, until its lease ends. Others go on from an earlier end, and that leader cuts
/// off its own when it is back. Leadership soon returns to it, while producers still repeat what
/// nobody acknowledged.
void FaultRun::depose_in_turn() {
    heal();
    std::vector<sim::Host*> nodes = stage_.nodes;
    shuffle(nodes, level_.random);
    // After a reset a leader asks its follower again how far it has come, which may still be
    // truncating.
    if (level_.random.chance(1, 2)) reset_now_and_then(*nodes.front());
    for (sim::Host* node : nodes) {
        isolate(*node);
        // The disk is in trouble too, so that a part of the log's end is not synced or not written.
        disturb_disk(*node);
        world_.run_for(milliseconds(level_.random.between(200, 1000)));
        tell(*node, "FAULT: the other nodes hear it again");
        world_.network().open_all_links();
        world_.run_for(milliseconds(level_.random.between(0, 500)));
    }
}

void FaultRun::isolate(sim::Host& node) {
    for (sim::Host* other : stage_.nodes) {
        if (other == &node) continue;
        block(node, *other);
        block(*other, node);
    }
}

void FaultRun::heal() {
    tell(*stage_.nodes.front(), "FAULT: all faults end");
    world_.heal();
    are_answers_blocked_ = false;
    for (sim::Host* node : stage_.nodes) node->disk().options.sync = sim::DiskOptions().sync;
}

// --- The end

void FaultRun::read_all_whole() {
    if (!wait_until([this] { return all_ready(); })) {
        level_.history.fail("the healed nodes did not start");
        return;
    }
    if (has_failed()) return;
    level_.begin_readings();
    if (!wait_until([this] { return level_.are_readings_done(); })) {
        level_.history.fail("the last reading did not end");
    }
}

void FaultRun::converge() {
    heal();
    level_.stop_writing();
    const auto is_quiet = [this] { return all_ready() && level_.is_quiet(); };
    if (!wait_until(is_quiet)) {
        level_.history.fail("the healed nodes did not acknowledge everything");
        return;
    }
    if (has_failed()) return;
    // From here on flush.ms keeps its promise: the last loss of power takes nothing.
    world_.run_for(level_.flush_max);
    level_.history.set_unsynced_at_risk(false);
    level_.settle();
    read_all_whole();
    if (has_failed()) return;
    for (sim::Host* node : stage_.nodes) turn_off(*node, Death::kPowerLoss);
    // A page that stays bad is never read again where replicas are compacted each for itself.
    heal();
    for (sim::Host* node : stage_.nodes) world_.restart(*node);
    read_all_whole();
    if (has_failed()) return;
    for (sim::Host* node : stage_.nodes) stop_cleanly(*node);
    read_all_whole();
    level_.finish();
}

}  // namespace dlog::simtest
