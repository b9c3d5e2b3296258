/// A Kafka client on one core of the node, through which a session reaches topics wherever their
/// leaders are.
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
#include "node/core.h"
#include "node/internal_append.h"
#include "port/clock.h"
#include "port/net.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::supervisor {

/// Makes a net by which a client of the core speaks for a caller, and names the node's own address
/// on it.
struct InnerAccess {
    std::function<std::unique_ptr<port::Net>(CoreId, access::Caller)> connect;
    port::Endpoint own_address;
    /// Asks the SQL service of another node, on the core that is named; returns nothing if it
    /// refuses or does not live.
    std::function<port::Task<std::optional<Buffer>>(CoreId, NodeId, Buffer question,
                                                    Instant deadline)>
        ask = {};
    /// Like `ask`, for the SQL service of this node, which sets it.
    std::function<port::Task<std::optional<Buffer>>(CoreId, Buffer question)> ask_here = {};
    /// Appends a batch without a client, from the core that is named.
    std::function<port::Task<node::InnerAppended>(CoreId, node::InnerAppend*)> append;
    /// Books bytes as fetched by the caller, on the core that is named. Returns how long the caller
    /// has to wait for its quota.
    std::function<Duration(CoreId, const access::Caller&, std::size_t bytes)> charge = {};
    /// Notes in the audit that the caller was refused a change of rights, on the core that is
    /// named.
    std::function<void(CoreId, const access::Caller&, std::string_view action)> note_refusal = {};
};

/// Quotas and the audit know the node's SQL by this client id.
inline constexpr std::string_view kClientId = "dlog-sql";

/// Made, used and destroyed on its core. Each user of it holds `users`.
class InnerClient {
  public:
    /// `is_interrupted` says whether the session's statement is to end; see EndAtInterrupt.
    InnerClient(node::Core& core, const InnerAccess& access, access::Caller caller,
                std::shared_ptr<const std::atomic<bool>> is_interrupted = nullptr);
    InnerClient(const InnerClient&) = delete;
    InnerClient& operator=(const InnerClient&) = delete;
    /// After `close`, or if nobody has used it.
    ~InnerClient() { DLOG_ASSERT(users_.held() == 0, users_.held()); }

    /// Returns when nobody uses it any more.
    [[nodiscard]] port::Task<void> close();

    [[nodiscard]] node::Core& core() { return core_; }
    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    [[nodiscard]] port::Gate& users() { return users_; }
    [[nodiscard]] bool is_interrupted() const {
        return is_interrupted_ != nullptr && *is_interrupted_;
    }
    /// From now on every call fails.
    void end();
    /// Any thread.
    [[nodiscard]] bool is_ended() const { return is_ended_; }
    /// The error of a statement to which a call returned `error`. If an interrupt has ended the
    /// client, it says for what the statement had waited. Any thread.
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

/// While it lives, an interrupt of the statement ends the client, and so what waits for a leader or
/// an answer.
class EndAtInterrupt final : public port::Timer {
  public:
    explicit EndAtInterrupt(InnerClient& client) : client_(client) { fired(); }
    void fired() override;

  private:
    InnerClient& client_;
};

}  // namespace dlog::supervisor
