#include "supervisor/engine_service.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "guard/tenants/accounts.h"
#include "iceberg/columnar/build_request.h"
#include "metadata/tenants/settings.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "supervisor/client_session.h"
#include "supervisor/column_policy.h"
#include "supervisor/databases.h"
#include "supervisor/privileges.h"
#include "supervisor/revocations.h"
#include "wire/ipc/messages/copies.h"

namespace dlog::supervisor {

namespace {

/// How long a new session waits for an engine to become free.
constexpr Duration kRoomMax = seconds(3);
constexpr Duration kRoomInterval = milliseconds(50);
/// How often the node checks that the fully privileged engine runs while topics need it.
constexpr Duration kStandingInterval = seconds(1);
/// The restart backoff, which doubles while that engine exits soon after starting.
constexpr RetryPolicy kRestartRetry{milliseconds(500), seconds(60)};

wire::Error no_room(std::string_view tenant) {
    return {.sqlstate = sqlstate::kTooManyConnections,
            .message = "all SQL engines " +
                       std::string(tenant.empty() ? "of this node" : "available to this tenant") +
                       " are in use by users with other privileges",
            .hint = tenant.empty()
                        ? "Try again later, or raise sql.engines.max."
                        : "Grant privileges to roles instead of users. An operator can raise the "
                          "tenant's sql.engines.max, or the node's sql.tenant.engines.max."};
}

/// Charges the CPU time that a tenant's engines have used, and pauses or resumes them.
void charge_cpu(node::Core& core, std::string_view tenant,
                const std::vector<EngineProcess*>& processes, tenants::CpuBudget& budget) {
    Duration used;
    for (EngineProcess* const process : processes) used = used + process->take_cpu_time();
    budget.charge(core.ports.clock.now(), used,
                  metadata::tenant_limit(core.view->state(), tenant, "sql.cpu.percent"));
    tenants::Accounts::of(core).add_cpu_time(tenant, used);
    for (EngineProcess* const process : processes) {
        process->set_background(budget.is_above_rate());
        process->set_paused(budget.is_exhausted());
    }
}

}  // namespace

EngineService::EngineService(std::vector<node::Core*> cores, InternalAccess access,
                             EngineRunner runner)
    : settings_{.cores = std::move(cores),
                .access = with_own_engines(std::move(access)),
                .services = services_,
                .runner = std::move(runner),
                .ended_counts = ended_counts_,
                .on_end =
                    [this] {
                        sweeper_.wake();
                        if (!cpu_budgets_.empty()) first().ports.spawn.spawn(trim_tenant_dirs());
                    }},
      services_(
          settings_.cores, settings_.access, *this, [this](CoreId core) { return lanes_of(core); },
          settings_.runner.objects),
      checked_rules_(settings_.cores.size()),
      sweeper_(
          first(), settings_.access,
          {.is_running =
               [this](const std::string& privileges) { return find_host(privileges) != nullptr; },
           .cleaning = cleaning_dirs_,
           .have_columns = settings_.runner.has_columns}),
      views_(first(), settings_.access, *this) {
    services_.launcher = settings_.runner.launcher;
    for (std::size_t i = 0; i <= settings_.runner.engines_max + settings_.runner.tenant_engines_max;
         ++i) {
        hosts_.push_back(std::make_unique<EngineHost>(settings_));
    }
}

InternalAccess EngineService::with_own_engines(InternalAccess access) {
    access.ask_here = [this](CoreId core, Buffer question) {
        return answer(settings_.cores.at(core.value)->ports.spawn, std::move(question));
    };
    return access;
}

port::Task<wire::Result<std::unique_ptr<Session>>> EngineService::connect(port::Spawn& home,
                                                                          access::Caller caller,
                                                                          wire::SessionKind kind) {
    node::Core& core = *settings_.cores.at(home.core().value);
    if (auto* const statement = std::get_if<wire::HttpStatement>(&kind);
        statement != nullptr && !statement->names_topics) {
        DLOG_CO_TRY_ASSIGN(statement->database,
                           co_await select_database(&core, caller, statement->database));
    } else if (auto* const request = std::get_if<wire::ApiRequest>(&kind)) {
        DLOG_CO_TRY_ASSIGN(request->database, co_await select_database(&core, caller, ""));
    }
    // Computing privileges is slow with many ACLs. A tenant may spend a tenth of a core on it.
    co_await tenants::Accounts::await_credit(&core, access::tenant_of(caller),
                                             tenants::Work::kSessionStarts);
    const Instant began = core.ports.clock.exact_now();
    Privileges privileges(core, std::move(caller));
    ClientSession::FindLane find = [this, core = &core, name = privileges.name(),
                                    user = privileges.caller().principal.text()] {
        return lane_of(core, name, user);
    };
    tenants::Accounts::charge(core, privileges.tenant(), tenants::Work::kSessionStarts,
                              (core.ports.clock.exact_now() - began) * 10);
    auto lane = co_await find();
    if (!lane) co_return std::unexpected(std::move(lane).error());
    co_return std::make_unique<ClientSession>(core.ports.spawn, std::move(find), *std::move(lane),
                                              std::move(privileges), std::move(kind));
}

EngineService::LanePtr EngineService::find_lane(CoreId core, const std::string& privileges) const {
    for (const auto& host : hosts_) {
        const LanePtr& lane = host->lane(core);
        if (lane != nullptr && lane->privileges() == privileges && lane->takes_sessions())
            return lane;
    }
    return nullptr;
}

std::vector<EngineService::LanePtr> EngineService::lanes_of(CoreId core) const {
    std::vector<LanePtr> lanes;
    for (const auto& host : hosts_) {
        if (host->lane(core) != nullptr) lanes.push_back(host->lane(core));
    }
    return lanes;
}

port::Task<wire::Result<EngineService::LanePtr>> EngineService::lane_of(node::Core* core,
                                                                        std::string privileges,
                                                                        std::string user) {
    const Instant deadline = core->ports.clock.now() + kRoomMax;
    for (;;) {
        if (LanePtr lane = find_lane(core->id(), privileges)) co_return lane;
        co_await port::hop(core->ports.spawn, first().id());
        // Yield, because a lane's exit notification may still be in flight to the first core.
        co_await port::yield(first().ports.spawn);
        auto provided = co_await provide(privileges, user, deadline);
        co_await port::hop(first().ports.spawn, core->id());
        if (!provided) co_return std::unexpected(std::move(provided).error());
    }
}

port::Task<wire::Result<void>> EngineService::provide(std::string privileges, std::string user,
                                                      Instant deadline) {
    const port::Gate::Hold hold = work_.enter();
    for (;;) {
        co_await clean_dirs();
        while (trimming_dirs_.held() > 0 && !access::tenant_of(privileges).empty())
            co_await trimming_dirs_.left().wait();
        if (is_stopping_) {
            co_return std::unexpected(wire::Error{.sqlstate = sqlstate::kAdminShutdown,
                                                  .message = "the node is stopping"});
        }
        // Two processes with the same privileges would use the same files.
        if (EngineHost* const same = find_host(privileges)) {
            co_await same->settle();
            co_return wire::Result<void>();
        }
        if (is_compiling()) {
            co_return std::unexpected(wire::Error{
                .sqlstate = sqlstate::kCannotConnectNow,
                .message = "the SQL engine is still compiling; try again in a few minutes"});
        }
        const std::vector<EngineHost*> hosts = hosts_for(privileges);
        const auto free = std::ranges::find(hosts, false, &EngineHost::has_process);
        if (free != hosts.end()) {
            const wire::Result<void> started = co_await (*free)->start(privileges, user);
            if (!access::tenant_of(privileges).empty() && !std::exchange(is_limiting_cpu_, true))
                first().ports.spawn.spawn(limit_cpu());
            co_return started;
        }
        if (co_await make_room(hosts)) continue;
        if (first().ports.clock.now() >= deadline)
            co_return std::unexpected(no_room(access::tenant_of(privileges)));
        co_await port::sleep_for(first().ports.clock, kRoomInterval);
    }
}

EngineHost* EngineService::find_host(const std::string& privileges) const {
    for (const auto& host : hosts_) {
        if (host->has_process() && host->privileges() == privileges) return host.get();
    }
    return nullptr;
}

std::vector<EngineHost*> EngineService::hosts_for(const std::string& privileges) const {
    if (privileges == columnar::kBuilderName) return {hosts_.back().get()};
    const std::size_t count = settings_.runner.engines_max;
    if (const std::string_view tenant = access::tenant_of(privileges); !tenant.empty()) {
        std::vector<EngineHost*> all;
        std::vector<EngineHost*> own;
        for (std::size_t i = count; i + 1 < hosts_.size(); ++i) {
            all.push_back(hosts_[i].get());
            if (hosts_[i]->has_process() && hosts_[i]->tenant() == tenant)
                own.push_back(all.back());
        }
        return std::ssize(own) <
                       metadata::tenant_limit(first().view->state(), tenant, "sql.engines.max")
                   ? all
                   : own;
    }
    // The first `EngineHost` is reserved for fully privileged users, so that other users cannot
    // lock the node's owner out of SQL.
    if (privileges.empty() || count == 1) return {hosts_.front().get()};
    std::vector<EngineHost*> hosts;
    for (std::size_t i = 1; i < count; ++i) hosts.push_back(hosts_[i].get());
    return hosts;
}

port::Task<bool> EngineService::make_room(std::vector<EngineHost*> hosts) {
    std::ranges::sort(hosts, {}, &EngineHost::used_at);
    for (EngineHost* const host : hosts) {
        // Require some idle time, because a new process is about to get its first session.
        if (co_await host->end_if_idle(kRoomInterval)) co_return true;
    }
    co_return false;
}

port::Task<std::optional<Buffer>> EngineService::answer(port::Spawn& home, Buffer question) {
    const auto wrapped = replicas::decode_body<ipc::EngineCall>(question.view());
    if (!wrapped) co_return std::nullopt;
    if (wrapped->privileges == columnar::kBuilderName) {
        co_return co_await call_builder(settings_.cores.at(home.core().value),
                                        question.slice_of(wrapped->call));
    }
    LanePtr lane = find_lane(home.core(), wrapped->privileges);
    // Fall back to the fully privileged engine. Its files can be trusted, because its users could
    // modify the topic itself anyway.
    if (lane == nullptr && access::tenant_of(wrapped->privileges).empty())
        lane = find_lane(home.core(), {});
    if (lane == nullptr) co_return std::nullopt;
    co_return co_await lane->ask_copies(question.slice_of(wrapped->call));
}

port::Task<std::optional<Buffer>> EngineService::call_builder(node::Core* core, Buffer call) {
    LanePtr lane = hosts_.back()->lane(core->id());
    // Only the first RPC of a build job starts the builder process. A job that crashes the builder
    // therefore fails, and is retried for its topic with backoff.
    if (replicas::decode_body<ipc::TablePositionCall>(call.view())) {
        lane =
            (co_await lane_of(core, columnar::kBuilderName, "the node itself")).value_or(nullptr);
    }
    if (lane == nullptr) co_return std::nullopt;
    co_return co_await lane->ask_copies(std::move(call));
}

void EngineService::view_changed(CoreId core) {
    const node::Core& here = *settings_.cores[core.value];
    std::optional<access::Rules> checked;
    if (here.view != nullptr) checked = here.view->state().rules();
    std::swap(checked, checked_rules_[core.value]);
    Revocations revocations(here, checked ? &*checked : nullptr);
    for (const LanePtr& lane : lanes_of(core)) lane->view_changed(revocations);
    for (const auto suspended = services_.suspended(core);
         const auto& [process, session] : suspended) {
        if (auto reason = revocations.find(session->privileges, session->info.database))
            session->end(*std::move(reason));
    }
    if (core == first().id() && seen_ != nullptr) follow_topics();
}

void EngineService::keep_topics() {
    if (is_stopping_) return;
    follow_topics();
    first().ports.spawn.spawn(keep_standing());
    first().ports.spawn.spawn(sweep_columns());
    first().ports.spawn.spawn(keep_views());
}

void EngineService::follow_topics() {
    const node::MetadataPtr view = first().view;
    if (view == nullptr || is_stopping_) return;
    const node::MetadataPtr previous = std::exchange(seen_, view);
    view->visit_changes(previous.get(),
                        [this](const node::TopicView* before, const node::TopicView* after) {
                            if (before != nullptr && always_has_columns(*before)) --always_count_;
                            if (after != nullptr && always_has_columns(*after)) ++always_count_;
                            sweeper_.note_change(before, after);
                            views_.note_change(before, after);
                        });
    DLOG_ASSERT(always_count_ >= 0, always_count_);
    end_deleted_tenants(previous.get());
    hosts_.front()->set_standing(always_count_ > 0 && settings_.runner.has_columns);
    views_.wake();
    changed_.notify_all();
}

void EngineService::end_deleted_tenants(const node::MetadataSnapshot* previous) {
    const auto exists = [this](std::string_view tenant) {
        return seen_->state().tenants().contains(tenant);
    };
    if (previous != nullptr &&
        std::ranges::all_of(previous->state().tenants(),
                            [&](const auto& one) { return exists(one.first); }))
        return;
    for (const auto& host : hosts_)
        if (!host->tenant().empty() && !exists(host->tenant()))
            host->process().kill("its tenant was deleted");
    first().ports.spawn.spawn(trim_tenant_dirs());
}

port::Task<void> EngineService::trim_tenant_dirs() {
    const port::Gate::Hold hold = work_.enter();
    co_await clean_dirs();
    while (trimming_dirs_.held() > 0) co_await trimming_dirs_.left().wait();
    if (is_stopping_) co_return;
    const port::Gate::Hold trimming = trimming_dirs_.enter();
    const node::MetadataPtr view = first().view;
    EngineRunner::KeptDirs kept;
    for (const auto& [tenant, settings] : view->state().tenants())
        kept.counts[tenant] = metadata::tenant_limit(view->state(), tenant, "sql.engines.max");
    for (const auto& host : hosts_)
        if (host->process().is_there()) kept.running.insert(host->privileges());
    co_await first().ports.spawn.offload([&] { settings_.runner.trim_tenants(kept); });
}

port::Task<void> EngineService::limit_cpu() {
    const port::Gate::Hold hold = work_.enter();
    port::Clock& clock = first().ports.clock;
    while (!is_stopping_) {
        std::map<std::string_view, std::vector<EngineProcess*>> running;
        for (const auto& host : hosts_)
            if (host->process().is_there() && !host->tenant().empty())
                running[host->tenant()].push_back(&host->process());
        if (running.empty()) break;
        Instant next = kNever;
        for (const auto& [tenant, processes] : running) {
            // The budget outlives the engines, so that a restart does not refill it.
            tenants::CpuBudget& budget = cpu_budgets_[std::string(tenant)];
            if (budget.next_check() <= clock.now()) charge_cpu(first(), tenant, processes, budget);
            next = std::min(next, budget.next_check());
        }
        (void)co_await changed_.wait_until(clock, next);
    }
    is_limiting_cpu_ = false;
}

port::Task<void> EngineService::keep_standing() {
    const port::Gate::Hold hold = work_.enter();
    port::Clock& clock = first().ports.clock;
    EngineHost& host = *hosts_.front();
    Duration pause = kRestartRetry.first;
    Instant next_start = clock.now();
    while (!is_stopping_) {
        if (!host.is_standing()) {
            co_await changed_.wait();
            continue;
        }
        co_await clean_dirs();
        if (is_stopping_) break;
        // If an engine with other privileges occupies the only host, wait until it stops when idle.
        if (!host.has_process() && clock.now() >= next_start && !is_compiling()) {
            const bool has_lived = clock.now() - next_start > kRestartRetry.max;
            pause = has_lived ? kRestartRetry.first : kRestartRetry.after(pause);
            next_start = clock.now() + pause;
            // The host logs any failure.
            (void)co_await host.start({}, "the node itself");
        } else {
            (void)co_await changed_.wait_until(clock, clock.now() + kStandingInterval);
        }
    }
}

port::Task<void> EngineService::sweep_columns() {
    const port::Gate::Hold hold = work_.enter();
    co_await sweeper_.run();
}

port::Task<void> EngineService::keep_views() {
    const port::Gate::Hold hold = work_.enter();
    co_await views_.run();
}

void EngineService::measure(CoreId core, node::MetricSums& sums) const {
    const bool is_first = core == first().id();
    std::uint64_t engines = 0;
    std::uint64_t losses = 0;
    std::uint64_t sessions = 0;
    std::uint64_t lent = 0;
    std::uint64_t index_bytes = 0;
    std::uint64_t tail_bytes = 0;
    ColumnCounts columns = is_first ? ended_counts_ : ColumnCounts();
    for (const auto& host : hosts_) {
        if (is_first && host->has_process() && host != hosts_.back()) ++engines;
        if (is_first) losses += host->loss_count();
        if (const LanePtr& lane = host->lane(core); lane != nullptr) {
            columns.add_running(lane->column_usage());
            sessions += lane->session_count();
            lent += lane->loans().count();
            index_bytes += static_cast<std::uint64_t>(lane->table_usage().index_bytes);
            tail_bytes += static_cast<std::uint64_t>(lane->table_usage().tail_bytes);
        }
    }
    sums.gauge("dlog_sql_engines", "Running SQL engine processes.", engines);
    sums.counter("dlog_sql_engines_lost_total",
                 "SQL engine processes that were killed or exited unexpectedly.", losses);
    sums.gauge("dlog_sql_sessions", "Open SQL sessions.", sessions);
    sums.gauge("dlog_sql_sessions_suspended", "Idle SQL sessions that need no engine.",
               services_.suspended_count(core));
    sums.gauge("dlog_sql_connections_lent", "Client sockets handed off to an SQL engine.", lent);
    sums.gauge("dlog_sql_index_bytes", "Memory used by indexes. Statements may reclaim it.",
               index_bytes);
    sums.gauge("dlog_sql_tail_bytes", "Memory used by records not yet flushed to table files.",
               tail_bytes);
    columns.measure(sums);
    services_.committer(core).measure(sums);
    services_.objects().on(core).measure(sums);
    if (is_first) views_.measure(sums);
}

port::Task<void> EngineService::clean_dirs() {
    if (!std::exchange(has_cleaned_dirs_, true)) {
        const port::Gate::Hold hold = cleaning_dirs_.enter();
        co_await first().ports.spawn.offload([this] { settings_.runner.clean_up(std::nullopt); });
    }
    while (cleaning_dirs_.held() > 0) co_await cleaning_dirs_.left().wait();
}

port::Task<void> EngineService::clean_up() {
    const port::Gate::Hold hold = work_.enter();
    co_await clean_dirs();
}

void EngineService::interrupt() {
    is_stopping_ = true;
    views_.interrupt();
    for (const auto& host : hosts_) host->interrupt();
    sweeper_.interrupt();
    changed_.notify_all();
}

port::Task<void> EngineService::stop() {
    interrupt();
    while (work_.held() > 0) co_await work_.left().wait();
    for (const auto& host : hosts_) co_await host->stop();
    for (node::Core* const core : settings_.cores) {
        co_await node::on(&first(), core, [this](node::Core& there) {
            return services_.committer(there.id()).close();
        });
    }
    co_await services_.locks().stop();
    co_await services_.objects().stop();
}

}  // namespace dlog::supervisor
