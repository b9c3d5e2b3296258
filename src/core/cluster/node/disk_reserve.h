/// The file `reserve` in the data directory holds back disk space for the writes that a node needs
/// on a full disk: starting up and deleting topics.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "port/disk.h"
#include "port/forwarding_disk.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::node {

struct Core;

/// Shared by the cores of a node.
class Reserve {
  public:
    explicit Reserve(const std::string& data_dir);

    /// Returns true if the file may use the reserved space. Files with topic records may not.
    [[nodiscard]] bool is_for(std::string_view path) const;
    /// True while the reserved space has been released. Only files for which `is_for` is true may
    /// grow then.
    [[nodiscard]] bool is_used_up() const { return is_used_up_; }
    /// Deletes the reserve file after a write ran out of space. Returns true if space may be
    /// available now.
    [[nodiscard]] port::Task<bool> use_up(port::Ports ports);
    /// Creates the reserve file if it is missing and the disk has twice its size free.
    [[nodiscard]] port::Task<void> renew(port::Ports ports);

  private:
    const std::string dir_;
    const std::string path_;
    const std::string topics_;
    std::atomic<bool> is_used_up_ = false;
};

/// Whether appends are likely to fail for lack of space.
[[nodiscard]] port::Task<bool> looks_full(port::Disk* disk, std::string data_dir);

/// Recreates the reserve periodically until the node stops.
[[nodiscard]] port::Task<void> keep_reserve(Core* home, Reserve* reserve);

/// Wraps a core's disk so that the node's own files use the reserve when the disk is full.
class ReservedDisk final : public port::ForwardingDisk {
  public:
    template <class T>
    using Result = port::Task<port::DiskResult<T>>;

    ReservedDisk(const port::Ports& ports, Reserve& reserve)
        : ForwardingDisk(ports.disk), ports_(ports), reserve_(reserve) {}

    Result<void> write(port::FilePtr file, std::uint64_t position,
                       std::vector<Buffer> parts) override;

  private:
    Result<void> write_own(port::FilePtr file, std::uint64_t position, std::vector<Buffer> parts);
    Result<void> write_in_place(port::FilePtr file, std::uint64_t position,
                                std::vector<Buffer> parts);

    const port::Ports ports_;
    Reserve& reserve_;
};

}  // namespace dlog::node
