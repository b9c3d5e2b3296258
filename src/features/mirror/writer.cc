#include "mirror/writer.h"

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "port/spawn.h"

namespace dlog::mirror {

namespace {

constexpr std::size_t kAppendRequestBytes = 8 << 20;

}  // namespace

port::Task<Result<client::CopyRange>> Writer::append(Place place, client::CopyAppend append) {
    DLOG_CO_TRY_ASSIGN(const NodeId leader, co_await leaders_.find(&place));
    const auto write = std::make_shared<Write>();
    write->append = std::move(append);
    write->append.topic = std::move(place.topic);
    write->append.partition = place.partition;
    Line& line = lines_[leader];
    line.queue.push_back(write);
    if (!std::exchange(line.is_served, true)) {
        cluster_.ports().spawn.spawn(serve(gate_.enter(), &line));
    }
    co_return co_await write->range.get();
}

port::Task<void> Writer::close() {
    while (gate_.held() > 0) co_await gate_.left().wait();
}

port::Task<void> Writer::serve([[maybe_unused]] port::Gate::Hold hold, Line* line) {
    while (!line->queue.empty()) {
        // Yield, so that the other partitions of the same fetch can queue their appends in this
        // event loop iteration.
        co_await port::yield(cluster_.ports().spawn);
        std::vector<std::shared_ptr<Write>> writes;
        std::vector<client::CopyAppend> appends;
        std::set<std::pair<std::string, std::int32_t>> named;
        for (std::size_t size_bytes = 0; !line->queue.empty(); line->queue.pop_front()) {
            client::CopyAppend& append = line->queue.front()->append;
            size_bytes += append.batches.size();
            if (size_bytes > kAppendRequestBytes && !writes.empty()) break;
            if (!named.emplace(append.topic, append.partition).second) break;
            appends.push_back(std::move(append));
            writes.push_back(line->queue.front());
        }
        auto ranges =
            co_await client::try_copies(cluster_, std::move(appends), cluster_.default_deadline());
        DLOG_ASSERT(ranges.size() == writes.size(), ranges.size(), writes.size());
        for (std::size_t i = 0; i < writes.size(); ++i) writes[i]->range.keep(std::move(ranges[i]));
    }
    line->is_served = false;
}

}  // namespace dlog::mirror
