/// The Kafka client through which a route acts for its user: with that user's rights and quotas, on
/// whichever node leads, and with a trace in the audit.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "access/principal.h"
#include "access/rule.h"
#include "base/time.h"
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

/// While it lives, it calls a function when a signal is raised, or at once if it is.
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

/// Belongs to its core, whose work it holds. `co_await close()` before it is destroyed.
class UserClient {
  public:
    /// Its calls fail once `gone` is raised, or the core stops.
    UserClient(node::Core& core, access::Caller caller, port::StopSignal& gone);
    UserClient(const UserClient&) = delete;
    UserClient& operator=(const UserClient&) = delete;

    [[nodiscard]] client::Cluster& cluster() { return cluster_; }
    [[nodiscard]] port::Task<void> close();

  private:
    port::Gate::Hold hold_;
    kafka::InnerNet net_;
    const port::Ports ports_;
    client::Cluster cluster_;
    OnSignal on_gone_;
    OnSignal on_stop_;
};

/// Whether the rules allow it now.
[[nodiscard]] bool may(const node::Core& core, const access::Caller& caller,
                       access::Operation operation, access::ResourceType type,
                       std::string_view name);

/// The answer to a request for which a call has failed.
[[nodiscard]] http::Response refusal_of(const client::Error& error);

}  // namespace dlog::web
