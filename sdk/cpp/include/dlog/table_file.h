/// A compacted topic as a memory-mapped file that all processes on a host can share. A lookup takes
/// no lock and makes no system call. See docs/guides/models/table-files.md.
///
///     auto users = dlog::TableFile::open("users.tbl");
///     if (!users) return fail(users.error().text.c_str());
///     auto user = users->get("42");
///     if (user && *user) print(**user);
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
struct TableFileCore;
}

/// How up to date a table file is with its topic.
struct TableProgress {
    /// The file has every record committed before this time, by the local clock. Records that
    /// follow an open transaction are delayed, and this time does not reflect that.
    TimePoint as_of;
    /// For each partition, the next offset to apply to the file.
    std::vector<std::int64_t> offsets;
    /// The file's lag in offsets, as of the last response from the broker.
    std::int64_t lag = 0;
};

/// A read handle to a table file. Not thread-safe: open one per thread, and they share the mapped
/// memory. Calls fail with kCorrupt if they detect corruption, and never return corrupt data.
class TableFile {
  public:
    /// Opens a file created by `dlog table build` or `Table::map`. It needs no client, and sees the
    /// changes that another process writes. Fails with kBadRequest if the file cannot be opened.
    [[nodiscard]] static Result<TableFile> open(std::string_view path);
    TableFile(TableFile&& other) noexcept;
    TableFile& operator=(TableFile&& other) noexcept;
    ~TableFile();

    /// Returns the key's value as it was written, or nullopt if the key does not exist. The view is
    /// valid until the next call.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);

    /// Reads the file's progress without contacting a broker.
    [[nodiscard]] Result<TableProgress> progress();
    /// Blocks until the file has every record committed before the call, which normally takes up to
    /// a second. Fails with kTimedOut, or with the error that stops this handle from refreshing.
    [[nodiscard]] Result<void> wait_until_current(TimeSpan timeout);

  private:
    friend class Table;
    explicit TableFile(std::unique_ptr<sdk::TableFileCore> core);
    std::unique_ptr<sdk::TableFileCore> core_;
};

}  // namespace dlog
