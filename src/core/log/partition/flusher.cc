#include "partition/flusher.h"

#include <memory>
#include <utility>

#include "base/assert.h"
#include "port/spawn.h"

namespace dlog::partition {

port::Task<port::DiskResult<void>> Flusher::sync(std::vector<port::FilePtr> files,
                                                 std::vector<std::string> directories) {
    if (gathering_ == nullptr) gathering_ = std::make_shared<Round>();
    const RoundPtr round = gathering_;
    const std::size_t number = round->parts.size();
    round->parts.push_back({std::move(files), std::move(directories), {}});
    ++requests_;
    if (!is_running_) {
        is_running_ = true;
        ports_.spawn.spawn(run(*this));
    }
    while (!round->is_done) co_await round->done.wait();
    co_return round->parts[number].result;
}

port::Task<void> Flusher::run(Flusher& self) {
    // Yield, so that other ready coroutines on this core can add their files to the first sync.
    co_await port::yield(self.ports_.spawn);
    while (self.gathering_ != nullptr) {
        const RoundPtr round = std::exchange(self.gathering_, nullptr);
        DLOG_ASSERT(!round->is_done);
        co_await self.fulfil(round);
        round->is_done = true;
        round->done.notify_all();
    }
    self.is_running_ = false;
}

port::Task<void> Flusher::fulfil(RoundPtr round) {
    std::vector<port::FilePtr> files;
    std::vector<std::string> directories;
    for (const SyncPart& part : round->parts) {
        files.insert(files.end(), part.files.begin(), part.files.end());
        directories.insert(directories.end(), part.directories.begin(), part.directories.end());
    }
    ++syncs_;
    const auto synced = co_await ports_.disk.sync(std::move(files), std::move(directories));
    for (SyncPart& part : round->parts) {
        if (synced || round->parts.size() == 1) {
            part.result = synced;
            continue;
        }
        // After a failed group sync, retry each request separately, so that only the affected
        // caller fails. That caller drops records, under write.caching even acknowledged ones.
        ++syncs_;
        part.result = co_await ports_.disk.sync(std::move(part.files), std::move(part.directories));
    }
}

}  // namespace dlog::partition
