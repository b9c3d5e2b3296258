/// A Kafka client that runs on one core of the node. Sessions use it to reach partition leaders on
/// any node.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "access/principal.h"
#include "base/assert.h"
#include "base/buffer.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "contract/error.h"
#include "node/audited_change.h"
#include "node/core.h"
#include "node/internal_append.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::supervisor {

/// `connect` creates an in-process network on which a client acts as the given caller.
/// `address_of` returns a node's address on that network.
struct InternalAccess {
    std::function<std::unique_ptr<port::Net>(CoreId, access::Caller)> connect;
    std::function<port::Endpoint(NodeId)> address_of;
    /// Sends an RPC from the given core to another node's SQL service. Returns nullopt if that node
    /// rejects it or is down.
    std::function<port::Task<std::optional<Buffer>>(CoreId, NodeId, Buffer question,
                                                    Instant deadline)>
        ask = {};
    /// Like `ask`, but calls this node's SQL service, which sets this callback.
    std::function<port::Task<std::optional<Buffer>>(CoreId, Buffer question)> ask_here = {};
    /// Appends a batch directly from the given core, without a Kafka client.
    std::function<port::Task<node::InternalAppended>(CoreId, node::InternalAppend*)> append;
    /// Returns whether a quota limits the caller's Produce requests, on the given core.
    std::function<bool(CoreId, const access::Caller&)> has_produce_quota;
    /// Charges `bytes` to the caller's fetch quota on the given core. Returns the throttle time.
    std::function<Duration(CoreId, const access::Caller&, std::size_t bytes)> charge = {};
    /// Records in the audit log, on the given core, that the caller was denied a privilege change.
    std::function<void(CoreId, const access::Caller&, std::string_view action)> note_rejection = {};
    /// Like `note_rejection`, for a statement that has failed with this error of SQLSTATE 42501.
    std::function<void(CoreId, const access::Caller&, std::string_view message)> note_denial = {};
    /// Writes a change of topics to the audit log, on the given core.
    std::function<port::Task<void>(CoreId, const access::Caller&, node::AuditedChange)> audit = {};
    /// Charges partitions that are created or deleted to the caller's mutation quota, on the given
    /// core. Returns false, and charges nothing, if the caller must wait first.
    std::function<bool(CoreId, const access::Caller&, std::size_t partitions)> admit_mutations = {};
};

/// The client id of the node's SQL service in quotas and in the audit log.
inline constexpr std::string_view kClientId = "dlog-sql";

/// Created, used and destroyed on its core. Code that uses it must hold the `users` gate.
class InternalClient {
  public:
    /// `is_interrupted` is the session's statement cancellation flag; see EndAtInterrupt.
    InternalClient(node::Core& core, const InternalAccess& access, access::Caller caller,
                   std::shared_ptr<const std::atomic<bool>> is_interrupted = nullptr);
    InternalClient(const InternalClient&) = delete;
    InternalClient& operator=(const InternalClient&) = delete;
    /// Requires a prior `close`, unless the client was never used.
    ~InternalClient() { DLOG_ASSERT(users_.held() == 0, users_.held()); }

    /// Waits until the client is no longer in use.
    [[nodiscard]] port::Task<void> close();

    [[nodiscard]] node::Core& core() { return core_; }
    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    [[nodiscard]] port::Gate& users() { return users_; }
    [[nodiscard]] bool is_interrupted() const {
        return is_interrupted_ != nullptr && *is_interrupted_;
    }
    /// Makes all further calls fail.
    void end();
    /// Thread-safe.
    [[nodiscard]] bool is_ended() const { return is_ended_; }
    /// Converts `error` to an SQL error. After an interrupt, the result is a cancellation that
    /// names what the statement was waiting for. Thread-safe.
    [[nodiscard]] contract::Error error_of(const client::Error& error) const;

  private:
    node::Core& core_;
    const std::shared_ptr<const std::atomic<bool>> is_interrupted_;
    std::atomic<bool> is_ended_ = false;
    const std::unique_ptr<port::Net> net_;
    const port::Ports ports_;
    client::Cluster cluster_;
    port::Gate users_;
};

/// While this object exists, a statement interrupt shuts the client down, which cancels any wait
/// for a leader or a response.
class EndAtInterrupt final : public port::Timer {
  public:
    explicit EndAtInterrupt(InternalClient& client) : client_(client) { fired(); }
    void fired() override;

  private:
    InternalClient& client_;
};

}  // namespace dlog::supervisor
