#include "observe/observer.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "kafka/gateway.h"
#include "kafka/tracer.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "observe/origin.h"
#include "observe/request_spans.h"
#include "port/entropy.h"

namespace dlog::observe {

namespace {

using port::Task;
using telemetry::Rows;
using telemetry::Table;

constexpr Duration kEventsInterval = seconds(1);
constexpr Duration kFinishMost = seconds(1);

/// Prometheus adds this series to those of each target.
constexpr std::string_view kUp =
    "# HELP up The node serves, and writes its own metrics.\n# TYPE up gauge\nup 1\n";

/// Keeps a core's tracer for as long as the core has connections.
struct CoreTracer final : node::Part {
    CoreTracer(node::Core& core, std::size_t kept_most, std::uint64_t seed)
        : tracer(kept_most, seed) {
        core.part<kafka::Gateway>().trace_by(tracer);
    }

    kafka::Tracer tracer;
};

/// Removes the oldest batches.
void shorten(std::vector<Buffer>& batches, std::size_t bytes_most) {
    std::size_t size_bytes = 0;
    auto first = batches.end();
    while (first != batches.begin() && (size_bytes += std::prev(first)->size()) <= bytes_most) {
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
    if (config_.traces_most == 0) return;
    for (node::Core* const core : home.shared.cores) {
        core->parts.add<CoreTracer>(*core, config_.traces_most, random_.next());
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
    // The node says that it is ready first.
    co_await port::yield(self->core_.ports.spawn);
    co_await (self->*loop)();
}

Task<void> Observer::finish() {
    finishing_.raise();
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kFinishMost;
    while (loops_.held() > 0 && clock.now() < deadline) {
        (void)co_await loops_.left().wait_until(clock, deadline);
    }
    // The last loop has resumed this coroutine from within its end.
    co_await port::yield(core_.ports.spawn);
}

Task<void> Observer::keep_metrics() {
    port::Clock& clock = core_.ports.clock;
    Instant next = clock.now();
    while (!finishing_.is_raised()) {
        co_await write_samples(co_await host_.metrics() + std::string(kUp));
        // Rounds that a slow write has missed are left out.
        while (next <= clock.now()) next = next + config_.metrics_interval;
        (void)co_await finishing_.pause_until(clock, next);
    }
    co_await write_samples({});
}

Task<void> Observer::write_samples(std::string text) {
    // A series has one sample for each time, also if the wall clock is set back a little.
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
    if (config_.traces_most == 0 || core_.stopping.is_raised()) co_return batches;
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
    // Copies, since an append writes into its batch and keeps it.
    batches.clear();
    for (const Buffer& batch : backlog.batches) batches.push_back(Buffer::copy_of(batch.view()));
    const client::Result<void> written = co_await host_.write(table, std::move(batches));
    // The rows of the time when a cluster could not write are those that explain it afterwards.
    shorten(backlog.batches, written || !written.error().is_retriable() ? 0 : kBacklogBytesMost);
    const bool was_failing = std::exchange(backlog.is_failing, !written);
    if (written || was_failing || finishing_.is_raised()) co_return;
    core_.ports.log.warn(
        "the node cannot write its own telemetry",
        {{"topic", telemetry::topic_of(table)}, {"error", written.error().text()}});
}

}  // namespace dlog::observe
