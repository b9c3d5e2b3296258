/// The process of one member or observer of a federation.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "client/cluster.h"
#include "federation/cli/federator/discovery.h"
#include "federation/cli/federator/driver.h"
#include "federation/cli/federator/forwarder.h"

namespace dlog::federator {

struct Options {
    member::Config member;
    port::Endpoint listen;
    std::optional<port::Endpoint> rpc = {};
    /// The topics come from a backup or a mirror. See `Store::recover`.
    bool is_restored = false;
    std::optional<OutboxResumption> outbox_from = {};
    std::int64_t hashes_per_second = 100'000;
    DhtLauncher launch_dht = {};  ///< Empty without a DHT.
};

/// Belongs to one core.
class Federator {
  public:
    /// `ports` is for peers and the log. `cluster` is the member's own, and is closed at the stop.
    Federator(const port::Ports& ports, client::Cluster& cluster, Options options);

    /// Returns after `stop`, or on an error that needs an operator. Outages of the cluster and of
    /// peers are waited out.
    [[nodiscard]] Task<Result<void>> run();
    void stop();

    /// Null until the state is recovered.
    [[nodiscard]] Driver* driver() { return driver_ ? &*driver_ : nullptr; }

  private:
    [[nodiscard]] Task<Result<port::ListenerPtr>> listen(port::Endpoint endpoint);
    [[nodiscard]] Task<Result<Recovered>> recover();
    [[nodiscard]] Task<void> report();
    [[nodiscard]] Task<void> watch_topics();
    [[nodiscard]] Task<void> close_at_stop(std::vector<port::Listener*> listeners);

    const port::Ports ports_;
    client::Cluster& cluster_;
    client::Cluster outbox_cluster_;
    Options options_;
    const Topics topics_;
    Store store_;
    Archive archive_;
    std::optional<Driver> driver_;
};

}  // namespace dlog::federator
