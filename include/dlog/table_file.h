/// A compacted topic as a file that all programs of a machine map into their memory. A look-up
/// takes no lock and no system call. docs/table-files.md is the guide.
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

/// How far a table file has followed its topic.
struct TableProgress {
    /// The file has every record that was committed before this time, by this machine's clock. An
    /// open transaction holds back the records behind it, and this time does not show that.
    TimePoint as_of;
    /// By partition: the file has the records before this offset.
    std::vector<std::int64_t> offsets;
    /// How many offsets the file was behind when the topic last answered.
    std::int64_t lag = 0;
};

/// Only one thread at a time may call it: other threads open the file again, which shares its
/// memory. Calls fail with ErrorKind::kCorrupt if they meet damage, and never return damaged bytes.
class TableFile {
  public:
    /// Opens a file of `dlog table build` or of `Table::map`. It needs no client, and sees the
    /// changes that another process adds.
    [[nodiscard]] static Result<TableFile> open(std::string_view path);
    TableFile(TableFile&& other) noexcept;
    TableFile& operator=(TableFile&& other) noexcept;
    ~TableFile();

    /// The value of the key as it was written, or nothing if the key is not there. The view is
    /// valid until the next call.
    [[nodiscard]] Result<std::optional<std::string_view>> get(std::string_view key);

    [[nodiscard]] Result<TableProgress> progress();
    /// Waits until the file has every record that was committed before the call, which takes up to
    /// a second. Fails with ErrorKind::kTimedOut, or with the reason for which this handle cannot
    /// follow the topic.
    [[nodiscard]] Result<void> wait_until_current(TimeSpan timeout);

  private:
    friend class Table;
    explicit TableFile(std::unique_ptr<sdk::TableFileCore> core);
    std::unique_ptr<sdk::TableFileCore> core_;
};

}  // namespace dlog
