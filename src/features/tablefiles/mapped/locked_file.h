/// Write access to a table file, for the process that keeps it up to date: locking, publishing and
/// appending.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "files/open_file.h"
#include "tablefiles/mapped/error.h"
#include "tablefiles/mapped/mapped_table.h"
#include "tablefiles/tablefile/tail.h"
#include "tablefiles/tablefile/writer.h"

namespace dlog::mapped {

/// Locks and returns the file `PATH.lock`, or nothing if another refresher holds it. Only the lock
/// holder may call the functions below.
[[nodiscard]] Result<std::optional<files::OpenFile>> try_lock(const std::string& path);

/// Writes a new file at `path`, and switches the readers of the old file to it. On failure the old
/// file stays.
[[nodiscard]] Result<void> publish(const std::string& path, const tablefile::TableWriter& writer);

class LockedFile {
  public:
    /// `file` must be open for writing, and its tail (the rows appended since it was built) must
    /// not be foreign as defined by `tablefile::Owner`.
    [[nodiscard]] static Result<LockedFile> take(std::unique_ptr<MappedFile> file);

    [[nodiscard]] MappedFile& file() { return *file_; }
    [[nodiscard]] tablefile::TailWriter& tail() { return tail_; }
    /// Appends a row to the file's tail, and returns false if the tail is full. A row is dropped if
    /// one from another partition supersedes it.
    [[nodiscard]] Result<bool> append(const tablefile::Row& row);
    /// Returns false if the file was removed or renamed. It is then marked as replaced, so that its
    /// readers reopen the path.
    [[nodiscard]] bool check_name();

  private:
    LockedFile(std::unique_ptr<MappedFile> file, const tablefile::TailWriter& tail,
               std::uint64_t allocated)
        : file_(std::move(file)), tail_(tail), allocated_(allocated) {}

    std::unique_ptr<MappedFile> file_;
    tablefile::TailWriter tail_;
    std::uint64_t allocated_;
};

}  // namespace dlog::mapped
