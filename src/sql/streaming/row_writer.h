/// Writes the results of `LivePlan::rows` to a store.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

#include "session/streamsession/live_session.h"
#include "streaming/live_rows.h"

namespace dlog::duck {

/// Removes the records that would not change the `old` values, which are given by key.
void drop_unchanged(std::vector<contract::NewRecord>& records,
                    const std::unordered_map<std::string, std::string>& old);

/// The constructor's arguments must outlive it, and its functions throw on error.
class LiveRowWriter {
  public:
    LiveRowWriter(LiveSession& session, const LivePlan& plan, LiveStore& store)
        : session_(session), plan_(plan), store_(store), encoder_(plan) {}

    /// Writes rows that the store does not have.
    void add(duckdb::ColumnDataCollection& rows);
    /// Writes the rows that differ from the stored ones. Deletes the others that pass `among`.
    void replace_all(
        duckdb::ColumnDataCollection& rows,
        const KeyFilter& among = [](std::string_view /*key*/) { return true; });
    /// Writes `rows`, which may have duplicate keys. Then deletes the stored rows whose keys are in
    /// `old` (starting at column `first_key`) but not in `rows`.
    void exchange(duckdb::ColumnDataCollection& rows, duckdb::ColumnDataCollection* old,
                  std::size_t first_key = 0);

  private:
    /// Writes the rows that differ from the stored ones. `look` may remove records first. `offsets`
    /// receives the offsets of the stored rows that were found.
    void replace(duckdb::ColumnDataCollection& rows,
                 const std::function<void(std::vector<contract::NewRecord>&)>& look,
                 std::vector<std::int64_t>* offsets = nullptr);
    std::vector<contract::NewRecord> changed_records(std::vector<contract::NewRecord> records,
                                                     std::vector<std::int64_t>* offsets);

    LiveSession& session_;
    const LivePlan& plan_;
    LiveStore& store_;
    RowEncoder encoder_;
};

}  // namespace dlog::duck
