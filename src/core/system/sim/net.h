/// The simulated network, and the Net implementation on top of it.
///
/// Fault model:
/// - A stream delivers bytes in order, without loss or duplication, in segments of random length
///   and delay. A read may return any part of the bytes that have arrived.
/// - A write waits while the stream holds a full window of unread bytes.
/// - A connection may be reset at any segment. In-flight data is lost in both directions, and each
///   side notices after its own delay, or when it next uses the stream.
/// - A link between two hosts may be blocked in one or both directions. Segments are delayed, not
///   lost. A sender that waits too long gets kTimedOut, and its peer is not notified. A link may
///   also block only large segments, as a path MTU black hole does (RFC 2923), or only the
///   connections that one of its ends opens, as a firewall does.
/// - A host that loses power sends nothing. Its peers stay half-open until their data times out or
///   reaches the restarted host, which responds with a reset. A process crash resets its
///   connections.
/// - A connect may be refused at random. It is always refused if nothing listens, and times out if
///   the host is down or a link is blocked.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "port/net.h"
#include "sim/loop.h"
#include "sim/options.h"

namespace dlog::sim {

struct Packet;
struct Stream;
struct StreamEnd;
struct Listening;
using StreamPtr = std::shared_ptr<Stream>;

/// All hosts' addresses, listeners, streams and links.
class Network {
  public:
    Network(Loop& loop, NetOptions& options);
    ~Network();

    /// Assigns the address 10.0.0.(number + 1) to the host, and makes its name resolvable.
    void add_host(std::uint32_t number, std::string name);
    [[nodiscard]] static std::string address_of(std::uint32_t host);

    /// Blocks or unblocks one direction of the link between two hosts.
    void set_blocked(std::uint32_t from, std::uint32_t to, bool is_blocked);
    /// Blocks the segments above `bytes` in one direction, and with them the rest of their stream.
    void set_mtu(std::uint32_t from, std::uint32_t to, std::size_t bytes);
    /// Blocks both directions of the connections that `client` has opened or opens to `server`.
    void set_firewall(std::uint32_t client, std::uint32_t server);
    void open_all_links();
    /// Resets a random live connection. Returns false if there is none.
    bool reset_one();
    [[nodiscard]] std::size_t live_streams() const;

    /// Drops the host's connections without notifying their peers.
    void host_lost_power(std::uint32_t host);
    /// Closes the host's connections, as the kernel does when a process dies.
    void process_died(std::uint32_t host);
    void host_came_up(std::uint32_t host);

  private:
    friend class SimNet;
    friend class SimListener;
    friend class SimConnection;
    using HostPort = std::pair<std::uint32_t, std::uint16_t>;

    [[nodiscard]] bool resolve(const std::string& name, std::uint32_t from,
                               std::uint32_t& host) const;
    [[nodiscard]] bool can_pass(std::uint32_t from, std::uint32_t to) const;
    [[nodiscard]] bool can_deliver(const Stream& stream, unsigned from) const;
    StreamPtr make_stream(Place& client, Place& server, std::uint16_t server_port);
    void send(const StreamPtr& stream, unsigned from, Packet packet);
    void await_delivery(const StreamPtr& stream, unsigned from);
    void deliver_first(const StreamPtr& stream, unsigned from);
    void receive(const StreamPtr& stream, unsigned to, Packet packet);
    void park(const StreamPtr& stream, unsigned from);
    void wake_parked();
    void fail(const StreamPtr& stream, unsigned end, port::NetError error);
    void break_stream(const StreamPtr& stream);
    void close_end(const StreamPtr& stream, unsigned end);
    void stop_sending(StreamEnd& end);
    void retire_if_dead(const StreamPtr& stream);
    void drop_host(std::uint32_t host, bool is_silent);

    Loop& loop_;
    NetOptions& options_;
    Random random_;
    std::map<std::string, std::uint32_t> hosts_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> blocked_;
    std::set<std::pair<std::uint32_t, std::uint32_t>> firewalled_;
    std::map<std::pair<std::uint32_t, std::uint32_t>, std::size_t> mtus_;
    std::set<std::uint32_t> down_;
    std::map<HostPort, std::vector<Listening*>> listening_;
    std::map<std::uint64_t, StreamPtr> streams_;
    std::uint64_t next_stream_ = 1;
    std::uint16_t next_port_ = 32768;
};

class SimNet final : public port::Net {
  public:
    SimNet(Network& network, Place& place) : network_(network), place_(place) {}
    port::Task<port::NetResult<port::ListenerPtr>> listen(port::Endpoint endpoint) override;
    port::Task<port::NetResult<port::ConnectionPtr>> connect(port::Endpoint endpoint) override;
    [[nodiscard]] bool adopt(port::Connection& connection) override;

  private:
    Network& network_;
    Place& place_;
};

}  // namespace dlog::sim
