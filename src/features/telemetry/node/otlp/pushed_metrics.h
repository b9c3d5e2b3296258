/// Stores the metrics that Kafka clients push (KIP-714). A push needs no privilege, so its series
/// have their own names and limits, and its bytes are budgeted.
#pragma once

#include <cstddef>
#include <memory>

#include "base/lru.h"
#include "base/time.h"
#include "guard/memory_budget.h"
#include "kafka/client_metrics.h"
#include "telemetry/node/otlp/counts.h"
#include "telemetry/node/otlp/receiver.h"
#include "telemetry/node/otlp/store.h"
#include "telemetry/series_limit.h"

namespace dlog::otlp {

/// Confined to one core.
class PushedMetricsWriter {
  public:
    PushedMetricsWriter(node::Core& core, Store& store, Counts& counts, const Config& config)
        : core_(core),
          store_(store),
          counts_(counts),
          config_(config),
          accounts_(config.series.series_max) {}

    /// Returns once the push is decoded, and then writes it: a slow write must not delay the
    /// client's next requests. Fails with kThrottlingQuotaExceeded, kTelemetryTooLarge or
    /// kInvalidRecord.
    [[nodiscard]] port::Task<protocol::ErrorCode> accept(const kafka::PushedMetrics* push);

  private:
    /// The resources that one principal uses.
    struct Account {
        telemetry::SeriesLimit series;
        /// The time at which the byte rate will have covered all earlier pushes.
        Instant paid_at = {};
        port::Gate pushes = {};
    };
    using AccountPtr = std::shared_ptr<Account>;

    [[nodiscard]] port::Task<std::expected<telemetry::Outcome, protocol::ErrorCode>> decode(
        const kafka::PushedMetrics* push, AccountPtr account);
    void charge(Account& account, std::size_t bytes);
    [[nodiscard]] port::Task<void> write(AccountPtr account, telemetry::Outcome outcome);

    node::Core& core_;
    Store& store_;
    Counts& counts_;
    const Config config_;
    /// Keyed by principal. The cost of an account is its number of series.
    Lru<AccountPtr> accounts_;
    Instant paid_at_;
    port::Gate pushes_;
    guard::MemoryBudget decoder_{1};
};

}  // namespace dlog::otlp
