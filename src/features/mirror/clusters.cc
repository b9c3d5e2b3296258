#include "mirror/clusters.h"

#include "base/assert.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::mirror {

namespace {

port::Task<void> work([[maybe_unused]] port::Gate::Hold hold, std::vector<port::Task<void>>* tasks,
                      std::size_t* next) {
    while (*next < tasks->size()) {
        port::Task<void> task = std::move((*tasks)[(*next)++]);
        co_await std::move(task);
    }
}

port::Task<void> run_unless_failed(port::Task<Result<void>> task, Result<void>* outcome) {
    if (!*outcome) co_return;
    Result<void> done = co_await std::move(task);
    if (*outcome) *outcome = std::move(done);
}

}  // namespace

port::Task<void> run_together(port::Spawn& spawn, std::vector<port::Task<void>> tasks,
                              std::size_t at_once) {
    DLOG_ASSERT(at_once > 0);
    port::Gate workers;
    std::size_t next = 0;
    while (workers.held() < at_once && next < tasks.size()) {
        spawn.spawn(work(workers.enter(), &tasks, &next));
    }
    while (workers.held() > 0) co_await workers.left().wait();
}

port::Task<Result<void>> try_together(port::Spawn& spawn,
                                      std::vector<port::Task<Result<void>>> tasks) {
    Result<void> outcome;
    std::vector<port::Task<void>> all;
    for (auto& task : tasks) all.push_back(run_unless_failed(std::move(task), &outcome));
    co_await run_together(spawn, std::move(all), kTopicsAtOnce);
    co_return outcome;
}

}  // namespace dlog::mirror
