/// Writes a node's own metrics, log lines and spans to the telemetry topics.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/random.h"
#include "base/time.h"
#include "client/error.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "telemetry/node/observe/log_tap.h"
#include "telemetry/node/observe/scraper.h"
#include "telemetry/tables.h"

namespace dlog::node {
struct Core;
}

namespace dlog::observe {

/// Runs on core 0. Constructed before the node starts, and destroyed after it stops.
class Observer {
  public:
    /// The per-topic limit on batches kept for retry after a failed write.
    static constexpr std::size_t kBacklogBytesMax = 2 << 20;

    struct Config {
        Duration metrics_interval;
        /// The maximum number of traces kept per core, per second and per kind (kafka/tracer.h); 0
        /// disables tracing.
        std::size_t traces_max = 0;
        std::shared_ptr<LogTap> log;
        WallClock wall_clock;
    };
    /// Callbacks into the rest of the node. A write returns promptly when the core stops.
    struct Host {
        std::function<port::Task<std::string>()> metrics;
        std::function<port::Task<client::Result<void>>(telemetry::Table, std::vector<Buffer>)>
            write;
    };

    /// Adds a tracer to each core.
    Observer(node::Core& home, Config config, Host host);
    Observer(const Observer&) = delete;
    Observer& operator=(const Observer&) = delete;

    /// Call once the node is serving.
    void start();
    /// Call before the node stops. Flushes the remaining data and marks all series as stale,
    /// waiting at most one second.
    [[nodiscard]] port::Task<void> finish();

  private:
    struct Backlog {
        std::vector<Buffer> batches;
        bool is_failing = false;
    };
    using Loop = port::Task<void> (Observer::*)();

    static port::Task<void> run(Observer* self, Loop loop);
    [[nodiscard]] port::Task<void> keep_metrics();
    [[nodiscard]] port::Task<void> write_samples(std::string text);
    [[nodiscard]] port::Task<void> keep_events();
    [[nodiscard]] port::Task<std::vector<Buffer>> take_spans();
    [[nodiscard]] port::Task<std::vector<Buffer>> take_lines();
    /// Writes the batches after any backlog from earlier failed attempts.
    [[nodiscard]] port::Task<void> write(telemetry::Table table, std::vector<Buffer> batches);

    node::Core& core_;
    const Config config_;
    const Host host_;
    const std::string resource_;
    Random random_;
    Scraper scraper_;
    Timestamp scraped_at_;
    std::map<telemetry::Table, Backlog> backlogs_;
    port::StopSignal finishing_;
    port::Gate loops_;
};

}  // namespace dlog::observe
