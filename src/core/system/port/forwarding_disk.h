/// The base of a Disk that changes only some operations of another.
#pragma once

#include <utility>

#include "port/disk.h"

namespace dlog::port {

class ForwardingDisk : public Disk {
  public:
    explicit ForwardingDisk(Disk& inner) : inner_(inner) {}

    Task<DiskResult<FilePtr>> open(std::string path, OpenMode mode) override {
        return inner_.open(std::move(path), mode);
    }
    Task<DiskResult<std::size_t>> read(FilePtr file, std::uint64_t position,
                                       MutableBytes into) override {
        return inner_.read(std::move(file), position, into);
    }
    Task<DiskResult<void>> sync(std::vector<FilePtr> files,
                                std::vector<std::string> directories) override {
        return inner_.sync(std::move(files), std::move(directories));
    }
    Task<DiskResult<void>> truncate(FilePtr file, std::uint64_t size) override {
        return inner_.truncate(std::move(file), size);
    }
    Task<DiskResult<FileInfo>> stat(FilePtr file) override { return inner_.stat(std::move(file)); }
    Task<DiskResult<FileInfo>> stat_path(std::string path) override {
        return inner_.stat_path(std::move(path));
    }
    Task<DiskResult<void>> remove(std::string path) override {
        return inner_.remove(std::move(path));
    }
    Task<DiskResult<void>> remove_all(std::string path) override {
        return inner_.remove_all(std::move(path));
    }
    Task<DiskResult<void>> rename(std::string from, std::string to) override {
        return inner_.rename(std::move(from), std::move(to));
    }
    Task<DiskResult<void>> make_directories(std::string path) override {
        return inner_.make_directories(std::move(path));
    }
    Task<DiskResult<std::vector<std::string>>> list(std::string path) override {
        return inner_.list(std::move(path));
    }
    Task<DiskResult<SpaceInfo>> space(std::string path) override {
        return inner_.space(std::move(path));
    }
    Task<DiskResult<FilePtr>> lock(std::string path) override {
        return inner_.lock(std::move(path));
    }

  protected:
    [[nodiscard]] Disk& inner() const { return inner_; }

  private:
    Disk& inner_;
};

}  // namespace dlog::port
