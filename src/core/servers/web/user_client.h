/// The Kafka client through which a route acts on its user's behalf. It reaches any leader, and its
/// requests are subject to the user's ACLs and quotas and are audited.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/principal.h"
#include "access/rule.h"
#include "client/cluster.h"
#include "client/error.h"
#include "http/response.h"
#include "kafka/internal_net.h"
#include "node/core.h"
#include "port/ports.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::web {

/// Calls a function when a signal is raised during its lifetime, or immediately if it is already
/// raised.
class OnSignal final : private port::Notifier::Listener {
  public:
    OnSignal(port::StopSignal& signal, std::function<void()> act) : act_(std::move(act)) {
        if (signal.is_raised()) {
            act_();
        } else {
            signal.add(*this);
        }
    }

  private:
    void notified() override { act_(); }

    std::function<void()> act_;
};

/// Belongs to its core, and delays that core's shutdown. Call `co_await close()` before destroying
/// it.
class UserClient {
  public:
    /// Its calls fail once `gone` is raised, or the core stops. `client_id` identifies it in quotas
    /// and in the audit log, and is that of HTTP requests if it is empty.
    UserClient(node::Core& core, access::Caller caller, port::StopSignal& gone,
               std::string_view client_id = {});
    UserClient(const UserClient&) = delete;
    UserClient& operator=(const UserClient&) = delete;

    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    [[nodiscard]] port::Task<void> close();

  private:
    port::Gate::Hold hold_;
    kafka::InternalNet net_;
    const port::Ports ports_;
    client::Cluster cluster_;
    OnSignal on_gone_;
    OnSignal on_stop_;
};

/// Whether the current ACLs allow the operation.
[[nodiscard]] bool may(const node::Core& core, const access::Caller& caller,
                       access::Operation operation, access::ResourceType type,
                       std::string_view name);

/// Records a change in the audit log whose Kafka request is not audited, such as Produce, or was
/// denied before it was sent. `action` must outlive the call.
[[nodiscard]] port::Task<void> audit_change(node::Core* core, access::Caller caller,
                                            std::string_view action, std::string resources,
                                            std::optional<client::Error> error);

/// Converts a Kafka client error to an HTTP error response.
[[nodiscard]] http::Response rejection_of(const client::Error& error);

}  // namespace dlog::web
