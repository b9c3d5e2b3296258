#include "transfer/stored/background.h"

#include <array>

namespace dlog::transfer::stored {

namespace {

/// The maximum number of concurrent tasks. Each holds two blocks of a few MiB.
constexpr std::size_t kLanes = 6;

struct Queue {
    NumberedWork work;
    std::size_t count = 0;
    std::size_t next = 0;
    Result<void> outcome = {};
};

port::Task<Result<void>> run_lane(Queue* queue) {
    while (queue->outcome && queue->next < queue->count) {
        auto done = co_await queue->work(queue->next++);
        if (queue->outcome) queue->outcome = std::move(done);
    }
    co_return {};
}

}  // namespace

port::Task<Result<void>> run_each(port::Spawn& spawn, std::size_t count, NumberedWork work) {
    Queue queue{.work = std::move(work), .count = count};
    std::array<Background, kLanes> lanes;
    for (Background& lane : lanes) lane.start(spawn, run_lane(&queue));
    for (Background& lane : lanes) static_cast<void>(co_await lane.join());
    co_return queue.outcome;
}

}  // namespace dlog::transfer::stored
