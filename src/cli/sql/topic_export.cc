#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/key_partition.h"
#include "base/parse_number.h"
#include "base/quotes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/session.h"
#include "cli/sql/handlers.h"
#include "cli/sql/results.h"
#include "cli/sql/transfer.h"
#include "port/clock.h"

namespace dlog::cli {

namespace {

namespace fs = std::filesystem;

/// All statements of an export read one snapshot.
constexpr const char* kBeginSnapshot = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";
constexpr std::string_view kRecordColumns = "_partition, _offset, _timestamp, _key, _headers";
/// SELECT * shows these for a topic that declares no columns.
constexpr std::array<std::string_view, 6> kRawColumns = {"partition", "offset", "timestamp",
                                                         "key",       "value",  "headers"};

struct ExportPlan {
    std::string topic;
    fs::path dir;
    std::int64_t records_per_file = 0;
    /// The files of an earlier export, which this one replaces.
    std::set<fs::path> earlier;
};

/// One output file and the query that produces it.
struct Part {
    std::string name;
    std::string query;
};

/// The offset range and record count of one partition.
struct OffsetSpan {
    std::int64_t partition = 0;
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::int64_t count = 0;
};

/// Names sort by partition and offset. They leave out the topic's name, because Spark ignores
/// files that begin with an underscore.
std::string part_name(std::int64_t partition, std::int64_t offset) {
    char name[64];
    std::snprintf(name, sizeof(name), "part-%05lld-%020lld.parquet",
                  static_cast<long long>(partition), static_cast<long long>(offset));
    return name;
}

bool is_part_name(const std::string& name) {
    long long partition = 0;
    long long offset = 0;
    return std::sscanf(name.c_str(), "part-%9lld-%20lld", &partition, &offset) == 2 &&
           part_name(partition, offset) == name;
}

/// Returns the files of an earlier export. Fails if the directory has other Parquet files, which
/// readers would treat as part of the table.
std::expected<std::set<fs::path>, std::string> earlier_files(const fs::path& dir) {
    std::set<fs::path> paths;
    std::error_code failed;
    for (const fs::directory_entry& entry : fs::directory_iterator(dir, failed)) {
        if (entry.path().extension() != ".parquet") continue;
        if (!is_part_name(entry.path().filename())) {
            return unexpected(entry.path().string() +
                              " is not from an export, and readers would mix it with the topic\n  "
                              "choose another directory, or move that file");
        }
        paths.insert(entry.path());
    }
    if (!failed || failed == std::errc::no_such_file_or_directory) return paths;
    return unexpected("cannot use " + dir.string() + " as a directory: " + failed.message());
}

std::vector<Part> parts_of(const std::string& select, const std::vector<OffsetSpan>& stretches,
                           std::int64_t records_per_file) {
    std::vector<Part> parts;
    for (const OffsetSpan& stretch : stretches) {
        // Compaction and transactions leave gaps between offsets.
        const std::int64_t files = (stretch.count - 1) / records_per_file + 1;
        const std::int64_t step = (stretch.last - stretch.first) / files + 1;
        for (std::int64_t first = stretch.first; first <= stretch.last; first += step) {
            parts.push_back({.name = part_name(stretch.partition, first),
                             .query = select +
                                      " WHERE _partition = " + std::to_string(stretch.partition) +
                                      " AND _offset BETWEEN " + std::to_string(first) + " AND " +
                                      std::to_string(std::min(first + step - 1, stretch.last))});
        }
    }
    // Write an empty file, so that readers still get the schema.
    if (parts.empty()) parts.push_back({.name = part_name(0, 0), .query = select});
    return parts;
}

std::int64_t number_at(const client::SqlRow& row, std::size_t column) {
    const std::string_view text = column < row.values.size() ? row.values[column].value_or("") : "";
    return parse_prefix<std::int64_t>(text);
}

std::string misplaced_condition() {
    return "starts_with(coalesce(_error, ''), " + in_quotes(kWrongPartitionError, '\'') + ")";
}

/// One run of the export. A failing step prints the error and returns the exit code.
class Export {
  public:
    template <class T>
    using Step = port::Task<std::expected<T, int>>;

    Export(Session& session, client::SqlSession& sql, const ExportPlan& plan)
        : session_(session),
          sql_(sql),
          plan_(plan),
          from_(" FROM " + in_quotes(plan.topic, '"')),
          shows_progress_(::isatty(STDERR_FILENO) == 1) {}

    Step<void> run() {
        DLOG_CO_TRY_ASSIGN(const std::vector<Part> parts, co_await find_parts());
        part_count_ = parts.size();
        std::error_code failed;
        fs::create_directories(plan_.dir, failed);
        if (failed) co_return fail("cannot create " + plan_.dir.string() + ": " + failed.message());
        for (const Part& part : parts) DLOG_CO_TRY(co_await write(part));
        DLOG_CO_TRY(publish());
        clear_progress();
        for (const std::string& omission : omissions_) tell(kOk, "left out " + omission);
        if (rows_ < record_count_) {
            tell(kOk, "compaction removed " + plural(record_count_ - rows_, "record") +
                          " before the export could read them");
        }
        static_cast<void>(
            write_out(printable("exported " + plural(rows_, "row") + " of " + plan_.topic + " to " +
                                plural(files_.size(), "file") + " in " + plan_.dir.string()) +
                      "\n"));
        co_return {};
    }

    void stop() {
        is_stopped_ = true;
        sql_.close();
    }

  private:
    struct Reply {
        std::vector<std::string> columns;
        std::optional<client::SqlFailure> failure;
    };

    std::unexpected<int> fail(std::string_view text) const {
        clear_progress();
        return unexpected(tell(kFailed, text));
    }
    std::unexpected<int> fail(const client::Error& error) const {
        if (is_stopped_) return fail("stopped: no file was written");
        clear_progress();
        return unexpected(tell(error));
    }
    std::unexpected<int> fail(const client::SqlFailure& failure) const {
        std::string text = failure.message;
        for (const std::string& more : {failure.detail, failure.hint}) {
            if (!more.empty()) text += "\n  " + more;
        }
        if (failure.sqlstate == sqlstate::kUndefinedTable)
            text += "\n  `dlog topic list` shows the topics";
        return fail(text);
    }

    void show_progress() {
        const Instant now = session_.ports.clock.now();
        if (!shows_progress_ || (shown_at_ && now - *shown_at_ < milliseconds(200))) return;
        shown_at_ = now;
        const std::string line = "file " +
                                 std::to_string(std::min(files_.size() + 1, part_count_)) + " of " +
                                 std::to_string(part_count_) + "  " + size_text(bytes_);
        std::fprintf(stderr, "\r%-60s", line.c_str());
    }
    void clear_progress() const {
        if (shown_at_) std::fprintf(stderr, "\r%-60s\r", "");
    }

    Step<Reply> ask(std::string statement, RowWatcher watcher = {}) {
        if (const auto sent = co_await sql_.ask(std::move(statement)); !sent)
            co_return fail(sent.error());
        Reply reply;
        for (;;) {
            const auto message = co_await sql_.next();
            if (!message) co_return fail(message.error());
            if (std::holds_alternative<client::SqlReady>(*message)) co_return reply;
            if (const auto* const head = std::get_if<client::SqlColumns>(&*message)) {
                for (const auto& column : head->columns) reply.columns.push_back(column.name);
            } else if (const auto* const failure = std::get_if<client::SqlFailure>(&*message)) {
                reply.failure = *failure;
            } else if (const auto* const row = std::get_if<client::SqlRow>(&*message)) {
                if (watcher) watcher(*row);
            }
        }
    }

    /// Plans the output files, and opens the transaction in which all are read, for a consistent
    /// snapshot.
    Step<std::vector<Part>> find_parts() {
        // Probe for the record columns, which a table with a PRIMARY KEY or a view does not fully
        // have.
        const std::string records = "SELECT " + std::string(kRecordColumns);
        DLOG_CO_TRY_ASSIGN(const Reply probe,
                           co_await ask(records + ", _value, _error" + from_ + " LIMIT 0"));
        if (probe.failure && probe.failure->sqlstate != sqlstate::kUndefinedColumn)
            co_return fail(*probe.failure);
        if (probe.failure) co_return co_await find_rows();

        DLOG_CO_TRY_ASSIGN(const Reply all, co_await ask(std::string(kBeginSnapshot) +
                                                         "; SELECT *" + from_ + " LIMIT 0"));
        if (all.failure) co_return fail(*all.failure);
        std::vector<OffsetSpan> stretches;
        const RowWatcher keep = [&](const client::SqlRow& row) {
            stretches.push_back({.partition = number_at(row, 0),
                                 .first = number_at(row, 1),
                                 .last = number_at(row, 2),
                                 .count = number_at(row, 3)});
            record_count_ += static_cast<std::uint64_t>(stretches.back().count);
        };
        DLOG_CO_TRY_ASSIGN(const Reply found,
                           co_await ask("SELECT _partition, min(_offset), max(_offset), count(*)" +
                                            from_ + " GROUP BY 1 ORDER BY 1",
                                        keep));
        if (found.failure) co_return fail(*found.failure);
        const bool is_raw = std::ranges::equal(all.columns, kRawColumns);
        if (!is_raw)
            DLOG_CO_TRY(co_await count_omissions("dlog_has_undeclared(_dlog_table, _value)"));
        const char* const own = is_raw ? ", _value" : ", *, _error";
        co_return parts_of(records + own + from_, stretches, plan_.records_per_file);
    }

    /// Returns the single part of a table with a PRIMARY KEY, or of a view.
    Step<std::vector<Part>> find_rows() {
        Part part{.name = part_name(0, 0), .query = "SELECT *" + from_};
        DLOG_CO_TRY_ASSIGN(const Reply probe,
                           co_await ask("SELECT _error, _rest" + from_ + " LIMIT 0"));
        if (probe.failure && probe.failure->sqlstate != sqlstate::kUndefinedColumn)
            co_return fail(*probe.failure);
        if (probe.failure) co_return std::vector{part};
        DLOG_CO_TRY_ASSIGN(const Reply begun, co_await ask(kBeginSnapshot));
        if (begun.failure) co_return fail(*begun.failure);
        DLOG_CO_TRY(co_await count_omissions("_rest IS NOT NULL"));
        part.query += " WHERE NOT " + misplaced_condition();
        co_return std::vector{part};
    }

    /// Fills `omissions_`. `undeclared` is the SQL condition for a record with undeclared JSON
    /// fields.
    Step<void> count_omissions(std::string undeclared) {
        const RowWatcher note = [this](const client::SqlRow& row) {
            const auto add = [&](std::size_t column, const char* before, const char* after) {
                const auto count = static_cast<std::uint64_t>(number_at(row, column));
                if (count > 0) omissions_.push_back(before + plural(count, "record") + after);
            };
            add(0, "", " in the wrong partition");
            add(1, "values of ", " that do not fit their columns: see _error in SQL");
            add(2, "undeclared fields of ", ": add columns for them");
        };
        DLOG_CO_TRY_ASSIGN(
            const Reply reply,
            co_await ask("SELECT count(*) FILTER (WHERE " + misplaced_condition() +
                             "), count(_error) FILTER (WHERE NOT " + misplaced_condition() +
                             "), count(*) FILTER (WHERE _error IS NULL AND " + undeclared + ")" +
                             from_ + " AS _dlog_table",
                         note));
        if (reply.failure) co_return fail(*reply.failure);
        co_return {};
    }

    Step<void> write(Part part) {
        auto file = files::NewFile::create(plan_.dir / part.name);
        if (!file) co_return fail(file.error());
        const auto transfer = co_await download(
            &session_, &sql_, "COPY (" + part.query + ") TO STDOUT (FORMAT parquet)", file->get(),
            [this](std::size_t bytes) {
                bytes_ += bytes;
                show_progress();
            });
        if (!transfer) co_return fail(transfer.error());
        if (transfer->failure) co_return fail(*transfer->failure);
        rows_ += transfer->rows;
        if (transfer->rows > 0 || files_.empty()) files_.push_back(*std::move(file));
        co_return {};
    }

    /// Removes the earlier export first, so that no reader sees rows of both.
    std::expected<void, int> publish() {
        for (const fs::path& path : plan_.earlier) {
            std::error_code failed;
            fs::remove(path, failed);
            if (failed) return fail("cannot remove " + path.string() + ": " + failed.message());
        }
        for (const auto& file : files_) {
            if (const auto published = file->publish(); !published) return fail(published.error());
        }
        return {};
    }

    Session& session_;
    client::SqlSession& sql_;
    const ExportPlan& plan_;
    const std::string from_;
    const bool shows_progress_;
    std::optional<Instant> shown_at_;
    std::vector<std::string> omissions_;
    std::size_t part_count_ = 0;
    /// The record count in the export's snapshot; 0 for a table with a PRIMARY KEY or a view.
    std::uint64_t record_count_ = 0;
    /// Finished files, which stay hidden until the whole export is complete.
    std::vector<std::unique_ptr<files::NewFile>> files_;
    std::uint64_t rows_ = 0;
    std::uint64_t bytes_ = 0;
    bool is_stopped_ = false;
};

port::Task<int> run_export(Session& session, ExportPlan plan) {
    const auto sql = co_await client::SqlSession::open(&session.cluster, session.deadline(),
                                                       session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    Export work(session, **sql, plan);
    session.stop = [&work] { work.stop(); };
    const auto done = co_await work.run();
    session.stop = nullptr;
    co_return done ? kOk : done.error();
}

}  // namespace

int topic_export(const Invocation& invocation) {
    const std::string& topic = invocation.arguments.at(0);
    const std::string dir = invocation.option("to");
    if (dir.empty()) return tell(kUsage, "specify the output directory, as in --to " + topic + "/");
    const auto records_per_file = whole_number(
        "records-per-file", invocation.option("records-per-file"), 1, 1'000'000'000'000);
    if (!records_per_file) return tell(kUsage, records_per_file.error());
    auto earlier = earlier_files(dir);
    if (!earlier) return tell(kUsage, earlier.error());
    if (!earlier->empty() && !invocation.is_on("overwrite")) {
        return tell(kUsage, dir +
                                " contains an earlier export\n  use --overwrite to replace it, or "
                                "choose another directory");
    }
    ExportPlan plan{.topic = topic,
                    .dir = dir,
                    .records_per_file = *records_per_file,
                    .earlier = *std::move(earlier)};
    return run_session(
        invocation, [&](Session& session) { return run_export(session, std::move(plan)); }, true);
}

}  // namespace dlog::cli
