#include "streaming/changefeed/changefeed.h"

#include <algorithm>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/json_column.h"
#include "duck/vectors.h"
#include "serde/cdc/event_writer.h"
#include "serde/cdc/table_format.h"
#include "statements/live/resume_token.h"
#include "statements/parser/fragments.h"
#include "streaming/changefeed/commit_clock.h"
#include "tables/keyed_rows.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

/// A refresh takes about this many offsets, so that a backlog does not make one huge transaction.
constexpr std::int64_t kFeedOffsetsMax = 200'000;
/// With less history, an election could stop the changefeed for good.
constexpr std::int64_t kFeedHistoryMinMs = 60'000;

/// Returns a positive `Progress::shape`. It changes if the rows get other keys, or if their records
/// are read differently, because no event would tell of that.
std::int64_t feed_shape(const contract::Topic& table) {
    std::string text;
    for (const contract::Field& field : table.fields)
        if (field.is_key) text += field.name + '\n';
    if (const auto& format = table.cdc) {
        text += format->key_format + (format->has_events ? "\nevents\n" : "\n") +
                std::to_string(format->assumptions.time_scale.value_or(0)) +
                std::to_string(std::to_underlying(format->assumptions.decimals));
    }
    return static_cast<std::int64_t>(live::fingerprint_of(text) >> 16) + 1;
}

/// Whether the log has replaced records that the changefeed has read. A restored table, or one that
/// has lost records in an unclean recovery, may already have grown beyond the progress again.
bool has_feed_diverged(contract::Log& log, const contract::TopicPtr& table,
                       const PinnedLog::Ranges& cuts, const live::Progress& progress,
                       const std::string& feed_id) {
    // A copy of the changefeed has been copied together with its table.
    if (progress.epochs.empty() || !progress.epochs.begin()->first.starts_with(feed_id + '.'))
        return false;
    const auto& [ids, epochs] = *progress.epochs.begin();
    if (ids != feed_id + '.' + table->id || epochs.size() != cuts.size()) return true;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const contract::ReadMark read{.end = progress.inputs.at(table->first_id())[i].end,
                                      .epoch = static_cast<std::int32_t>(epochs[i])};
        if (read.epoch != contract::kNoEpoch && read.epoch != cuts[i].epoch &&
            read.end > cuts[i].first &&
            !value_or_raise(log.still_has(table, static_cast<std::int32_t>(i), read)))
            return true;
    }
    return false;
}

std::vector<schema::Column> event_columns(const contract::Topic& table) {
    std::vector<schema::Column> columns;
    for (const contract::Field& field : table.fields)
        columns.push_back({field.name, field.type, field.is_key});
    return columns;
}

class FeedRefresh {
  public:
    FeedRefresh(LiveSession& session, const contract::TopicPtr& table, PinnedLog::Ranges cuts,
                const ChangefeedTarget& target)
        : session_(session),
          table_(table),
          cuts_(std::move(cuts)),
          target_(target),
          events_(table->name, event_columns(*table)) {
        session.pinned().pin(table, cuts_);
    }

    /// Every partition of the target gets the event, because each has rows that it removes.
    void write_truncation() {
        const std::string value = events_.value({.committed = present()}, now_ms());
        for (std::int32_t i = 0; i < target_.partition_count; ++i)
            records_.push_back({.topic = nullptr, .partition = i, .value = value});
        flush();
    }

    void write_snapshot() {
        const Collected rows = session_.run(
            select_of(std::string("SELECT *, ") + table_->key_column() +
                      ", _partition, _offset FROM public." + in_quotes(table_->name, '"')));
        std::vector<JsonColumn> columns;
        for (const contract::Field& field : table_->fields) columns.emplace_back(field.name);
        const std::size_t own = columns.size();
        const cdc::CommitTime time = present();
        for (duckdb::DataChunk& chunk : rows->Chunks()) {
            session_.check_interrupt();
            chunk.Flatten();
            for (std::size_t i = 0; i < own; ++i)
                columns[i].read(session_.context(), chunk.data[i], chunk.size());
            const Texts keys(chunk.data[own], chunk.size());
            for (duckdb::idx_t row = 0; row < chunk.size(); ++row) {
                std::string after;
                write_object(columns, row, after);
                add({.operation = cdc::Operation::kRead,
                     .after = after,
                     .partition =
                         duckdb::FlatVector::GetData<std::int32_t>(chunk.data[own + 1])[row],
                     .offset = duckdb::FlatVector::GetData<std::int64_t>(chunk.data[own + 2])[row],
                     .committed = time},
                    keys.at(row).value_or(""));
            }
            flush();
        }
    }

    /// Steps 3 and 4, for the offsets [`from`, `to`) of a partition.
    void write_changes(std::int32_t partition, std::int64_t from, std::int64_t to) {
        contract::Log& log = session_.log();
        const contract::OffsetRange& cut = cuts_.at(static_cast<std::size_t>(partition));
        CommitClock clock(log, table_, partition, from);
        const auto cursor =
            log.read({.topic = table_, .partition = partition, .range = cut.part(from, to)});
        std::int64_t count = 0;
        while (const contract::RecordsPtr records = value_or_raise(cursor->next())) {
            count += std::ssize(records->all());
            for (auto rest = records->all(); !rest.empty();) {
                const std::size_t size = std::min<std::size_t>(rest.size(), STANDARD_VECTOR_SIZE);
                write_piece(partition, rest.first(size), clock);
                rest = rest.subspan(size);
            }
        }
        if (count < to - from &&
            value_or_raise(log.range_of(table_, partition)).compacted_end > from)
            reject_lost_changes();
    }

  private:
    static cdc::CommitTime present() { return {.ns = now_ms() * 1'000'000}; }

    [[noreturn]] void reject_lost_changes() const {
        raise(
            sqlstate::kObjectNotInPrerequisiteState,
            "the changefeed is further behind than the history of " + in_quotes(table_->name, '"'),
            "Drop it and create it again, for a new snapshot. The table's "
            "min.compaction.lag.ms sets the length of its history.");
    }

    /// Returns the rows of the records' keys before the first record, by key.
    std::unordered_map<std::string, std::string> rows_before(std::int32_t partition,
                                                             std::span<const RowImage> changed) {
        std::unordered_map<std::string, std::string> rows;
        const auto index = static_cast<std::size_t>(partition);
        PinnedLog::Ranges earlier = cuts_;
        earlier[index] = earlier[index].part(earlier[index].first, changed.front().offset);
        if (earlier[index].first == earlier[index].end) return rows;
        std::vector<std::vector<std::string>> keys(cuts_.size());
        for (const RowImage& row : changed) keys[index].push_back(row.key);
        try {
            for (RowImage& row : session_.look_up(table_, keys, earlier, ImageNames::kColumns))
                rows.emplace(std::move(row.key), std::move(row.value));
        } catch (const std::exception& thrown) {
            if (sqlstate_of(thrown) == sqlstate::kSnapshotTooOld) reject_lost_changes();
            throw;
        }
        return rows;
    }

    void write_piece(std::int32_t partition, std::span<const contract::Record> records,
                     CommitClock& clock) {
        std::vector<RowImage> changed = session_.rows_of(table_, partition, records);
        std::unordered_map<std::string, std::string> rows = rows_before(partition, changed);
        for (std::size_t i = 0; i < records.size(); ++i) {
            // A record without a key, from before the PRIMARY KEY, is no row.
            if (records[i].key.data() == nullptr) continue;
            std::string& row = rows[changed[i].key];
            std::string after;
            if (records[i].value.data() != nullptr) after = std::move(changed[i].value);
            if (row.empty() && after.empty()) continue;
            using enum cdc::Operation;
            add({.operation = row.empty()     ? kCreate
                              : after.empty() ? kDelete
                                              : kUpdate,
                 .before = row,
                 .after = after,
                 .partition = partition,
                 .offset = records[i].offset,
                 .committed = clock.time_of(records[i])},
                changed[i].key);
            row = std::move(after);
        }
        flush();
    }

    void add(const cdc::Change& change, std::string_view record_key) {
        const std::string key =
            events_.key(change.after.empty() ? change.before : change.after, record_key);
        records_.push_back(
            {.topic = nullptr, .key = key, .value = events_.value(change, now_ms())});
        // As in Debezium, a tombstone lets compaction remove the key.
        if (change.after.empty()) records_.push_back({.topic = nullptr, .key = key});
    }

    void flush() {
        if (!records_.empty()) target_.put(std::exchange(records_, {}));
    }

    LiveSession& session_;
    const contract::TopicPtr table_;
    const PinnedLog::Ranges cuts_;
    const ChangefeedTarget& target_;
    const cdc::EventWriter events_;
    std::vector<contract::NewRecord> records_;
};

}  // namespace

const std::vector<contract::Field>& change_event_fields() {
    static const std::vector<contract::Field> kFields = {{"op", "VARCHAR"},
                                                         {"before", "JSON"},
                                                         {"after", "JSON"},
                                                         {"source", "JSON"},
                                                         {"ts_ms", "BIGINT"}};
    return kFields;
}

void check_changefeed(std::string_view query, const contract::Topic* table) {
    const auto all = parser::parse_select_all(query);
    if (!all || !all->is_whole || table == nullptr || !table->is_keyed())
        reject(
            "a changefeed must be SELECT * FROM a table with a PRIMARY KEY, or a materialized view",
            "To filter or join, create a materialized view, and a changefeed of that.");
    const std::string name = in_quotes(table->name, '"');
    if (table->strategy.is_ranked())
        reject("a changefeed needs compaction.strategy=offset, which " + name + " does not have",
               "Create a materialized view of the table, and a changefeed of that.");
    for (const char* const column : {table->key_column(), "_partition", "_offset"})
        if (table->find_field(column) != nullptr)
            reject("the column " + std::string(column) + " of " + name +
                       " shadows a system column that a changefeed needs",
                   "Rename the column.");
    if (table->history_ms < kFeedHistoryMinMs)
        raise(sqlstate::kObjectNotInPrerequisiteState,
              "a changefeed needs the earlier rows of " + name + ", which keeps too little history",
              "Run: dlog topic alter " + table->name + " --config min.compaction.lag.ms=604800000");
}

ChangefeedStep advance_changefeed(LiveSession& session, const contract::TopicPtr& table,
                                  const PinnedLog::Ranges& cuts, bool skips_snapshot,
                                  const ChangefeedTarget& target, live::Progress& progress) {
    using contract::OffsetRange;
    PinnedLog::Ranges stable;
    for (const OffsetRange& cut : cuts) stable.push_back(cut.stable());
    FeedRefresh refresh(session, table, stable, target);
    const std::int64_t shape = std::exchange(progress.shape, feed_shape(*table));
    const bool has_run = shape != 0;
    std::erase_if(progress.inputs,
                  [&](const auto& input) { return input.first != table->first_id(); });
    PinnedLog::Ranges& covered = progress.inputs[table->first_id()];
    const auto continues = [&](const OffsetRange& earlier, const OffsetRange& later) {
        // An empty table may adopt a key.format.
        return earlier.first == later.first && earlier.end <= later.end &&
               (shape == progress.shape || earlier.first == earlier.end);
    };
    const bool is_continued =
        std::ranges::equal(covered, cuts, continues) &&
        !has_feed_diverged(session.log(), table, cuts, progress, target.feed_id);
    progress.epochs.clear();
    for (const OffsetRange& cut : cuts)
        progress.epochs[target.feed_id + '.' + table->id].push_back(cut.epoch);
    if (!is_continued) {
        if (has_run) refresh.write_truncation();
        if (has_run || !skips_snapshot) refresh.write_snapshot();
        covered = stable;
        return {.has_advanced = true};
    }
    ChangefeedStep step;
    const std::int64_t share = kFeedOffsetsMax / std::ssize(cuts) + 1;
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const std::int64_t end = std::min(stable[i].end, covered[i].end + share);
        if (end <= covered[i].end) continue;
        refresh.write_changes(static_cast<std::int32_t>(i), covered[i].end, end);
        covered[i] = {.first = cuts[i].first, .end = end};
        step = {.has_advanced = true, .is_behind = step.is_behind || end < stable[i].end};
    }
    return step;
}

}  // namespace dlog::duck
