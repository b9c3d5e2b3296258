/// Runs a mirror that fails over automatically: steps 4 and 5 of decisions.h, and the promotion.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "client/cluster.h"
#include "mirror/automatic/decisions.h"
#include "mirror/automatic/guard.h"
#include "mirror/clusters.h"
#include "mirror/mirror.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

/// Redirects the clients after the promotion. It runs at least once, and again until it succeeds.
using FailoverHook = std::function<port::Task<Result<void>>()>;

/// Belongs to one core, and runs once. It may be killed at any time: the next one resumes from the
/// target's record.
class Standby {
  public:
    /// `sites` and `mirror` must outlive it. It runs and stops the mirror. `hook` may be empty.
    Standby(Sites& sites, const client::Cluster& witness, Mirror& mirror, FailoverHook hook);

    /// Returns after `stop`, or after a failover once the old source has returned and is fenced.
    [[nodiscard]] port::Task<void> run();
    /// Also close the clusters of `sites`, or `run` waits for the in-flight requests.
    void stop();

    /// Returns the mirror's status, with the problems of automatic failover.
    [[nodiscard]] Status status() const;
    [[nodiscard]] const FailoverVerdict& verdict() const { return verdict_; }
    /// Returns the metrics of automatic failover, in the Prometheus text format.
    [[nodiscard]] std::string metrics() const;

  private:
    /// Returns true once a failover has been decided, by this process or by another.
    port::Task<bool> watch();
    port::Task<Result<void>> decide(ObservedRecord target, ObservedRecord witness);
    port::Task<Result<void>> promote();
    /// Returns true once the old source is fenced.
    port::Task<Result<bool>> fence();
    void watch_guards(const FailoverRecord& witness);

    Sites& sites_;
    Mirror& mirror_;
    const FailoverHook hook_;
    Guard guard_;
    client::Cluster witness_;
    port::StopSignal stopping_;
    port::Gate tasks_;
    FailoverVerdict verdict_;
    std::string error_;  ///< Of the last step of a failover.
    bool has_started_mirror_ = false;
    bool has_decided_ = false;
    std::optional<Duration> loss_window_;
    std::int64_t guard_renewals_ = 0;
    Instant guard_seen_at_;
    bool lacks_guard_ = false;
};

}  // namespace dlog::mirror
