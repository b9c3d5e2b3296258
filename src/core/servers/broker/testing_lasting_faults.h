/// Faults of one node or link that stay in place while the other nodes must make progress.
#pragma once

#include <cstdint>
#include <span>

#include "base/time.h"
#include "sim/world.h"

namespace dlog::broker::testing {

enum class LastingFault : std::uint8_t {
    kStalledDisk,
    kFailedDisk,
    kLink,    ///< between the victim and one peer
    kOneWay,  ///< from the victim to one peer
    kMtu,     ///< The victim's links drop large packets.
    kIsolation,
    kStalledLogs,  ///< Writes to segments hang, but not those to other files.
    kFirewall,     ///< The victim reaches the other nodes, but they cannot connect to it.
};
inline constexpr LastingFault kLastingFaults[] = {
    LastingFault::kStalledDisk, LastingFault::kFailedDisk, LastingFault::kLink,
    LastingFault::kOneWay,      LastingFault::kMtu,        LastingFault::kIsolation,
    LastingFault::kStalledLogs, LastingFault::kFirewall};

/// The longest pause of the healthy nodes.
inline constexpr Duration kPauseMax = seconds(5);

struct FaultSite {
    std::span<sim::Host* const> nodes;
    sim::Host& victim;
    sim::Host& peer;  ///< the other end of a faulty link
};

/// The fault lasts until `sim::World::heal`, but an operation that a stall has caught completes
/// only after `stall`.
inline void inflict(sim::World& world, LastingFault fault, FaultSite site, Duration stall) {
    if (fault == LastingFault::kStalledDisk) site.victim.disk().stall(world.now() + stall);
    if (fault == LastingFault::kFailedDisk) site.victim.disk().options.write_error = {1};
    if (fault == LastingFault::kStalledLogs)
        site.victim.disk().segments_stalled_until = world.now() + stall;
    sim::Network& network = world.network();
    const std::uint32_t own = site.victim.number();
    for (const sim::Host* node : site.nodes) {
        if (node == &site.victim) continue;
        const std::uint32_t other = node->number();
        const bool is_peer = node == &site.peer;
        const bool is_cut =
            fault == LastingFault::kIsolation || (fault == LastingFault::kLink && is_peer);
        network.set_blocked(own, other, is_cut || (fault == LastingFault::kOneWay && is_peer));
        network.set_blocked(other, own, is_cut);
        if (fault == LastingFault::kFirewall) network.set_firewall(other, own);
        if (fault != LastingFault::kMtu) continue;
        network.set_mtu(own, other, 300);
        network.set_mtu(other, own, 300);
    }
}

}  // namespace dlog::broker::testing
