/// Accepts client connections for any protocol.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/principal.h"
#include "base/time.h"
#include "guard/connection_limits.h"
#include "guard/core_guard.h"
#include "guard/open_connections.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/secure_connection.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::guard {

/// An accepted connection and what is known about its client.
struct AcceptedClient {
    port::ConnectionPtr connection;
    Admission admission;
    const node::Listener* listener = nullptr;  ///< lives as long as the node
    access::Caller caller;
    Instant ends = kNever;  ///< session expiry, if the client has already authenticated

    /// No third party can read the connection, so that a password may be sent on it.
    [[nodiscard]] bool is_private() const;
};

/// Adds a completed TLS handshake to `dlog_tls_connections_total`.
void count_handshake(node::Core& core, const port::Agreement& agreement);

/// The reason why a connection is rejected.
struct LimitReached {
    std::string_view limit;  ///< The setting or quota that was reached.
    /// If the address exceeded its connection rate: the time until it may connect again. The
    /// connection stays counted meanwhile.
    Duration wait = {};
    Admission place = {};
};

/// Accepts one core's connections from all listeners and enforces the connection limits (KIP-402,
/// KIP-612). A TLS handshake must finish within 10 s; when too many are in progress, the oldest is
/// closed. Belongs to its core.
class Acceptor {
  public:
    enum class Limits : std::uint8_t {
        kForAll,  ///< A connection that exceeds a limit is closed.
        /// All connections are accepted; the protocol handler applies the limits later with
        /// `count_in`.
        kLater,
    };
    /// `receive` is called for each client and must not block.
    Acceptor(CoreGuard& guard, std::function<void(AcceptedClient)> receive,
             Limits limits = Limits::kForAll)
        : guard_(guard), receive_(std::move(receive)), limits_(limits) {}
    Acceptor(const Acceptor&) = delete;
    Acceptor& operator=(const Acceptor&) = delete;

    /// Adds a listener. Returns its address with the bound port.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> listen(node::Listener listener);
    /// Accepts connections until the core stops. `listeners` must be the ones passed to `listen`,
    /// in the same order, and must outlive all clients.
    void open(const std::vector<node::Listener>& listeners);
    void close();
    /// Call after `close`. Returns when all accept loops and TLS handshakes have ended.
    [[nodiscard]] port::Task<void> drain();

    /// Counts a connection from `peer` against the connection limits. Call only while the node is
    /// serving.
    [[nodiscard]] std::expected<Admission, LimitReached> count_in(
        const std::string& peer, std::uint32_t per_address_max = UINT32_MAX);

  private:
    static port::Task<void> accept_connections(Acceptor* self, port::Listener* from,
                                               const node::Listener* listener);
    /// Runs the TLS handshake, then passes the client to `receive_`.
    static port::Task<void> introduce(Acceptor* self, AcceptedClient accepted_client);
    /// Reads the PROXY header, then passes the client that it names to `receive_`.
    static port::Task<void> accept_proxied(Acceptor* self, port::ConnectionPtr connection,
                                           const node::Listener* listener);
    [[nodiscard]] bool recognize(AcceptedClient& accepted_client, const port::Agreement& agreement);
    void let_in(AcceptedClient accepted_client);
    [[nodiscard]] port::Task<bool> await_creation_rate();
    /// Rejects the connection and returns nothing if it exceeds a limit.
    [[nodiscard]] std::optional<Admission> admit(port::ConnectionPtr& connection,
                                                 std::uint32_t per_address_max = UINT32_MAX);

    CoreGuard& guard_;
    std::function<void(AcceptedClient)> receive_;
    const Limits limits_;
    port::Gate work_;
    std::vector<port::ListenerPtr> listeners_;
    std::uint64_t handshake_count_ = 0;
    /// Connections whose TLS handshake is in progress.
    OpenConnections<port::Connection> handshakes_{handshake_count_};
};

}  // namespace dlog::guard
