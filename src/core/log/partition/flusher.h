/// Group commit for one core: sync requests that arrive during a sync are batched into the next
/// one.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "port/disk.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::partition {

/// Owned by one core. Under load, a thousand partitions need only a few Disk::sync calls, because
/// all requests that arrive while the device is busy share the next call.
class Flusher {
  public:
    explicit Flusher(const port::Ports& ports) : ports_(ports) {}
    Flusher(const Flusher&) = delete;
    Flusher& operator=(const Flusher&) = delete;

    /// Returns when `files` and the entries of `directories` are durable. An error concerns only
    /// these, never the files of another caller in the same batch.
    [[nodiscard]] port::Task<port::DiskResult<void>> sync(std::vector<port::FilePtr> files,
                                                          std::vector<std::string> directories);

    [[nodiscard]] std::uint64_t syncs() const { return syncs_; }
    [[nodiscard]] std::uint64_t requests() const { return requests_; }

  private:
    /// One caller's part of a sync.
    struct SyncPart {
        std::vector<port::FilePtr> files;
        std::vector<std::string> directories;
        port::DiskResult<void> result;
    };
    /// A call of Disk::sync and the callers that wait for it.
    struct Round {
        std::vector<SyncPart> parts;
        port::Notifier done;
        bool is_done = false;
    };
    using RoundPtr = std::shared_ptr<Round>;

    static port::Task<void> run(Flusher& self);
    [[nodiscard]] port::Task<void> fulfil(RoundPtr round);

    const port::Ports& ports_;
    RoundPtr gathering_;
    bool is_running_ = false;
    std::uint64_t syncs_ = 0;
    std::uint64_t requests_ = 0;
};

}  // namespace dlog::partition
