#include "sql/keeper_calls.h"

#include <string>
#include <utility>
#include <variant>

#include "channel/log_messages.h"
#include "sql/engine_lane.h"

namespace dlog::sql {

namespace {

template <class... Allowed>
bool is_one_of(const channel::ToNode& message) {
    return (std::holds_alternative<Allowed>(message) || ...);
}

}  // namespace

void KeeperCalls::offer(const Rights& rights) {
    if (lane_.has_ended()) return;
    node::Core& core = lane_.core();
    if (calls_ && Rights(core, calls_->rights().caller()).includes(calls_->rights())) return;
    close();
    calls_ =
        std::make_unique<LogCalls>(core, lane_.access(), rights, lane_.names(), lane_.questions(),
                                   lane_.records(), channel::kKeeperSession);
    calls_->on_ranges([this](const std::string& topic) { lane_.show_range(topic); });
}

bool KeeperCalls::ask(FromEngine question) {
    using namespace channel;  // NOLINT(google-build-using-namespace): a list of its messages
    if (!is_one_of<ListTopics, FindTopic, FindRanges, FindOffsets, CheckMark, ReadOn, EndRead,
                   FindCopy, ReadCopy, EndCopy>(question.message))
        return false;
    if (calls_) return calls_->ask(std::move(question));
    if (question.address.call != 0) {
        const engine::Error error{.sqlstate = "57P03", .message = "no session has begun here"};
        (void)lane_.questions().send(question.address, to_message(error));
    }
    return true;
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

}  // namespace dlog::sql
