/// The internals of a simulated stream. Only the network's own files include this header.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "port/net.h"
#include "sim/loop.h"
#include "sim/net.h"

namespace dlog::sim {

/// A packet from one end of a stream to the other. Packets arrive in order.
struct Packet {
    enum class Kind : std::uint8_t { kData, kFinish, kTaken, kReset };
    Kind kind = Kind::kData;
    std::vector<std::uint8_t> bytes;
    std::uint64_t taken = 0;  // for kTaken: the number of bytes that the reader consumed
    Instant arrival;
};

struct StreamEnd {
    Place* place = nullptr;
    std::string peer;

    // Inbound state.
    std::vector<std::uint8_t> received;
    std::size_t read_from = 0;       // the start of the unread part of `received`
    std::uint64_t not_reported = 0;  // bytes consumed but not yet acknowledged
    bool has_peer_finished = false;
    Doorbell readable;

    // Outbound state.
    std::deque<Packet> wire;
    Instant last_arrival{0};
    std::uint64_t outstanding = 0;  // bytes sent that the peer has not consumed
    EventId delivery;
    bool is_parked = false;
    EventId give_up;
    Doorbell writable;

    std::optional<port::NetError> error;
    bool is_closed = false;    // closed by its owner
    bool is_vanished = false;  // lost in a crash of its host
    [[nodiscard]] bool is_alive() const { return !is_closed && !is_vanished && !error; }
    [[nodiscard]] std::size_t unread() const { return received.size() - read_from; }
};

/// A connection. End 0 is the client and end 1 is the server.
struct Stream {
    std::uint64_t id = 0;
    std::uint64_t window_bytes = 0;
    bool is_broken = false;
    StreamEnd ends[2];
};

/// One listener of one core.
struct Listening {
    Place* place = nullptr;
    std::uint16_t port = 0;
    bool is_closed = false;
    std::deque<StreamPtr> arrived;
    Doorbell arrival;
};

}  // namespace dlog::sim
