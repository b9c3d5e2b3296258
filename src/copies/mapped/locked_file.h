/// A table file as its keeper has it: locked, written, and appended to.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "files/open_file.h"
#include "mapped/error.h"
#include "mapped/mapped_table.h"
#include "tablefile/tail.h"
#include "tablefile/writer.h"

namespace dlog::mapped {

/// Returns the locked file `PATH.lock`, or nothing if another keeper has it. The functions below
/// are for its holder only.
[[nodiscard]] Result<std::optional<files::OpenFile>> try_lock(const std::string& path);

/// Writes a file, and moves the readers of the one that had its name over to it. If it fails, that
/// one stays.
[[nodiscard]] Result<void> publish(const std::string& path, const tablefile::TableWriter& writer);

class KeptFile {
  public:
    /// `file` was opened to be changed, and its tail is not foreign.
    [[nodiscard]] static Result<KeptFile> take(std::unique_ptr<MappedFile> file);

    [[nodiscard]] MappedFile& file() { return *file_; }
    [[nodiscard]] tablefile::TailWriter& tail() { return tail_; }
    /// Returns false if the tail is full. A row that loses against another partition's is dropped.
    [[nodiscard]] Result<bool> append(const tablefile::Row& row);
    /// Returns false if the file was removed or moved. Its readers look for the next one then.
    [[nodiscard]] bool check_name();

  private:
    KeptFile(std::unique_ptr<MappedFile> file, const tablefile::TailWriter& tail,
             std::uint64_t allocated)
        : file_(std::move(file)), tail_(tail), allocated_(allocated) {}

    std::unique_ptr<MappedFile> file_;
    tablefile::TailWriter tail_;
    std::uint64_t allocated_;
};

}  // namespace dlog::mapped
