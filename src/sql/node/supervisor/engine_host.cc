#include "supervisor/engine_host.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/sqlstate.h"
#include "iceberg/columnar/build_request.h"
#include "metadata/tenants/settings.h"
#include "port/spawn.h"
#include "supervisor/privileges.h"

namespace dlog::supervisor {

namespace {

/// The shutdown timeout. An engine flushes its tables to disk before it exits.
constexpr Duration kShutdownTimeout = seconds(10);
/// After this many failed starts within a minute, restarts use exponential backoff.
constexpr std::size_t kFailuresMax = 3;
constexpr Duration kFailureMemory = seconds(60);
constexpr RetryPolicy kCrashRetry{seconds(1), seconds(30)};
/// The number of idle checks per `idle_max` period.
constexpr std::int64_t kIdleChecks = 30;

wire::Error unavailable(std::string message, std::string detail, std::string hint) {
    return {.sqlstate = sqlstate::kCannotConnectNow,
            .message = std::move(message),
            .detail = std::move(detail),
            .hint = std::move(hint)};
}

}  // namespace

EngineHost::EngineHost(const EngineSettings& settings)
    : settings_(settings),
      lanes_(settings.cores.size()),
      home_{.access = settings.access,
            .services = settings.services,
            .process = process_,
            .lanes = lanes_,
            .is_stopping = is_stopping_,
            .is_ready = is_ready_,
            .is_standing = is_standing_,
            .first_user = first_user_} {}

EngineHost::~EngineHost() {
    DLOG_ASSERT(work_.held() == 0 && !process_.is_there(), work_.held());
}

port::Task<void> EngineHost::settle() {
    const port::Gate::Hold hold = work_.enter();
    const auto is_ending = [&] {
        return process_.is_there() && (ended_ > 0 || process_.is_killed());
    };
    while (!is_stopping_ && (is_changing_ || is_ending())) (void)co_await changed_.wait();
}

port::Task<wire::Result<void>> EngineHost::start(std::string privileges, std::string user) {
    DLOG_ASSERT(!has_process() && !is_stopping_);
    const port::Gate::Hold hold = work_.enter();
    // An engine with other privileges uses other files, so earlier failures do not apply.
    if (privileges != privileges_) failures_.clear();
    privileges_ = std::move(privileges);
    first_user_ = std::move(user);
    if (const Duration pause = pause_before_start(); pause > Duration{}) {
        co_return std::unexpected(
            unavailable("the SQL engine keeps failing to start",
                        "The next attempt is in " + std::to_string(pause.ms() / 1000 + 1) + " s.",
                        "See the node's log for the cause."));
    }
    is_changing_ = true;
    is_ready_ = false;
    auto started = settings_.runner.start(privileges_, share());
    wire::Result<void> result;
    if (started) {
        co_await open_lanes(*std::move(started));
    } else {
        first().ports.log.error("the SQL engine cannot start", {{"reason", started.error()}});
        result = std::unexpected(
            unavailable("the SQL engine cannot start", started.error(),
                        "Put dlog-engine and libduckdb.so in the same directory as dlog. "
                        "In a source tree, ./run builds them."));
    }
    is_changing_ = false;
    changed_.notify_all();
    // The process may already have exited.
    if (ended_ > 0) co_await reap();
    co_return result;
}

EngineShare EngineHost::share() const {
    if (tenant().empty())
        return {.sharer_count =
                    std::min(count_sets_of_privileges(first()), settings_.runner.engines_max)};
    const auto limit = [this](std::string_view name) {
        return metadata::tenant_limit(first().view->state(), tenant(), name);
    };
    return {.memory_bytes = limit("sql.memory.bytes"),
            .spill_bytes = limit("sql.spill.bytes"),
            .columns_bytes = limit("disk.bytes"),
            .cpu_percent = limit("sql.cpu.percent")};
}

Duration EngineHost::idle_max() const {
    return Duration{settings_.runner.idle_max.ns / (tenant().empty() ? 1 : 10)};
}

port::Task<void> EngineHost::open_lanes(port::StartedProcess started) {
    const std::size_t core_count = settings_.cores.size();
    DLOG_ASSERT(started.streams.size() == kStreamsOfCore * core_count, started.streams.size());
    process_.set(std::move(started.process));
    started.lenders.resize(core_count);
    opened_ = 0;
    ended_ = 0;
    for (std::size_t i = 0; i < core_count; ++i) {
        LaneParts parts{.sessions = std::move(started.streams[kStreamsOfCore * i]),
                        .questions = std::move(started.streams[kStreamsOfCore * i + 1]),
                        .lender = std::move(started.lenders[i]),
                        .memory = started.memory,
                        .notes = started.notes};
        first().ports.spawn.spawn(run_lane(this, settings_.cores[i], std::move(parts)));
    }
    while (opened_ < core_count) (void)co_await changed_.wait();
    used_at_ = first().ports.clock.now();
    if (!idle_watch_.is_armed()) idle_watch_.fired();
}

Duration EngineHost::pause_before_start() {
    const Instant now = first().ports.clock.now();
    std::erase_if(failures_, [now](Instant time) { return now - time > kFailureMemory; });
    if (failures_.size() < kFailuresMax) return {};
    const Duration pause = kCrashRetry.pause(static_cast<int>(failures_.size() - kFailuresMax));
    return std::max(failures_.back() + pause - now, Duration{});
}

port::Task<void> EngineHost::run_lane(EngineHost* self, node::Core* core, LaneParts parts) {
    const port::Gate::Hold hold = self->work_.enter();
    node::Core& first = self->first();
    if (core != &first) {
        parts.sessions->leave();
        parts.questions->leave();
        co_await port::hop(first.ports.spawn, core->id());
        // A stopping core closes the streams, which makes the engine exit.
        if (!core->ports.net.adopt(*parts.sessions)) parts.sessions->close();
        if (!core->ports.net.adopt(*parts.questions)) parts.questions->close();
    }
    LanePtr lane =
        std::make_shared<EngineLane>(*core, std::move(parts), self->home_, self->privileges_);
    self->lanes_[core->id().value] = lane;
    co_await port::hop(core->ports.spawn, first.id());
    ++self->opened_;
    self->changed_.notify_all();
    co_await port::hop(first.ports.spawn, core->id());
    co_await lane->run();
    self->lanes_[core->id().value] = nullptr;
    if (core == &first) self->settings_.ended_counts.add_ended(lane->column_usage());
    co_await port::hop(core->ports.spawn, first.id());
    ++self->ended_;
    self->changed_.notify_all();
    co_await self->reap();
    co_await port::hop(first.ports.spawn, core->id());
    co_await lane->finish();
    lane.reset();
    co_await port::hop(core->ports.spawn, first.id());
}

port::Task<void> EngineHost::reap() {
    if (is_changing_ || !process_.is_there()) co_return;
    is_changing_ = true;
    // The process is unusable once any of its streams is lost.
    process_.kill({});
    co_await end_process({});
    is_changing_ = false;
    changed_.notify_all();
}

port::Task<void> EngineHost::end_process(Duration patience) {
    const std::string how = co_await process_.ended(patience);
    while (ended_ < settings_.cores.size()) (void)co_await changed_.wait();
    const std::string reason = process_.reset();
    if (is_stopping_) co_return;
    const std::string_view privileges = shown_privileges(privileges_);
    const bool is_lost = patience == Duration{};
    if (is_lost && !is_ready_) failures_.push_back(first().ports.clock.now());
    if (privileges_ == columnar::kBuilderName) {
        if (is_lost) {
            first().ports.log.warn(
                "the process that builds column files exited: the next job restarts it",
                {{"reason", reason}, {"end", how}});
        }
    } else if (is_lost) {
        ++loss_count_;
        first().ports.log.warn(
            "the SQL engine exited and its sessions were lost: the next session restarts it",
            {{"rights", privileges},
             {"reason", reason.empty() ? "not terminated by the node" : reason},
             {"end", how}});
    } else {
        first().ports.log.info("stopped the idle SQL engine", {{"rights", privileges}});
    }
    co_await first().ports.spawn.offload([this] { settings_.runner.clean_up(privileges_); });
    settings_.on_end();
}

void EngineHost::IdleWatch::fired() {
    if (host_.is_stopping_ || !host_.process_.is_there()) return;
    const port::Ports& ports = host_.first().ports;
    ports.clock.arm(*this, ports.clock.now() + Duration{host_.idle_max().ns / kIdleChecks});
    ports.spawn.spawn(watch(&host_));
}

port::Task<void> EngineHost::watch(EngineHost* self) {
    if (self->is_standing_ && self->privileges_.empty()) co_return;
    (void)co_await self->end_if_idle(self->idle_max());
}

port::Task<bool> EngineHost::end_if_idle(Duration idle_min) {
    const port::Gate::Hold hold = work_.enter();
    while (is_changing_) (void)co_await changed_.wait();
    if (!process_.is_there()) co_return true;
    // New sessions wait until this check has decided whether to stop the process.
    is_changing_ = true;
    bool is_used = false;
    for (node::Core* const core : settings_.cores) {
        co_await port::hop(first().ports.spawn, core->id());
        EngineLane* const lane = lanes_[core->id().value].get();
        const std::optional<Instant> idle_since = lane == nullptr ? Instant{} : lane->idle_since();
        is_used = is_used || !idle_since;
        if (lane != nullptr) lane->set_paused(true);
        // Otherwise, one set of privileges too many would restart engines between any two
        // statements.
        if (lane != nullptr && lane->session_count() > 0) idle_min = std::max(idle_min, seconds(2));
        co_await port::hop(core->ports.spawn, first().id());
        used_at_ = std::max(used_at_, idle_since.value_or(used_at_));
    }
    const Instant now = first().ports.clock.now();
    if (is_used) used_at_ = now;
    // Clamp to zero, because the clocks of two cores differ slightly.
    bool is_to_end = !is_used && std::max(now - used_at_, Duration{}) >= idle_min;
    for (node::Core* const core : settings_.cores) {
        if (!is_to_end) break;
        co_await port::hop(first().ports.spawn, core->id());
        if (const LanePtr lane = lanes_[core->id().value])
            is_to_end = co_await lane->suspend_sessions();
        co_await port::hop(core->ports.spawn, first().id());
    }
    for (node::Core* const core : settings_.cores) {
        co_await port::hop(first().ports.spawn, core->id());
        // Closing can run the lane to its end, so keep it alive.
        if (const LanePtr lane = lanes_[core->id().value]) {
            is_to_end ? lane->close() : lane->set_paused(false);
        }
        co_await port::hop(core->ports.spawn, first().id());
    }
    if (is_to_end) co_await end_process(kShutdownTimeout);
    is_changing_ = false;
    changed_.notify_all();
    if (ended_ > 0) co_await reap();
    co_return !process_.is_there();
}

void EngineHost::interrupt() {
    is_stopping_ = true;
    process_.kill({});
    changed_.notify_all();
}

port::Task<void> EngineHost::stop() {
    interrupt();
    while (work_.held() > 0) co_await work_.left().wait();
    if (idle_watch_.is_armed()) first().ports.clock.disarm(idle_watch_);
}

}  // namespace dlog::supervisor
