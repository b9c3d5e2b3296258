#include "telemetry/node/self_telemetry.h"

#include <utility>
#include <vector>

#include "node/core.h"
#include "reactor/wall_clock.h"

namespace dlog::telemetry {

namespace {

port::Task<client::Result<void>> write_own(otlp::Store* store, bool is_verified, Table table,
                                           std::vector<Buffer> batches) {
    // Create all three topics now, before an OTLP client creates one without verification.
    for (const Table signal : {Table::kTraces, Table::kLogs, Table::kMetrics}) {
        if (!is_verified || co_await store->make_topic(signal, true)) continue;
        co_return unexpected(client::broker_error(protocol::ErrorCode::kLeaderNotAvailable,
                                                  "cannot create the verified telemetry topics"));
    }
    co_return co_await store->write(otlp::Store::node_caller(), table, std::move(batches));
}

}  // namespace

std::shared_ptr<observe::LogTap> make_log_tap(const daemon::Config& config) {
    return config.boolean("observe") ? std::make_shared<observe::LogTap>(reactor::unix_ns_now)
                                     : nullptr;
}

std::unique_ptr<observe::Observer> make_observer(const daemon::Config& config,
                                                 std::shared_ptr<observe::LogTap> log,
                                                 node::Core& home, otlp::Store& store,
                                                 std::function<port::Task<std::string>()> metrics) {
    if (log == nullptr) return nullptr;
    return std::make_unique<observe::Observer>(
        home,
        observe::Observer::Config{
            .metrics_interval = milliseconds(config.integer("observe.interval.ms")),
            .traces_max = static_cast<std::size_t>(config.integer("observe.traces")),
            .log = std::move(log),
            .wall_clock = reactor::unix_ns_now},
        observe::Observer::Host{
            .metrics = std::move(metrics),
            .write = std::bind_front(write_own, &store, config.boolean("observe.verification"))});
}

}  // namespace dlog::telemetry
