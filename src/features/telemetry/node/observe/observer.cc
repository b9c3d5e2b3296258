#include "telemetry/node/observe/observer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "kafka/gateway.h"
#include "kafka/tracer.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/entropy.h"
#include "telemetry/node/observe/origin.h"
#include "telemetry/node/observe/request_spans.h"

namespace dlog::observe {

namespace {

using port::Task;
using telemetry::Rows;
using telemetry::Table;

constexpr Duration kEventsInterval = seconds(1);
/// How long a stopping node waits for its last telemetry to be written. Without peers, only a slow
/// disk can delay that. In a cluster, the leaders may have stopped already.
constexpr Duration kFinishAloneMax = seconds(30);
constexpr Duration kFinishMax = seconds(1);

/// Prometheus adds the `up` series to every scrape target.
constexpr std::string_view kUp =
    "# HELP up The node serves, and writes its own metrics.\n# TYPE up gauge\nup 1\n";

/// Owns a core's tracer, which must live as long as the core has connections.
struct CoreTracer final : node::Part {
    CoreTracer(node::Core& core, std::size_t kept_max, std::uint64_t seed)
        : tracer(kept_max, seed) {
        core.part<kafka::Gateway>().trace_by(tracer);
    }

    kafka::Tracer tracer;
};

/// Drops the oldest batches until the rest fit in `bytes_max`.
void shorten(std::vector<Buffer>& batches, std::size_t bytes_max) {
    std::size_t size_bytes = 0;
    auto first = batches.end();
    while (first != batches.begin() && (size_bytes += std::prev(first)->size()) <= bytes_max) {
        --first;
    }
    batches.erase(batches.begin(), first);
}

}  // namespace

Observer::Observer(node::Core& home, Config config, Host host)
    : core_(home),
      config_(std::move(config)),
      host_(std::move(host)),
      resource_(resource_of(home.config.node_id)),
      random_(home.ports.entropy.next()),
      scraper_(instance_of(home.config.node_id)) {
    DLOG_ASSERT(config_.metrics_interval.ns > 0 && config_.log != nullptr);
    if (config_.traces_max == 0) return;
    for (node::Core* const core : home.shared.cores) {
        core->parts.add<CoreTracer>(*core, config_.traces_max, random_.next());
    }
}

void Observer::start() {
    DLOG_ASSERT(core_.id() == node::kControllerCore && loops_.held() == 0);
    core_.ports.spawn.spawn(run(this, &Observer::keep_metrics));
    core_.ports.spawn.spawn(run(this, &Observer::keep_events));
}

Task<void> Observer::run(Observer* self, Loop loop) {
    const port::Gate::Hold work = self->core_.work.enter();
    const port::Gate::Hold hold = self->loops_.enter();
    // Yield so that the node reports readiness first.
    co_await port::yield(self->core_.ports.spawn);
    co_await (self->*loop)();
}

Task<void> Observer::finish() {
    finishing_.raise();
    port::Clock& clock = core_.ports.clock;
    const Instant deadline =
        clock.now() + (core_.shared.cluster == nullptr ? kFinishAloneMax : kFinishMax);
    while (loops_.held() > 0 && clock.now() < deadline) {
        (void)co_await loops_.left().wait_until(clock, deadline);
    }
    // The last background loop resumed this coroutine while exiting. Yield so that the loop can
    // finish.
    co_await port::yield(core_.ports.spawn);
}

Task<void> Observer::keep_metrics() {
    port::Clock& clock = core_.ports.clock;
    Instant next = clock.now();
    while (!finishing_.is_raised()) {
        co_await write_samples(co_await host_.metrics() + std::string(kUp));
        // Skip any scrapes that were missed because of a slow write.
        while (next <= clock.now()) next = next + config_.metrics_interval;
        (void)co_await finishing_.pause_until(clock, next);
    }
    co_await write_samples({});
}

Task<void> Observer::write_samples(std::string text) {
    // Keep sample timestamps unique, even if the wall clock is set back slightly.
    const Timestamp now{config_.wall_clock() / 1'000'000};
    const bool is_too_early = now <= scraped_at_ && now.ms > scraped_at_.ms - 1'000;
    scraped_at_ = is_too_early ? Timestamp{scraped_at_.ms + 1} : now;
    std::vector<Buffer> samples;
    std::vector<Buffer> infos;
    co_await core_.ports.spawn.offload([&] {
        Rows sample_rows(Table::kMetrics);
        Rows info_rows(Table::kMetadata);
        scraper_.scrape(text, scraped_at_, sample_rows, info_rows);
        samples = sample_rows.finish();
        infos = info_rows.finish();
    });
    co_await write(Table::kMetrics, std::move(samples));
    co_await write(Table::kMetadata, std::move(infos));
}

Task<void> Observer::keep_events() {
    for (bool is_last = false; !is_last;) {
        is_last = !co_await finishing_.pause_for(core_.ports.clock, kEventsInterval);
        co_await write(Table::kTraces, co_await take_spans());
        co_await write(Table::kLogs, co_await take_lines());
    }
}

Task<std::vector<Buffer>> Observer::take_spans() {
    std::vector<Buffer> batches;
    if (config_.traces_max == 0 || core_.stopping.is_raised()) co_return batches;
    std::vector<kafka::RequestTracePtr> traces;
    for (node::Core* const core : core_.shared.cores) {
        co_await node::on(&core_, core, [&](const node::Core& there) {
            std::ranges::move(there.part<CoreTracer>().tracer.take(), std::back_inserter(traces));
        });
    }
    if (traces.empty()) co_return batches;
    const SpanOrigin origin{.resource = resource_,
                            .zero_ns = config_.wall_clock() - core_.ports.clock.exact_now().ns};
    co_await core_.ports.spawn.offload([&] {
        Rows rows(Table::kTraces);
        for (const kafka::RequestTracePtr& trace : traces) add_spans(*trace, origin, random_, rows);
        batches = rows.finish();
    });
    co_return batches;
}

Task<std::vector<Buffer>> Observer::take_lines() {
    std::vector<Buffer> batches;
    if (!config_.log->has_lines()) co_return batches;
    co_await core_.ports.spawn.offload([&] {
        Rows rows(Table::kLogs);
        config_.log->move_to(rows, resource_);
        batches = rows.finish();
    });
    co_return batches;
}

Task<void> Observer::write(Table table, std::vector<Buffer> batches) {
    Backlog& backlog = backlogs_[table];
    std::ranges::move(batches, std::back_inserter(backlog.batches));
    if (backlog.batches.empty() || core_.stopping.is_raised()) co_return;
    // Write copies, because an append modifies its batch and keeps it.
    batches.clear();
    for (const Buffer& batch : backlog.batches) batches.push_back(Buffer::copy_of(batch.view()));
    const client::Result<void> written = co_await host_.write(table, std::move(batches));
    // Keep the rows for a retry: telemetry from an outage is what explains it afterwards.
    shorten(backlog.batches, written || !written.error().is_retriable() ? 0 : kBacklogBytesMax);
    const bool was_failing = std::exchange(backlog.is_failing, !written);
    if (written || was_failing || finishing_.is_raised()) co_return;
    core_.ports.log.warn(
        "the node cannot write its own telemetry",
        {{"topic", telemetry::topic_of(table)}, {"error", written.error().text()}});
}

}  // namespace dlog::observe
