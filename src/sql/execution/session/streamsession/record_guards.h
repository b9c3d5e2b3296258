/// Runs a query without the records that make it fail.
///
/// A query runs unchanged first. Only if it fails with an error that a record can cause, it runs
/// again with *guards*:
///
/// 1. After binding, each topic scan also reads `_partition` and `_offset`, and gets a marker: a
///    filter that passes every row, and keeps the optimizer from removing those columns.
/// 2. After optimization, the markers are removed, and the two columns are passed upwards through
///    all operators whose rows still belong to records. Aggregates and set operations end that.
/// 3. Below each such operator that evaluates expressions, a guard evaluates them first. If a chunk
///    of rows fails, the guard divides it to find the rows that fail alone.
/// 4. The columns of the innermost operation that fails tell whose fault it is. The guard drops the
///    row and notes that record. If they include an aggregate, or there are none, the query fails.
/// 5. A row that fails after a window function or LIMIT has already counted in it. The query then
///    runs again, and its scans omit that record.
///
/// The guards follow the optimized plan, so they evaluate nothing that the query would not. Nothing
/// is remembered between queries, and yet a recomputation drops the same rows, and an update never
/// subtracts a row that was not added. Any other error, such as an overflowing sum or a lack of
/// memory, fails the query as before.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "duck/duckdb.h"
#include "session/streamsession/pinned_log.h"

namespace dlog::duck {

/// Whether the values of a single row can cause this error.
[[nodiscard]] bool is_data_error(std::string_view sqlstate);
/// Describes such an error without a value, mostly by its name in PostgreSQL's appendix A.
[[nodiscard]] std::string_view failure_reason(std::string_view state);

/// The SQLSTATE of each record's failure.
using FailedRecords = std::map<SourceRecord, std::string>;

/// An additional guard for the results that have these types. `run` throws if a row is invalid, and
/// must be thread-safe.
struct ResultCheck {
    duckdb::vector<duckdb::LogicalType> types = {};
    std::function<void(duckdb::DataChunk&)> run = nullptr;
};

/// The guards of one refresh, and the records that they have dropped.
class RecordGuards final : public duckdb::ClientContextState {
  public:
    /// Only records of the named `topics` are skipped.
    RecordGuards(std::shared_ptr<PinnedLog> log, std::set<std::string> topics, ResultCheck check)
        : log_(std::move(log)), topics_(std::move(topics)), check_(std::move(check)) {}

    /// Guards the runs of one query for its own lifetime.
    class Scope {
      public:
        Scope(duckdb::ClientContext& context, const duckdb::shared_ptr<RecordGuards>& guards);
        Scope(const Scope&) = delete;
        Scope& operator=(const Scope&) = delete;
        ~Scope();

      private:
        duckdb::ClientContext& context_;
    };

    [[nodiscard]] const PinnedLog& log() const { return *log_; }
    [[nodiscard]] const ResultCheck& check() const { return check_; }
    [[nodiscard]] bool may_skip(const std::string& topic) const { return topics_.contains(topic); }
    [[nodiscard]] const std::set<SourceRecord>& omitted() const { return omitted_; }
    /// Thread-safe. Throws 54000 if too many records have failed.
    void note(SourceRecord record, std::string sqlstate, bool has_counted);
    /// Step 5, after a run. Returns whether the query must run again.
    [[nodiscard]] bool omit_counted();
    [[nodiscard]] FailedRecords take_failed() { return std::exchange(failed_, {}); }

  private:
    const std::shared_ptr<PinnedLog> log_;
    const std::set<std::string> topics_;
    const ResultCheck check_;
    std::mutex mutex_;
    FailedRecords failed_;
    /// The failed records that have counted in this run of the query, and in its earlier ones.
    std::set<SourceRecord> counted_;
    std::set<SourceRecord> omitted_;
};

/// Call it after all other optimizer passes are registered, and before `register_keyed_tables`.
void register_record_guards(duckdb::DBConfig& config);

}  // namespace dlog::duck
