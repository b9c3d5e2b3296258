/// The simulated Disk: an Image with added latencies and faults. Every operation takes virtual
/// time. A write takes effect before its delay, after it, or partly in each, so that a crash can
/// interrupt it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "port/disk.h"
#include "sim/image.h"
#include "sim/loop.h"
#include "sim/options.h"

namespace dlog::sim {

/// The disk contents and fault state that a host's cores share. It survives restarts of the host.
/// Tests use the methods to inject faults and inspect files.
class HostDisk {
  public:
    HostDisk(Loop& loop, DiskOptions options)
        : options(options),
          loop(loop),
          image(options.capacity_bytes),
          random(loop.random().fork()) {}

    DiskOptions options;
    Loop& loop;
    Image image;
    Random random;
    Instant stalled_until{0};
    Instant segments_stalled_until{0};  // for writes to log segments only
    std::uint64_t life = 1;
    std::uint64_t syncs = 0;         // the number of successful syncs
    std::uint64_t failed_syncs = 0;  // since the last boot
    bool is_traced = false;          // print operations to stderr

    /// No operation completes before `until`.
    void stall(Instant until) { stalled_until = until; }
    void set_capacity(std::uint64_t bytes) { image.set_capacity_bytes(bytes); }
    /// Flips a bit of a stored file. Returns false if the byte does not exist.
    bool flip_bit(std::string_view path, std::uint64_t position, unsigned bit);
    /// Makes the page at `position` unreadable. Returns false if the byte does not exist.
    bool corrupt_page(std::string_view path, std::uint64_t position);
    /// Returns the file's visible contents, which are empty if it does not exist.
    [[nodiscard]] std::vector<std::uint8_t> contents(std::string_view path) const;
    void lose_power();
    void forget_handles();
    /// Replaces the disk with an empty one. The host must be down.
    void replace() { image = Image(image.capacity_bytes()); }
};

class SimDisk final : public port::Disk {
  public:
    SimDisk(HostDisk& host, Place& place)
        : host_(host), place_(place), random_(host.random.fork()) {}

    port::Task<port::DiskResult<port::FilePtr>> open(std::string path,
                                                     port::OpenMode mode) override;
    port::Task<port::DiskResult<std::size_t>> read(port::FilePtr file, std::uint64_t position,
                                                   MutableBytes into) override;
    port::Task<port::DiskResult<void>> write(port::FilePtr file, std::uint64_t position,
                                             std::vector<Buffer> parts) override;
    port::Task<port::DiskResult<void>> sync(std::vector<port::FilePtr> files,
                                            std::vector<std::string> directories) override;
    port::Task<port::DiskResult<void>> truncate(port::FilePtr file, std::uint64_t size) override;
    port::Task<port::DiskResult<port::FileInfo>> stat(port::FilePtr file) override;
    port::Task<port::DiskResult<port::FileInfo>> stat_path(std::string path) override;
    port::Task<port::DiskResult<void>> remove(std::string path) override;
    port::Task<port::DiskResult<void>> remove_all(std::string path) override;
    port::Task<port::DiskResult<void>> rename(std::string from, std::string to) override;
    port::Task<port::DiskResult<void>> make_directories(std::string path) override;
    port::Task<port::DiskResult<std::vector<std::string>>> list(std::string path) override;
    port::Task<port::DiskResult<port::SpaceInfo>> space(std::string path) override;
    port::Task<port::DiskResult<port::FilePtr>> lock(std::string path) override;

  private:
    /// Waits for the duration of an operation that transfers `bytes`.
    [[nodiscard]] Pause busy(const Latency& latency, std::size_t bytes = 0);
    void fold(std::string_view operation, std::string_view path, std::uint64_t number);

    HostDisk& host_;
    Place& place_;
    Random random_;
};

/// Reads a file opened on a SimDisk, without latency or faults. Returns the number of bytes read.
std::size_t read_open_file(const port::File& file, std::uint64_t position, MutableBytes into);

}  // namespace dlog::sim
