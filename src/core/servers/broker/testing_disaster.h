/// Test fixture: a cluster with long node outages, a client that survives every fault, and faults
/// injected in the middle of test steps.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "broker/testing_nodes.h"

namespace dlog::broker::testing {

using NodeSet = std::vector<std::int32_t>;

class Disaster {
  public:
    Disaster(std::int32_t count, std::uint64_t seed) : nodes(count, seed) {
        for (std::int32_t node = 1; node <= count; ++node) all.push_back(node);
        nodes.wait_for_all();
    }

    [[nodiscard]] std::uint64_t draw(std::uint64_t count) {
        return nodes.world.random().below(count);
    }
    [[nodiscard]] NodeSet all_but(const NodeSet& some) const {
        NodeSet rest = all;
        std::erase_if(rest, [&](auto node) { return std::ranges::count(some, node) > 0; });
        return rest;
    }
    [[nodiscard]] bool is_ready(std::int32_t node) {
        return nodes.host(node).is_up() && nodes.program(node).node->is_ready();
    }
    [[nodiscard]] std::string lines() const { return nodes.world.last_lines(50); }

    /// Runs the simulation, injects faults when they are due, and restarts nodes that request it.
    bool run_until(const std::function<bool()>& is_done, Duration limit) {
        sim::World& world = nodes.world;
        const Instant deadline = world.now() + limit;
        const auto is_to_restart = [this](std::int32_t node) { return needs_step(node); };
        while (!is_done() && world.now() < deadline) {
            const Instant until =
                agenda_.empty() ? deadline : std::min(deadline, agenda_.begin()->first);
            const auto is_due = [&] {
                return is_done() || std::ranges::any_of(all, is_to_restart);
            };
            if (until > world.now() && !world.run_until(is_due, until - world.now()) &&
                until > world.now()) {
                world.run_for(until - world.now());
            }
            for (const std::int32_t node : all) {
                if (needs_step(node)) step_restart(node);
            }
            while (!agenda_.empty() && agenda_.begin()->first <= world.now()) {
                agenda_.extract(agenda_.begin()).mapped()();
            }
        }
        return is_done();
    }
    void run_for(Duration span) {
        (void)run_until([] { return false; }, span);
    }
    /// Repeats `attempt` until it returns true.
    void insist(const std::string& what, const std::function<bool()>& attempt) {
        const Instant deadline = nodes.world.now() + seconds(60);
        while (!attempt()) {
            REQUIRE_MESSAGE(nodes.world.now() < deadline, what, "\n", lines());
            run_for(milliseconds(100));
        }
    }

    /// Returns nothing if the node does not respond.
    template <class Request>
    std::optional<Reply<typename Request::Response>> ask(std::int32_t node, std::int16_t version,
                                                         const Request& request) {
        protocol::Writer writer;
        REQUIRE(protocol::encode_request_frame(writer, version, 1, "test", request).has_value());
        const auto asked = std::make_shared<Asked<typename Request::Response>>();
        port::Ports& ports = nodes.client.ports();
        if (!nodes.host(node).is_up()) return std::nullopt;
        ports.spawn.spawn(exchange(&ports, node, version, writer.take(), asked));
        (void)run_until([&] { return asked->is_over; }, seconds(4));
        return std::move(asked->reply);
    }

    /// The node stays down until `bring_back`.
    void lose(std::int32_t node) {
        lost_.insert(node);
        if (nodes.host(node).is_up()) nodes.world.crash(nodes.host(node));
    }
    void bring_back(std::int32_t node) {
        lost_.erase(node);
        if (!nodes.host(node).is_up()) nodes.world.restart(nodes.host(node));
    }
    /// Partitions the network around `side`. Clients still reach both sides.
    void cut_off(const NodeSet& side) {
        for (const std::int32_t one : side) {
            for (const std::int32_t other : all_but(side)) {
                const std::uint32_t from = nodes.host(one).number();
                const std::uint32_t to = nodes.host(other).number();
                nodes.world.network().set_blocked(from, to, true);
                nodes.world.network().set_blocked(to, from, true);
            }
        }
    }

    /// Within the next two seconds one of `victims` is killed or loses power for a moment, or a
    /// connection breaks. Each order of magnitude of the delay is as likely as the others.
    void schedule_fault(const NodeSet& victims) {
        const auto scale = std::int64_t{1} << (7 + draw(14));
        const Duration delay = microseconds(scale + static_cast<std::int64_t>(draw(scale)));
        const std::int32_t victim = victims[draw(victims.size())];
        agenda_.emplace(nodes.world.now() + delay, [this, victim] { strike(victim); });
    }
    /// Waits until all faults have been injected and the affected nodes run again.
    void await_calm() {
        REQUIRE(run_until([this] { return agenda_.empty(); }, seconds(10)));
    }

    Nodes nodes;
    NodeSet all;

  private:
    template <class Response>
    struct Asked {
        bool is_over = false;
        std::optional<Reply<Response>> reply;
    };

    template <class Response>
    static Task<void> exchange(port::Ports* ports, std::int32_t node, std::int16_t version,
                               Buffer frame, std::shared_ptr<Asked<Response>> asked) {
        Wire wire{.ports = *ports};
        if (co_await connect(wire, host_name(node))) {
            if (co_await send_bytes(wire, std::move(frame))) {
                asked->reply = co_await receive<Response>(wire, version, 1);
            }
        }
        asked->is_over = true;
    }

    void strike(std::int32_t victim) {
        sim::World& world = nodes.world;
        const std::uint64_t kind = draw(5);
        if (kind == 0 || !nodes.host(victim).is_up()) return (void)world.network().reset_one();
        if (kind % 2 == 0) {
            world.kill(nodes.host(victim));
        } else {
            world.crash(nodes.host(victim));
        }
        const Duration pause = milliseconds(static_cast<std::int64_t>(10 + draw(800)));
        agenda_.emplace(world.now() + pause, [this, victim] {
            if (!lost_.contains(victim)) bring_back(victim);
        });
    }

    [[nodiscard]] bool needs_step(std::int32_t node) {
        if (!nodes.host(node).is_up() || !nodes.program(node).wants_restart) return false;
        const NodeProgram& program = nodes.program(node);
        if (stopping_.contains({node, nodes.host(node).life()})) return program.has_stopped;
        return program.has_started || !program.failure.empty();
    }
    /// Restarts a node as `dlog serve` does: stops it once its startup has finished, and creates a
    /// new one.
    void step_restart(std::int32_t node) {
        if (stopping_.emplace(node, nodes.host(node).life()).second) {
            return nodes.program(node).stop_soon();
        }
        nodes.world.kill(nodes.host(node));
        nodes.world.restart(nodes.host(node));
    }

    std::multimap<Instant, std::function<void()>> agenda_;
    std::set<std::int32_t> lost_;
    std::set<std::pair<std::int32_t, std::uint64_t>> stopping_;
};

}  // namespace dlog::broker::testing
