/// Writes a node's own metrics, log lines and spans to telemetry's topics.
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
#include "observe/log_tap.h"
#include "observe/scraper.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "telemetry/tables.h"

namespace dlog::node {
struct Core;
}

namespace dlog::observe {

/// Belongs to core 0. It is made before the node starts, and outlives the node's stop.
class Observer {
  public:
    /// Batches that cannot be written now are kept up to this size, for each topic.
    static constexpr std::size_t kBacklogBytesMost = 2 << 20;

    struct Config {
        Duration metrics_interval;
        /// For each core, second and kind of trace (kafka/tracer.h); 0 for no traces.
        std::size_t traces_most = 0;
        std::shared_ptr<LogTap> log;
        WallClock wall_clock;
    };
    /// The rest of the node. A write ends soon when the core stops.
    struct Host {
        std::function<port::Task<std::string>()> metrics;
        std::function<port::Task<client::Result<void>>(telemetry::Table, std::vector<Buffer>)>
            write;
    };

    /// Adds a tracer to each core.
    Observer(node::Core& home, Config config, Host host);
    Observer(const Observer&) = delete;
    Observer& operator=(const Observer&) = delete;

    /// The node serves.
    void start();
    /// Comes before the node's stop. Writes what is left and ends all series, but waits for that no
    /// longer than a second.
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
    /// Writes them behind those that are left from earlier tries.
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
