#include "supervisor/requests/maintenance_calls.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "base/sqlstate.h"
#include "base/system_topics.h"
#include "supervisor/engine_lane.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"
#include "supervisor/shared_services.h"
#include "wire/ipc/log_messages.h"

namespace dlog::supervisor {

namespace {

template <class... Allowed>
bool is_one_of(const ipc::ToNode& message) {
    return (std::holds_alternative<Allowed>(message) || ...);
}

}  // namespace

void MaintenanceCalls::offer(const Privileges& privileges) {
    if (lane_.has_ended() || (calls_ && calls_->privileges().is_current(lane_.core()))) return;
    if (calls_ &&
        Privileges(lane_.core(), calls_->privileges().caller()).includes(calls_->privileges()))
        return;
    read_as(privileges);
}

void MaintenanceCalls::read_as(const Privileges& privileges) {
    node::Core& core = lane_.core();
    close();
    last_lost_cursor_ = last_cursor_;
    calls_ = std::make_unique<LogCalls>(
        core, lane_.access(), privileges, lane_.services().committer(core.id()),
        LogCalls::Session{lane_.questions(), lane_.records(), ipc::kMaintenanceSession});
    calls_->on_ranges([this](const std::string& topic, std::int32_t partition) {
        lane_.show_range(topic, partition);
    });
}

bool MaintenanceCalls::ask(FromEngine question) {
    using namespace ipc;  // NOLINT(google-build-using-namespace): a list of its messages
    if (!is_one_of<ListTopics, FindTopic, FindRanges, FindOffsets, CheckMark, ReadNext, EndRead,
                   FindCopy, ReadCopy, EndCopy, FindSchemas>(question.message))
        return false;
    const bool is_owner = calls_ && calls_->privileges().caller().is_owner;
    if ((lane_.is_standing() || lane_.is_builder()) && !is_owner && !lane_.has_ended()) {
        read_as(Privileges(lane_.core(), {.is_owner = true}));
    }
    const std::optional<contract::Error> rejection = rejection_of(question.message);
    if (!rejection) return calls_->ask(std::move(question));
    if (question.address.call != 0) {
        (void)lane_.questions().send(question.address, to_message(*rejection));
    }
    return true;
}

std::optional<contract::Error> MaintenanceCalls::rejection_of(const ipc::ToNode& message) {
    if (!calls_)
        return contract::Error{.sqlstate = sqlstate::kCannotConnectNow,
                               .message = "no session has started on this core"};
    const auto* const read = std::get_if<ipc::ReadNext>(&message);
    if (read == nullptr) return std::nullopt;
    // On a node without ACLs, the owner shares its engine with users who may not read the audit
    // log. A read goes by id, whatever name the engine has sent.
    const std::string topic =
        present_name(lane_.core(), read->topic, read->topic_id).value_or(read->topic);
    if (is_for_super_users(topic)) return not_allowed("read", topic);
    last_cursor_ = std::max(last_cursor_, read->cursor);
    if (read->cursor > last_lost_cursor_) return std::nullopt;
    // Reject the read, because reopening a cursor of the previous user would restart it and return
    // duplicate records.
    return contract::Error{.sqlstate = sqlstate::kAdminShutdown,
                           .message = "the cursor's user has been replaced"};
}

void MaintenanceCalls::close() {
    if (calls_) lane_.core().ports.spawn.spawn(finish(std::move(calls_), lane_.enter()));
}

port::Task<void> MaintenanceCalls::finish(std::unique_ptr<LogCalls> calls,
                                          port::Gate::Hold /*on the lane*/) {
    calls->end();
    co_await calls->close();
    // Destroy `calls` now, because the lane may be destroyed once the hold is released.
    calls.reset();
}

}  // namespace dlog::supervisor
