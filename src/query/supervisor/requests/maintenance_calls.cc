#include "supervisor/requests/maintenance_calls.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

#include "ipc/log_messages.h"
#include "metadata/topic_name.h"
#include "supervisor/engine_lane.h"
#include "supervisor/errors.h"

namespace dlog::supervisor {

namespace {

template <class... Allowed>
bool is_one_of(const ipc::ToNode& message) {
    return (std::holds_alternative<Allowed>(message) || ...);
}

}  // namespace

void KeeperCalls::offer(const Rights& rights) {
    if (lane_.has_ended()) return;
    if (calls_ && Rights(lane_.core(), calls_->rights().caller()).includes(calls_->rights()))
        return;
    read_as(rights);
}

void KeeperCalls::read_as(const Rights& rights) {
    node::Core& core = lane_.core();
    close();
    last_lost_cursor_ = last_cursor_;
    calls_ =
        std::make_unique<LogCalls>(core, lane_.access(), rights, lane_.names(), lane_.questions(),
                                   lane_.records(), ipc::kKeeperSession);
    calls_->on_ranges([this](const std::string& topic, std::int32_t partition) {
        lane_.show_range(topic, partition);
    });
}

bool KeeperCalls::ask(FromEngine question) {
    using namespace ipc;  // NOLINT(google-build-using-namespace): a list of its messages
    if (!is_one_of<ListTopics, FindTopic, FindRanges, FindOffsets, CheckMark, ReadOn, EndRead,
                   FindCopy, ReadCopy, EndCopy>(question.message))
        return false;
    const bool is_owner = calls_ && calls_->rights().caller().is_owner;
    if ((lane_.is_standing() || lane_.is_builder()) && !is_owner && !lane_.has_ended()) {
        read_as(Rights(lane_.core(), {.is_owner = true}));
    }
    const std::optional<contract::Error> refusal = refusal_of(question.message);
    if (!refusal) return calls_->ask(std::move(question));
    if (question.address.call != 0) {
        (void)lane_.questions().send(question.address, to_message(*refusal));
    }
    return true;
}

std::optional<contract::Error> KeeperCalls::refusal_of(const ipc::ToNode& message) {
    if (!calls_) return contract::Error{.sqlstate = "57P03", .message = "no session has begun here"};
    const auto* const read = std::get_if<ipc::ReadOn>(&message);
    if (read == nullptr) return std::nullopt;
    // On a node without rules, the owner shares its engine with users who may not read the audit.
    if (metadata::is_for_super_users(read->topic)) return not_allowed("read", read->topic);
    last_cursor_ = std::max(last_cursor_, read->cursor);
    if (read->cursor > last_lost_cursor_) return std::nullopt;
    // It would begin anew, and bring its records twice.
    return contract::Error{.sqlstate = "57P01", .message = "the cursor's user has been replaced"};
}

void KeeperCalls::close() {
    if (calls_) lane_.core().ports.spawn.spawn(finish(std::move(calls_), lane_.enter()));
}

port::Task<void> KeeperCalls::finish(std::unique_ptr<LogCalls> calls,
                                     port::Gate::Hold /*on the lane*/) {
    calls->end();
    co_await calls->close();
    // The lane may go once the hold has.
    calls.reset();
}

}  // namespace dlog::supervisor
