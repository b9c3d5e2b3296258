/// Keys and their values: a compacted topic that many clients read and change. Not included by
/// <dlog/client.h>. Only `Table::map` works with other brokers than DLog's.
///
///     auto seats = client.table("seats");
///     if (!seats) return fail(seats.error().text.c_str());
///     auto seat = seats->get("7");
///     if (!seat) return fail(seat.error().text.c_str());
///     // Fails with ErrorKind::kConflict if somebody else was faster.
///     auto taken = seats->put_if("7", R"({"guest":"ann"})", seat->version);
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "dlog/client.h"
#include "dlog/consumer.h"
#include "dlog/result.h"
#include "dlog/sql.h"
#include "dlog/table_file.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
struct TableCore;
}

/// The version of a key that is not there.
inline constexpr std::int64_t kAbsent = -1;

/// A key with its value.
struct Entry {
    std::string key;
    std::string value = {};
    /// Grows with each change of the key: the offset of its record. `kAbsent` if the key is not
    /// there.
    std::int64_t version = kAbsent;
    TimePoint time = {};  ///< when the record was written

    [[nodiscard]] bool exists() const { return version != kAbsent; }
};

/// The entries of a scan, which arrive while you read them. Only one thread at a time may call it.
class TableScan {
  public:
    explicit TableScan(QueryRows rows) : rows_(std::move(rows)) {}

    /// The next entry, valid until the next call. Null after the last one or a failure.
    [[nodiscard]] const Entry* next();
    /// Call it after `next` has returned null. True if no entries are missing.
    [[nodiscard]] bool is_complete() const { return rows_.is_complete(); }
    [[nodiscard]] const Error& error() const { return rows_.error(); }

  private:
    QueryRows rows_;
    Entry entry_;
};

/// The changes of one key. Only one thread at a time may call it.
class TableWatch {
  public:
    /// The entry as it is now, if it exists, and then each change of it, with the value as it was
    /// written; one that does not exist was erased. Returns nothing if none came within `timeout`.
    [[nodiscard]] Result<std::optional<Entry>> next(TimeSpan timeout);

  private:
    friend class Table;
    TableWatch(Consumer consumer, Entry now)
        : consumer_(std::move(consumer)), now_(std::move(now)), is_new_(now_.exists()) {}

    Consumer consumer_;
    Entry now_;
    bool is_new_;
    std::optional<Records> records_;
    std::size_t at_ = 0;  ///< of `records_`
};

/// Any thread may call it. Calls block until the broker has answered; a read sees every write that
/// was answered before it began. With a time, reads see the table as it was then, as far back as
/// the topic keeps what has changed. The client must outlive it.
class Table {
  public:
    Table(Table&& other) noexcept;
    Table& operator=(Table&& other) noexcept;
    ~Table();

    [[nodiscard]] Result<Entry> get(std::string_view key, TimePoint as_of = {});
    /// One entry for each key, in the same order.
    [[nodiscard]] Result<std::vector<Entry>> get_many(std::span<const std::string_view> keys,
                                                      TimePoint as_of = {});
    [[nodiscard]] Result<std::vector<Entry>> get_many(std::initializer_list<std::string_view> keys,
                                                      TimePoint as_of = {}) {
        return get_many(std::span(keys.begin(), keys.size()), as_of);
    }
    /// All entries whose keys begin with `prefix`, in the order of the keys.
    [[nodiscard]] Result<TableScan> scan(std::string_view prefix = {}, TimePoint as_of = {});
    [[nodiscard]] Result<TableWatch> watch(std::string_view key);
    /// Opens the table as a file of this machine, and builds the file first if it is missing. While
    /// the result lives, a thread keeps the file up to date, unless another process does.
    [[nodiscard]] Result<TableFile> map(std::string_view path);

    /// Replaces the whole value and returns the new version. Where the topic declares columns,
    /// `value` is a JSON object; another one is refused with ErrorKind::kBadRequest.
    Result<std::int64_t> put(std::string_view key, std::string_view value);
    /// Writes only if the key has this version, `kAbsent` for one that is not there. Fails with
    /// ErrorKind::kConflict if it has another one: read the key again.
    [[nodiscard]] Result<std::int64_t> put_if(std::string_view key, std::string_view value,
                                              std::int64_t version);
    Result<void> erase(std::string_view key);
    [[nodiscard]] Result<void> erase_if(std::string_view key, std::int64_t version);

  private:
    friend class Client;
    explicit Table(std::unique_ptr<sdk::TableCore> core);
    std::unique_ptr<sdk::TableCore> core_;
};

}  // namespace dlog
