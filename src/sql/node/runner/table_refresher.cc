#include "runner/table_refresher.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

namespace dlog::runner {

TableRounds::Clock::time_point TableRounds::fold(contract::Log& log, Clock::time_point now,
                                                 const std::atomic<bool>& is_unwanted) {
    std::map<std::string, Turn> turns;
    Clock::time_point next = now + kPauseMax;
    for (const contract::TopicPtr& topic : engine_.open_tables()) {
        const auto known = turns_.find(topic->id);
        Turn turn = known == turns_.end() ? Turn{.due = now} : known->second;
        if (turn.due <= now && !is_unwanted) {
            const contract::Result<bool> has_grown = engine_.refresh_table(log, topic, is_unwanted);
            turn.pause = std::min(2 * turn.pause, has_grown ? kPauseMax : kFailedPauseMax);
            if (has_grown.value_or(false)) turn.pause = kPauseMin;
            turn.due = now + turn.pause;
        }
        next = std::min(next, turn.due);
        turns.emplace(topic->id, turn);
    }
    turns_ = std::move(turns);
    // Tables that are due at about the same time are refreshed together.
    return std::max(next, now + kPauseMin);
}

TableRefresher::TableRefresher(contract::Engine& engine, FindLog find_log, Report report)
    : engine_(engine),
      find_log_(std::move(find_log)),
      report_(std::move(report)),
      thread_([this] { work(); }) {}

TableRefresher::~TableRefresher() {
    {
        const std::lock_guard lock(mutex_);
        is_stopping_ = true;
    }
    stopped_.notify_all();
    thread_.join();
}

void TableRefresher::work() {
    ::pthread_setname_np(::pthread_self(), "dlog-keeper");
    TableRounds rounds(engine_);
    contract::TableMemory reported;
    for (;;) {
        const auto next = rounds.fold(find_log_(core_), TableRounds::Clock::now(), is_stopping_);
        const contract::TableMemory memory = engine_.table_memory();
        if (std::exchange(reported, memory) != memory) report_(memory);
        std::unique_lock lock(mutex_);
        if (stopped_.wait_until(lock, next, [this] { return is_stopping_.load(); })) return;
    }
}

}  // namespace dlog::runner
