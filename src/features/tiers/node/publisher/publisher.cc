#include "tiers/node/publisher/publisher.h"

#include <algorithm>
#include <utility>

#include "node/metric_sums.h"
#include "node/singleton_leader.h"
#include "node/tier_settings.h"
#include "tiers/node/publisher/table_publisher.h"

namespace dlog::publisher {

using port::Task;

Publisher::Publisher(node::Core& core, Settings settings, supervisor::InternalAccess access)
    : context_{.core = core, .settings = settings, .access = std::move(access)} {}

Publisher::~Publisher() = default;

void Publisher::serve() {
    if (context_.core.config.tier == nullptr || context_.is_stopping) return;
    if (!context_.core.config.publishes_iceberg) return;
    is_serving_ = true;
    view_changed({});
    context_.core.ports.spawn.spawn(schedule(work_.enter()));
}

void Publisher::interrupt() {
    context_.is_stopping = true;
    if (context_.client != nullptr) context_.client->end();
    context_.changed.notify_all();
    wake_.notify_all();
}

Task<void> Publisher::stop() {
    interrupt();
    while (work_.held() > 0) co_await work_.left().wait();
    if (context_.client != nullptr) co_await context_.client->close();
    context_.client.reset();
    tables_.clear();
    seen_.reset();
}

void Publisher::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (!is_serving_ || context_.is_stopping) return;
    const node::MetadataPtr previous = std::exchange(seen_, context_.core.view);
    const bool was_idle = tiered_.empty();
    seen_->visit_changes(previous.get(), [this](const auto* before, const auto* after) {
        const TopicId id = (after == nullptr ? before : after)->topic->id;
        tiered_.erase(id);
        // A topic that follows another cluster's objects has never had a table of its own.
        if (after != nullptr && after->log_config.tier.is_enabled &&
            !(after->config.is_copy && after->log_config.tier.has_source))
            tiered_.insert(id);
        if (const auto found = tables_.find(id); found != tables_.end())
            found->second->topic_changed();
    });
    context_.changed.notify_all();
    if (was_idle) wake_.notify_all();
}

Task<void> Publisher::schedule(port::Gate::Hold /*hold*/) {
    node::Core& core = context_.core;
    const Duration pause = std::min(core.config.tier->interval, context_.settings.commit_interval);
    while (!context_.is_stopping) {
        std::erase_if(tables_, [](const auto& one) {
            return !one.second->is_running() && !one.second->is_led();
        });
        for (const TopicId id : tiered_) {
            if (node::first_leader(core, id) != core.config.node_id) continue;
            std::unique_ptr<TablePublisher>& table = tables_[id];
            if (table == nullptr) table = std::make_unique<TablePublisher>(context_, id);
            if (table->is_due()) core.ports.spawn.spawn(visit(table.get(), work_.enter()));
        }
        const bool is_idle = tiered_.empty() && tables_.empty();
        (void)co_await wake_.wait_until(core.ports.clock,
                                        is_idle ? kNever : context_.now() + pause);
    }
}

Task<void> Publisher::visit(TablePublisher* table, port::Gate::Hold /*hold*/) {
    if (!co_await table->visit()) ++errors_;
}

void Publisher::measure(node::MetricSums& sums) const {
    if (context_.core.config.tier == nullptr) return;
    Duration lag;
    for (const auto& [id, table] : tables_) lag = std::max(lag, table->lag());
    sums.peak("dlog_iceberg_lag_seconds",
              "The longest time since an Iceberg table in the object store had all committed "
              "records, among those that this node publishes.",
              static_cast<std::uint64_t>(lag.ms() / 1000));
    sums.counter("dlog_iceberg_errors_total",
                 "Failed attempts to publish an Iceberg table in the object store.", errors_);
}

Publisher& add_publisher(node::Core& first, Settings settings, supervisor::InternalAccess access,
                         supervisor::Service& sql) {
    access.ask_here = [&first, &sql](CoreId /*first*/, Buffer request) {
        return sql.answer(first.ports.spawn, std::move(request));
    };
    for (node::Core* const core : first.shared.cores)
        core->parts.add<Publisher>(*core, settings, access);
    return first.part<Publisher>();
}

}  // namespace dlog::publisher
