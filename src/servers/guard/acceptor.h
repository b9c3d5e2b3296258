/// The way in, whatever the protocol behind it.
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
#include "guard/admission.h"
#include "guard/core_guard.h"
#include "guard/open_connections.h"
#include "node/listener.h"
#include "port/net.h"
#include "port/secured.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::guard {

/// A connection that was let in, and what is known of who calls.
struct AcceptedClient {
    port::ConnectionPtr connection;
    Admission admission;
    const node::Listener* listener = nullptr;  ///< lives as long as the node
    access::Caller caller;
    Instant ends = kNever;  ///< when the client's sign-in ends, if it has signed in before

    /// No third party can read the connection, so that a password may be sent on it.
    [[nodiscard]] bool is_private() const;
};

/// Why a connection is kept out.
struct LimitReached {
    std::string_view limit;  ///< The setting or quota that is reached.
    /// If others of its address came too fast: when it may come again. It stays counted meanwhile.
    Duration wait = {};
    Admission place = {};
};

/// Takes the connections of one core from all listeners, and lets in those that no limit keeps out
/// (KIP-402, KIP-612). Where a listener encrypts, both sides have to know each other within 10 s;
/// when too many are at that, who has taken longest goes. Belongs to its core.
class Door {
  public:
    enum class Limits : std::uint8_t {
        kForAll,  ///< A connection that comes when a limit is reached is closed.
        kLater,   ///< Everybody comes in, and the gateway asks `count_in` when it needs to.
    };
    /// `receive` takes each client and returns at once.
    Door(CoreGuard& guard, std::function<void(AcceptedClient)> receive,
         Limits limits = Limits::kForAll)
        : guard_(guard), receive_(std::move(receive)), limits_(limits) {}
    Door(const Door&) = delete;
    Door& operator=(const Door&) = delete;

    /// One more listener; returns its address with the real port.
    [[nodiscard]] port::Task<port::NetResult<port::Endpoint>> listen(node::Listener listener);
    /// Begins to take connections, until the core stops. `listeners` are those of `listen`, in its
    /// order, and outlive all clients.
    void open(const std::vector<node::Listener>& listeners);
    void close();
    /// After `close`: returns when nobody is at the door any more.
    [[nodiscard]] port::Task<void> drain();

    /// Gives a connection of `peer` its place among those that are open. Only while the node
    /// serves.
    [[nodiscard]] std::expected<Admission, LimitReached> count_in(const std::string& peer);

  private:
    static port::Task<void> accept_connections(Door* self, port::Listener* from,
                                               const node::Listener* listener);
    /// Receives the client once both sides know each other.
    static port::Task<void> introduce(Door* self, AcceptedClient accepted_client);
    [[nodiscard]] bool recognize(AcceptedClient& accepted_client, const port::Agreement& agreement);
    void let_in(AcceptedClient accepted_client);
    [[nodiscard]] port::Task<bool> await_creation_rate();
    /// Returns nothing if the connection meets a limit; it is then refused.
    [[nodiscard]] std::optional<Admission> admit(port::ConnectionPtr& connection);

    CoreGuard& guard_;
    std::function<void(AcceptedClient)> receive_;
    const Limits limits_;
    port::Gate work_;
    std::vector<port::ListenerPtr> listeners_;
    std::uint64_t handshake_count_ = 0;
    /// Connections whose sides do not know each other yet.
    OpenConnections<port::Connection> handshakes_{handshake_count_};
};

}  // namespace dlog::guard
