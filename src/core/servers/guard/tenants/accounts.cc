#include "guard/tenants/accounts.h"

#include <algorithm>
#include <utility>

#include "access/tenant.h"
#include "coordination/runtime/groups.h"
#include "coordination/runtime/transactions.h"
#include "metadata/tenants/settings.h"
#include "node/cross_core.h"
#include "partition/partition.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "snapshots/node_call.h"

namespace dlog::tenants {

namespace {

constexpr Duration kMeasureInterval = seconds(1);

/// A segment's files take disk blocks even if it has no records.
constexpr std::uint64_t kClosedSegmentBytes = 16 << 10;
/// A leaf with its share of the inner nodes. Retention does not delete it.
constexpr std::uint64_t kMerkleLeafBytes = 33;
struct Measurement {
    std::int64_t disk_bytes = 0;
    std::int64_t producers = 0;
    std::size_t groups_bytes = 0;
};
using Measurements = std::map<std::string, Measurement>;

std::int64_t replicated_bytes(const node::TopicView& topic, std::uint64_t size_bytes) {
    return static_cast<std::int64_t>(size_bytes * topic.partition(0).wanted().size());
}

void add_led_partitions(node::Core& core, Measurements& sizes) {
    if (core.view == nullptr) return;
    for (const auto& partition : core.shard.partitions()) {
        const node::TopicView* const topic = core.view->find(partition->key().topic_id);
        if (topic == nullptr || topic->tenant.empty() || !partition->leadership().is_here) continue;
        const partition::PartitionStatus status = partition->status();
        const std::uint64_t closed_count = std::max<std::uint64_t>(status.segment_count, 1) - 1;
        const auto leaf_count = static_cast<std::uint64_t>(
            topic->config.verification
                ? std::min<std::int64_t>(status.log_end_offset.value, 1LL << 40)
                : 0);
        sizes[topic->tenant].disk_bytes +=
            replicated_bytes(*topic, status.size_bytes + closed_count * kClosedSegmentBytes +
                                         leaf_count * kMerkleLeafBytes);
        sizes[topic->tenant].producers += partition->producer_count();
    }
}

void add_coordinated_ids(node::Core& core, Measurements& sizes) {
    const auto find_sum = [&](std::string_view id) {
        const std::string_view tenant =
            access::tenant_of_resource(access::ResourceType::kGroup, id);
        return tenant.empty() ? nullptr : &sizes[std::string(tenant)].groups_bytes;
    };
    core.part<coordinators::Groups>().measure_memory(find_sum);
    core.part<coordinators::Transactions>().measure_memory(find_sum);
}

port::Task<std::optional<Buffer>> serve_usage_call(node::Core& core, Buffer body) {
    if (core.view == nullptr || !replicas::decode_body<UsageCall>(body.view()))
        co_return std::nullopt;
    UsageReport report;
    for (const auto& [tenant, settings] : core.view->state().tenants())
        report.tenants.push_back(Accounts::of(core).node_usage(tenant));
    co_return replicas::encode_body(std::move(report));
}

}  // namespace

Accounts::Account& Accounts::account_of(std::string_view tenant) {
    DLOG_ASSERT(!tenant.empty());
    if (const auto found = accounts_.find(tenant); found != accounts_.end()) return found->second;
    Account& account = accounts_[std::string(tenant)];
    account.own.tenant = tenant;
    account.slot = std::make_shared<const std::string>(tenant);
    return account;
}

bool Accounts::Account::admit(std::int64_t Usage::* figure, std::int64_t amount,
                              std::int64_t limit) {
    std::int64_t used = own.*figure;
    for (const auto& [node, usage] : others) used += usage.*figure;
    if (used >= limit) {
        ++own.rejections;
        return false;
    }
    own.*figure += amount;
    return true;
}

bool Accounts::admit_producer(const metadata::State& state, std::string_view tenant) {
    const std::int64_t limit = metadata::tenant_limit(state, tenant, "producers.max");
    const std::lock_guard lock(mutex_);
    return account_of(tenant).admit(&Usage::producers, 1, limit);
}

ConnectionSlot Accounts::admit_connection(const metadata::State& state, std::string_view tenant) {
    const std::int64_t limit = metadata::tenant_limit(state, tenant, "connections.max");
    const std::lock_guard lock(mutex_);
    Account& account = account_of(tenant);
    if (account.slot.use_count() - 1 < limit) return account.slot;
    ++account.own.rejections;
    return nullptr;
}

bool Accounts::admit_write(const metadata::State& state, const node::TopicView& topic,
                           std::size_t size_bytes) {
    const std::int64_t limit = metadata::tenant_limit(state, topic.tenant, "disk.bytes");
    const std::lock_guard lock(mutex_);
    Account& account = account_of(topic.tenant);
    if (!account.admit(&Usage::disk_bytes, replicated_bytes(topic, size_bytes), limit))
        return false;
    account.own.written_bytes += static_cast<std::int64_t>(size_bytes);
    account.unmeasured_bytes += replicated_bytes(topic, size_bytes);
    return true;
}

bool Accounts::admit_coordination(const node::Core& core, std::string_view id,
                                  std::size_t request_bytes) {
    const std::string_view tenant = access::tenant_of_resource(access::ResourceType::kGroup, id);
    if (!core.view->state().tenants().contains(tenant)) return true;
    const std::int64_t limit = metadata::tenant_limit(core.view->state(), tenant, "groups.bytes");
    const std::lock_guard lock(of(core).mutex_);
    return id.size() <= kCoordinatedIdBytesMax &&
           of(core).account_of(tenant).admit(&Usage::groups_bytes,
                                             static_cast<std::int64_t>(request_bytes), limit);
}

Duration Accounts::charge(const node::Core& core, std::string_view tenant, Work work,
                          Duration cost) {
    if (tenant.empty()) return {};
    const Instant now = core.ports.clock.now();
    const std::lock_guard lock(of(core).mutex_);
    Instant& paid_at = of(core).account_of(tenant).paid_at[work];
    paid_at = std::max(paid_at, now) + cost;
    return std::max(paid_at - now - seconds(1), Duration());
}

port::Task<void> Accounts::await_credit(node::Core* core, std::string_view tenant, Work work) {
    // Recheck after each delay, because concurrent requests also consume the quota.
    for (;;) {
        const Duration delay = charge(*core, tenant, work, {});
        if (delay.ns == 0) co_return;
        if (!co_await core->stopping.pause_for(core->ports.clock, delay)) co_return;
    }
}

port::Task<void> Accounts::throttle(node::Core* core, std::string_view tenant, Work work,
                                    Duration cost, port::StopSignal* stopping) {
    if (const Duration delay = charge(*core, tenant, work, cost); delay.ns > 0)
        (void)co_await stopping->pause_for(core->ports.clock, delay);
}

void Accounts::add_cpu_time(std::string_view tenant, Duration time) {
    const std::lock_guard lock(mutex_);
    account_of(tenant).own.sql_cpu_ns += time.ns;
}

Usage Accounts::node_usage(std::string_view tenant) {
    const std::lock_guard lock(mutex_);
    Account& account = account_of(tenant);
    account.own.connections = account.slot.use_count() - 1;
    return account.own;
}

Usage Accounts::cluster_usage(std::string_view tenant) {
    Usage total = node_usage(tenant);
    const std::lock_guard lock(mutex_);
    for (const auto& [node, usage] : account_of(tenant).others) {
        for (const auto amount :
             {&Usage::disk_bytes, &Usage::groups_bytes, &Usage::producers, &Usage::connections,
              &Usage::written_bytes, &Usage::sql_cpu_ns, &Usage::rejections})
            total.*amount += usage.*amount;
    }
    return total;
}

port::Task<std::expected<void, std::string>> Accounts::start() {
    has_started_ = core_.id() == node::kControllerCore;
    view_changed({});
    co_return {};
}

void Accounts::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (!has_started_ || core_.stopping.is_raised()) return;
    const metadata::State& state = core_.view->state();
    if (!state.tenants().empty() && !std::exchange(is_running_, true))
        core_.ports.spawn.spawn(run());
    const std::lock_guard lock(mutex_);
    std::erase_if(accounts_, [&](const auto& one) { return !state.tenants().contains(one.first); });
}

std::vector<node::Call> Accounts::calls() {
    return {{replicas::kTenantUsageCall, serve_usage_call}};
}

port::Task<void> Accounts::run() {
    const port::Gate::Hold hold = core_.work.enter();
    while (!core_.stopping.is_raised() && !core_.view->state().tenants().empty()) {
        for (const auto& [node, state] : core_.view->state().nodes()) {
            if (core_.shared.cluster != nullptr && node != core_.config.node_id &&
                requested_.insert(node).second)
                core_.ports.spawn.spawn(request_report(node));
        }
        co_await measure_node();
        (void)co_await core_.stopping.pause_for(core_.ports.clock, kMeasureInterval);
    }
    is_running_ = false;
}

port::Task<void> Accounts::measure_node() {
    const node::MetadataPtr view = core_.view;
    {
        const std::lock_guard lock(mutex_);
        for (const auto& [tenant, settings] : view->state().tenants())
            account_of(tenant).unmeasured_bytes = 0;
    }
    Measurements sizes;
    for (node::Core* const core : core_.shared.cores)
        co_await node::on(&core_, core, [&](node::Core& there) {
            add_led_partitions(there, sizes);
            add_coordinated_ids(there, sizes);
        });
    const std::lock_guard lock(mutex_);
    for (auto& [tenant, account] : accounts_) {
        account.own.disk_bytes = sizes[tenant].disk_bytes + account.unmeasured_bytes;
        account.own.producers = sizes[tenant].producers;
        account.own.groups_bytes = static_cast<std::int64_t>(sizes[tenant].groups_bytes);
    }
    drop_reports_of_dead_nodes();
}

void Accounts::drop_reports_of_dead_nodes() {
    const auto is_dead = [this](const auto& report) {
        return !core_.view->state().nodes().contains(report.first) ||
               !core_.shared.cluster->at(core_.id()).links().peers().of(report.first).is_supported;
    };
    for (auto& [tenant, account] : accounts_) std::erase_if(account.others, is_dead);
}

port::Task<void> Accounts::request_report(NodeId node) {
    const port::Gate::Hold hold = core_.work.enter();
    const auto report = co_await snapshots::call_node<UsageReport>(
        &core_, node, replicas::kTenantUsageCall, UsageCall(), core_.ports.clock.now());
    requested_.erase(node);
    const std::lock_guard lock(mutex_);
    drop_reports_of_dead_nodes();
    if (!report) co_return;
    for (const Usage& usage : report->tenants) {
        if (const auto found = accounts_.find(usage.tenant); found != accounts_.end())
            found->second.others[node] = usage;
    }
}

}  // namespace dlog::tenants
