#include "supervisor/engine_lane.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "access/tenant.h"
#include "base/log.h"
#include "base/sqlstate.h"
#include "node/cross_core.h"
#include "node/value_keys.h"
#include "port/clock.h"
#include "supervisor/column_counts.h"
#include "supervisor/engine_session.h"
#include "supervisor/erasure_restart.h"
#include "supervisor/errors.h"
#include "supervisor/privileges.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/revocations.h"
#include "supervisor/shared_services.h"
#include "wire/ipc/log_messages.h"
#include "wire/ipc/shm/layout.h"

namespace dlog::supervisor {

namespace {

/// The engine normally responds to a copy request within a fraction of a second.
constexpr Duration kCopyAnswerMax = seconds(10);
/// How often to check whether encrypted values that the engine has read were erased.
constexpr Duration kSecretInterval = milliseconds(500);
/// An engine hangs if it sends nothing and uses less than `kHangCpuMax` in this many intervals.
/// Its timers need less, and even on a busy machine a process with work gets more.
constexpr int kHangChecks = 6;
constexpr Duration kHangInterval = milliseconds(500);
constexpr Duration kHangCpuMax = milliseconds(10);
/// The memory limit for in-flight requests and unread responses. One scan uses 2 MiB.
constexpr std::size_t kQuestionBytesMax = std::size_t{512} << 20;

}  // namespace

EngineLane::EngineLane(node::Core& core, LaneParts parts, const EngineHome& home,
                       std::string privileges)
    : core_(core),
      home_(home),
      link_(core.ports.spawn, std::move(parts.sessions)),
      questions_(core.ports.spawn, std::move(parts.questions)),
      memory_(std::move(parts.memory)),
      notes_(std::move(parts.notes)),
      records_(shm::slots_in(memory_->bytes(), core.id().value)),
      page_(core, shm::page_in(memory_->bytes(), core.id().value), home.services.observed(),
            access::tenant_of(privileges)),
      loans_(std::move(parts.lender), shm::notes_in(notes_->bytes(), core.id().value)),
      privileges_(std::move(privileges)),
      used_at_(core.ports.clock.now()) {}

port::Task<void> EngineLane::run_questions(EngineLane* self) {
    const port::Gate::Hold hold = self->work_.enter();
    const bool is_honest = co_await self->questions_.run(
        [self](FromEngine frame) { return self->receive_question(std::move(frame)); },
        kQuestionBytesMax);
    if (!is_honest) self->kill("it sent an invalid request");
    self->link_.close();
}

port::Task<void> EngineLane::run() {
    core_.ports.spawn.spawn(run_questions(this));
    const bool is_honest =
        co_await link_.run([this](FromEngine frame) { return receive(std::move(frame)); });
    if (!is_honest) kill("it sent an invalid message");
    questions_.close();
    keeper_.close();
    if (secret_watch_.is_armed()) core_.ports.clock.disarm(secret_watch_);
    if (hang_watch_.is_armed()) core_.ports.clock.disarm(hang_watch_);
    // Iterate over a copy, because a notified session may end and remove itself.
    const auto sessions = sessions_;
    for (const auto& [number, session] : sessions) session->lose_engine();
    changed_.notify_all();
}

port::Task<void> EngineLane::finish() {
    while (work_.held() > 0) co_await work_.left().wait();
}

wire::Error EngineLane::end_error() const {
    if (is_stopping()) {
        return {.sqlstate = sqlstate::kAdminShutdown,
                .message = "terminating connection due to administrator command"};
    }
    const std::string reason = home_.process.reason();
    if (reason.empty() && !home_.is_ready) {
        return {.sqlstate = sqlstate::kCannotConnectNow,
                .message = "the SQL engine exited during startup",
                .hint = "See the node's log for the cause."};
    }
    return {.sqlstate = sqlstate::kCrashShutdown,
            .message = "the SQL engine exited, terminating all its sessions",
            .detail = reason.empty() ? "It ran out of memory, crashed or was killed."
                                     : "The node terminated it: " + reason + ".",
            .hint = "Reconnect and retry any uncommitted work."};
}

bool EngineLane::receive_start(const ipc::Started& started) {
    if (home_.is_ready.exchange(true)) return false;
    const std::string_view privileges = shown_privileges(privileges_);
    if (is_builder()) {
        core_.ports.log.info("the column builder has started");
    } else if (started.has_landlock) {
        core_.ports.log.info("the SQL engine has started",
                             {{"user", home_.first_user},
                              {"rights", privileges},
                              {"sandbox", "seccomp, Landlock, RLIMIT_DATA"}});
    } else {
        core_.ports.log.warn(
            "the SQL engine has started on a kernel without Landlock, so it cannot open files: "
            "tables and large statements must fit in memory",
            {{"user", home_.first_user},
             {"rights", privileges},
             {"sandbox", "seccomp, RLIMIT_DATA"}});
    }
    return true;
}

bool EngineLane::receive(FromEngine frame) {
    const std::int64_t number = frame.address.session;
    if (const auto* const started = std::get_if<ipc::Started>(&frame.message)) {
        return number == 0 && receive_start(*started);
    }
    if (const auto* const usage = std::get_if<ipc::TableUsage>(&frame.message)) {
        table_usage_ = *usage;
        return number == 0 && usage->index_bytes >= 0 && usage->tail_bytes >= 0;
    }
    if (const auto* const usage = std::get_if<ipc::ColumnUsage>(&frame.message)) {
        if (number != 0 || !is_possible(*usage)) return false;
        column_usage_ = *usage;
        return true;
    }
    if (number <= 0 || number > last_number_) return false;
    hang_watch_.heard();
    if (std::holds_alternative<ipc::Copies>(frame.message) ||
        std::holds_alternative<ipc::ActivityList>(frame.message)) {
        const auto asked = calls_.find(number);
        if (asked == calls_.end()) return true;
        asked->second = std::move(frame);
        changed_.notify_all();
        return true;
    }
    const auto found = sessions_.find(number);
    if (found == sessions_.end()) return true;  // The session has just ended.
    const std::shared_ptr<EngineSession> session = found->second;
    return session->receive(std::move(frame));
}

bool EngineLane::receive_question(FromEngine frame) {
    const std::int64_t number = frame.address.session;
    const bool is_keeper = number == ipc::kMaintenanceSession;
    if (!is_keeper && (number <= 0 || number > last_number_)) return false;
    if (const auto* const free = std::get_if<ipc::FreeSlot>(&frame.message)) {
        return records_.give_back(free->slot);
    }
    if (const auto* const read = std::get_if<ipc::ReadNext>(&frame.message)) {
        // A read goes by id, whatever name the engine has sent.
        note_secret(present_name(core_, read->topic, read->topic_id).value_or(read->topic));
    }
    if (is_keeper) return keeper_.ask(std::move(frame));
    hang_watch_.heard();
    if (const auto found = sessions_.find(number); found != sessions_.end()) {
        const std::shared_ptr<EngineSession> session = found->second;
        return session->ask(std::move(frame));
    }
    // The session has just ended. Reply with an error so that no engine thread waits forever.
    if (frame.address.call != 0) {
        (void)questions_.send(frame.address, ipc::to_message(session_ended()));
    }
    return true;
}

void EngineLane::note_secret(const std::string& topic) {
    const node::TopicView* const known =
        core_.view == nullptr ? nullptr : core_.view->find(std::string_view(topic));
    if (known == nullptr || !known->config.encrypts_values) return;
    const TopicId id = known->topic->id;
    secrets_.try_emplace(id, core_.part<node::ValueKeys>().erasure_count(id));
    if (!secret_watch_.is_armed()) secret_watch_.fired();
}

void EngineLane::SecretWatch::fired() {
    const auto& keyrings = lane_.core_.part<node::ValueKeys>();
    for (const auto& [topic, count] : lane_.secrets_) {
        if (keyrings.erasure_count(topic) == count) continue;
        // Killing the process also discards its in-memory copies of the values.
        return lane_.kill(std::string(kErasureReason));
    }
    port::Clock& clock = lane_.core_.ports.clock;
    clock.arm(*this, clock.now() + kSecretInterval);
}

/// Background threads do not count, because they may keep running while the sessions hang.
void EngineLane::HangWatch::heard() {
    silent_checks_ = 0;
    if (is_armed() || lane_.core_.shared.cluster == nullptr || lane_.has_ended()) return;
    port::Clock& clock = lane_.core_.ports.clock;
    clock.arm(*this, clock.now() + kHangInterval);
}

void EngineLane::HangWatch::fired() {
    std::vector<std::shared_ptr<EngineSession>> holders;
    for (const auto& [number, session] : lane_.sessions_) {
        if (session->holds_locks()) holders.push_back(session);
    }
    if (holders.empty()) return;
    const Duration cpu_time = lane_.process().cpu_time();
    const bool computes = cpu_time - cpu_time_ >= kHangCpuMax;
    if (computes || silent_checks_ == 0) cpu_time_ = cpu_time;
    const bool is_held_back = lane_.process().is_paused() || lane_.process().is_background();
    silent_checks_ = computes || is_held_back ? 0 : silent_checks_ + 1;
    // An idle engine sends nothing unless it is asked.
    if (silent_checks_ == kHangChecks / 3)
        (void)lane_.link_.send({.session = lane_.next_number()}, ipc::ActivityRequest());
    const port::Ports& ports = lane_.core_.ports;
    if (silent_checks_ < kHangChecks)
        return ports.clock.arm(*this, ports.clock.now() + kHangInterval);
    ports.log.warn("the SQL engine does not respond: ending its sessions that hold locks",
                   {{"rights", shown_privileges(lane_.privileges_)}, {"sessions", holders.size()}});
    for (const auto& session : holders) session->revoke_locks();
}

void EngineLane::view_changed(Revocations& revocations) {
    page_.show_version();
    const auto sessions = sessions_;
    for (const auto& [number, session] : sessions) {
        if (auto reason = revocations.find(session->privileges(), session->info().database))
            session->end(*std::move(reason));
    }
}

std::optional<Instant> EngineLane::idle_since() {
    // The fully privileged engine has a slot of its own, so its sessions keep nobody out.
    bool is_needed = privileges_.empty() && !sessions_.empty();
    for (const auto& [number, session] : sessions_) {
        const std::optional<Instant> since = session->idle_since();
        is_needed = is_needed || !since;
        used_at_ = std::max(used_at_, since.value_or(used_at_));
    }
    return is_needed ? std::nullopt : std::optional(used_at_);
}

port::Task<bool> EngineLane::suspend_sessions() {
    constexpr Duration kSuspensionMax = milliseconds(200);
    const port::Gate::Hold hold = work_.enter();
    for (const auto sessions = sessions_; const auto& [number, session] : sessions) {
        if (const auto suspend = session->suspend; session->idle_since()) suspend();
    }
    const Instant deadline = core_.ports.clock.now() + kSuspensionMax;
    while (!sessions_.empty() && co_await changed_.wait_until(core_.ports.clock, deadline)) {
    }
    co_return sessions_.empty();
}

void EngineLane::show_range(const std::string& topic, std::int32_t partition) {
    // A wider table would displace the other entries of the page.
    constexpr std::int32_t kShownPartitionsMax = 64;
    const node::TopicView* const known = core_.view->find(std::string_view(topic));
    if (known == nullptr || (partition < 0 && known->partition_count() > kShownPartitionsMax))
        return;
    const std::int32_t count = std::min<std::int32_t>(known->partition_count(), INT16_MAX);
    const std::int32_t end = partition < 0 ? count : std::min(partition + 1, count);
    std::map<CoreId, std::vector<std::int16_t>> by_owner;
    for (std::int32_t i = std::max(partition, 0); i < end; ++i) {
        if (known->is_held(i)) by_owner[known->owner(i)].push_back(static_cast<std::int16_t>(i));
    }
    for (auto& [owner, partitions] : by_owner) {
        core_.ports.spawn.spawn(
            show_range_at(this, &core_.other(owner), known->topic->id, std::move(partitions)));
    }
}

port::Task<void> EngineLane::show_range_at(EngineLane* self, node::Core* owner, TopicId topic,
                                           std::vector<std::int16_t> partitions) {
    const port::Gate::Hold hold = self->work_.enter();
    co_await node::on(&self->core_, owner, [&](node::Core& there) {
        const std::shared_ptr<EngineLane>& lane = self->home_.lanes[there.id().value];
        // Check that the core is still connected to the same engine process. A newer process may
        // have different privileges.
        if (lane == nullptr || lane->memory_ != self->memory_) return;
        for (const std::int16_t partition : partitions) lane->page_.show_range(topic, partition);
    });
}

port::Task<std::optional<FromEngine>> EngineLane::ask_engine(ipc::ToEngine question, Buffer payload,
                                                             Duration patience) {
    const port::Gate::Hold hold = work_.enter();
    const std::int64_t number = next_number();
    calls_[number] = {};
    std::vector<Buffer> pieces;
    if (!payload.empty()) pieces.push_back(std::move(payload));
    (void)link_.send({.session = number}, question, std::move(pieces));
    const Instant deadline = core_.ports.clock.now() + patience;
    while (!has_ended() && !calls_.at(number) &&
           co_await changed_.wait_until(core_.ports.clock, deadline)) {
    }
    co_return std::move(calls_.extract(number).mapped());
}

port::Task<std::optional<Buffer>> EngineLane::ask_copies(Buffer question) {
    if (is_builder()) used_at_ = core_.ports.clock.now();
    auto answer = co_await ask_engine(ipc::CopiesRequest(), std::move(question), kCopyAnswerMax);
    const auto* const copies = answer ? std::get_if<ipc::Copies>(&answer->message) : nullptr;
    if (copies == nullptr || copies->is_rejected) co_return std::nullopt;
    co_return std::move(answer->payload);
}

void EngineLane::add(std::int64_t number, std::shared_ptr<EngineSession> session) {
    sessions_.emplace(number, std::move(session));
    ++home_.process.sessions;
}

void EngineLane::forget(std::int64_t number, bool counts_as_use) {
    if (sessions_.erase(number) > 0) --home_.process.sessions;
    if (counts_as_use) used_at_ = core_.ports.clock.now();
    if (sessions_.empty()) changed_.notify_all();
}

}  // namespace dlog::supervisor
