/// The connections between peers: TLS 1.3, authenticated by their Ed25519 keys. Each message
/// follows its length, as 32 big-endian bits.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "federation/cli/federator/archive.h"
#include "federation/member/member.h"
#include "port/close_after.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "tls/secure_net.h"

namespace dlog::federator {

class Driver;

/// Belongs to one core. Call `co_await close()` before destroying it.
class Links {
  public:
    Links(const port::Ports& ports, const chain::PrivateKey& key, Driver& driver, Archive& archive);

    /// Starts accepting connections. `listener` must be a plain one, and outlive `close`.
    void accept_from(port::Listener& listener);
    /// Queues the sends and closes. It resumes no coroutine, so that effects stay in order.
    void enqueue(member::NetworkEffects& effects);
    /// Sends what is queued, and dials.
    void flush();
    [[nodiscard]] Task<void> close();

  private:
    struct Link {
        member::LinkId id = 0;
        port::ConnectionPtr connection;
        std::deque<Buffer> queue = {};
        std::size_t queued_bytes = 0;
        /// A closing link queues no more messages, and `limit` closes its connection.
        bool is_closing = false;
        std::optional<port::CloseAfter> limit = {};
        port::Notifier changed = {};
    };
    using LinkPtr = std::shared_ptr<Link>;

    Task<void> accept_all(port::Gate::Hold hold, port::Listener* listener);
    Task<void> dial(port::Gate::Hold hold, member::Dial wanted);
    Task<void> run(port::Gate::Hold hold, port::ConnectionPtr connection, member::Dial dialed);
    Task<void> read_all(LinkPtr link, chain::PublicKey key, bool is_inbound);
    Task<void> write_all(port::Gate::Hold hold, LinkPtr link);
    Task<void> serve(LinkPtr link, member::Effects::Serve blocks, bool is_member);
    /// Makes room for an inbound connection's handshake.
    void evict_handshake(const std::string& host);
    void push(Link& link, Buffer message);

    const port::Ports ports_;
    tls::SecureNet net_;
    Driver& driver_;
    Archive& archive_;
    member::LinkId last_id_ = 0;
    /// Includes the connections that are still in their handshake.
    std::map<member::LinkId, LinkPtr> links_;
    std::vector<LinkPtr> unflushed_;
    std::vector<member::Dial> undialed_;
    std::set<member::Dial> dialing_;
    /// The hosts of the inbound connections that are in their handshake.
    std::map<member::LinkId, std::string> handshakes_;
    /// Observers are served one at a time, and none before this time.
    Instant observer_served_until_ = {};
    port::Gate gate_;
};

/// Reads a message and its length. The result is empty if the connection ends first, or if the
/// message exceeds `bytes_max`.
[[nodiscard]] Task<Buffer> read_frame(port::Connection& connection, std::size_t bytes_max);

/// Downloads the genesis of the federation `chain_id` from a peer that admits `key`.
[[nodiscard]] Task<Result<chain::CharterPtr>> fetch_genesis(port::Ports ports,
                                                            chain::PrivateKey key,
                                                            port::Endpoint peer,
                                                            std::string chain_id);

}  // namespace dlog::federator
