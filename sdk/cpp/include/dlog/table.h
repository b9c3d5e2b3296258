/// A key-value API over a compacted topic that many clients can read and write. Not included by
/// <dlog/client.h>. Everything except `Table::map` requires DLog brokers.
///
///     auto seats = client.table("seats");
///     if (!seats) return fail(seats.error().text.c_str());
///     auto seat = seats->get("7");
///     if (!seat) return fail(seat.error().text.c_str());
///     // Fails with ErrorKind::kConflict if another client wrote the key first.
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

/// The version of a key that does not exist.
inline constexpr std::int64_t kAbsent = -1;

/// A key with its value.
struct Entry {
    std::string key;
    std::string value = {};
    /// The offset of the key's latest record, so it increases with every change. `kAbsent` if the
    /// key does not exist.
    std::int64_t version = kAbsent;
    TimePoint time = {};  ///< The record's timestamp.

    [[nodiscard]] bool exists() const { return version != kAbsent; }
};

/// A cursor over the entries of a scan, which are streamed from the broker. Not thread-safe.
class TableScan {
  public:
    explicit TableScan(QueryRows rows) : rows_(std::move(rows)) {}

    /// Blocks for the next entry, which is valid until the next call. Returns null after the last
    /// entry or an error.
    [[nodiscard]] const Entry* next();
    /// Returns false if the scan ended because of `error`. Call it after `next` has returned null.
    [[nodiscard]] bool is_complete() const { return rows_.is_complete(); }
    [[nodiscard]] const Error& error() const { return rows_.error(); }

  private:
    QueryRows rows_;
    Entry entry_;
};

/// A stream of the committed changes to one key. Not thread-safe.
class TableWatch {
  public:
    /// Returns the current entry first, if the key exists, and then each change with the value as
    /// it was written. For a deletion, `exists()` is false. Blocks for up to `timeout`, then
    /// returns nullopt. Fails like `Consumer::poll`.
    [[nodiscard]] Result<std::optional<Entry>> next(TimeSpan timeout);

  private:
    friend class Table;
    TableWatch(Consumer consumer, Entry now)
        : consumer_(std::move(consumer)), now_(std::move(now)), is_new_(now_.exists()) {}

    Consumer consumer_;
    Entry now_;
    bool is_new_;
    std::optional<Records> records_;
    std::size_t at_ = 0;  ///< Index into `records_`.
};

/// Key-value access to a compacted topic. Thread-safe. Calls block until the broker responds. A
/// read sees every write that was acknowledged before it began. With `as_of`, it sees the table at
/// that time, as far back as the topic retains history. The client must outlive the table.
///
/// With a PRIMARY KEY, "07" names the same BIGINT key as "7", and entries have the latter spelling.
/// The key's type is looked up at the first call, and after a failed write.
class Table {
  public:
    Table(Table&& other) noexcept;
    Table& operator=(Table&& other) noexcept;
    ~Table();

    /// Returns the key's entry. A missing key is not an error: `exists()` is then false.
    [[nodiscard]] Result<Entry> get(std::string_view key, TimePoint as_of = {});
    /// Like `get`. Returns one entry per key, in the order of `keys`.
    [[nodiscard]] Result<std::vector<Entry>> get_many(std::span<const std::string_view> keys,
                                                      TimePoint as_of = {});
    [[nodiscard]] Result<std::vector<Entry>> get_many(std::initializer_list<std::string_view> keys,
                                                      TimePoint as_of = {}) {
        return get_many(std::span(keys.begin(), keys.size()), as_of);
    }
    /// Returns all entries whose keys start with `prefix`, sorted by key.
    [[nodiscard]] Result<TableScan> scan(std::string_view prefix = {}, TimePoint as_of = {});
    /// Starts watching a key. Fails with kBadRequest if the topic has a `compaction.strategy` under
    /// which the latest record may not be the current value.
    [[nodiscard]] Result<TableWatch> watch(std::string_view key);
    /// Opens the table as a local memory-mapped file, and blocks to build the file if it is
    /// missing. While the result exists, a thread keeps the file up to date, unless another process
    /// does.
    [[nodiscard]] Result<TableFile> map(std::string_view path);

    /// Replaces the whole value and returns the new version. If the topic declares columns, `value`
    /// must be a JSON object. Fails with kBadRequest if it is not, or if the topic has a constraint
    /// that only SQL can check.
    Result<std::int64_t> put(std::string_view key, std::string_view value);
    /// Compare-and-set: writes only if the key has `version`; `kAbsent` requires that it does not
    /// exist. Otherwise fails with kConflict: read the key again and retry.
    [[nodiscard]] Result<std::int64_t> put_if(std::string_view key, std::string_view value,
                                              std::int64_t version);
    /// Writes a tombstone, whether or not the key exists.
    Result<void> erase(std::string_view key);
    /// Like `erase`, but fails with kConflict unless the key has `version`.
    [[nodiscard]] Result<void> erase_if(std::string_view key, std::int64_t version);

  private:
    friend class Client;
    explicit Table(std::unique_ptr<sdk::TableCore> core);
    std::unique_ptr<sdk::TableCore> core_;
};

}  // namespace dlog
