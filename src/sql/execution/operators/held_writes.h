/// Delays the writes of several queries, so that all of them read the same rows. The parts of a
/// statement with writes inside WITH need that (PostgreSQL 15 §7.8.4).
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

/// While this object exists, the session's write operators pass it their last step, which makes
/// their rows visible to the transaction. Steps that are not applied are discarded.
class HeldWrites {
  public:
    explicit HeldWrites(duckdb::ClientContext& context);
    HeldWrites(const HeldWrites&) = delete;
    HeldWrites& operator=(const HeldWrites&) = delete;
    ~HeldWrites();

    /// Returns null unless the session's writes are being held.
    [[nodiscard]] static HeldWrites* of(duckdb::ClientContext& context);

    /// Call it before each query.
    void begin_part() { ++part_; }
    /// Thread-safe.
    void hold(std::function<void()> step);
    /// Records that the running query updates or deletes a row. Throws 21000 if an earlier one does
    /// too, because only one of the changes could take effect. Thread-safe.
    void claim_row(const std::string& table, const std::string& key);
    /// Runs the steps in the order in which they were held. No query may be running.
    void apply();

  private:
    duckdb::ClientContext& context_;
    std::mutex mutex_;
    std::size_t part_ = 0;
    std::vector<std::function<void()>> steps_;
    /// The part that changes each row, by table and key.
    std::map<std::string, std::map<std::string, std::size_t>> changed_by_;
};

}  // namespace dlog::duck
