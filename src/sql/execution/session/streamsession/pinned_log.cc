#include "session/streamsession/pinned_log.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/reserved_name.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "serde/decoding/topic_schemas.h"
#include "serde/frame.h"

namespace dlog::duck {

using contract::Result;
using contract::TopicPtr;

namespace {

class NoWriter final : public contract::Writer {
  public:
    Result<void> add(std::vector<contract::NewRecord> /*records*/) override {
        return PinnedLog::read_only_error();
    }
    Result<void> commit() override { return {}; }
};

class OnePiece final : public contract::Cursor {
  public:
    explicit OnePiece(contract::RecordsPtr records) : records_(std::move(records)) {}
    Result<contract::RecordsPtr> next() override { return std::exchange(records_, nullptr); }

  private:
    contract::RecordsPtr records_;
};

/// Skips the records that an earlier cut shows.
class DeltaCursor final : public contract::Cursor {
  public:
    DeltaCursor(std::unique_ptr<contract::Cursor> all, contract::OffsetRange earlier)
        : all_(std::move(all)), earlier_(std::move(earlier)) {}

    Result<contract::RecordsPtr> next() override {
        for (;;) {
            DLOG_TRY_ASSIGN(contract::RecordsPtr records, all_->next());
            if (records == nullptr || records->all().front().offset >= earlier_.end) return records;
            auto kept = std::make_shared<const NewRecords>(std::move(records), earlier_);
            if (!kept->all().empty()) return kept;
        }
    }

  private:
    class NewRecords final : public contract::Records {
      public:
        NewRecords(contract::RecordsPtr source, const contract::OffsetRange& earlier)
            : source_(std::move(source)) {
            for (const contract::Record& record : source_->all())
                if (!earlier.shows(record.offset, record.producer)) list_.push_back(record);
            records_ = list_;
        }

      private:
        const contract::RecordsPtr source_;
        std::vector<contract::Record> list_;
    };

    const std::unique_ptr<contract::Cursor> all_;
    const contract::OffsetRange earlier_;
};

class SchemaCheckCursor final : public contract::Cursor {
  public:
    SchemaCheckCursor(std::unique_ptr<contract::Cursor> records, const contract::Scan& scan,
                      PinnedLog::UnknownSchema report)
        : records_(std::move(records)),
          topic_(scan.topic),
          partition_(scan.partition),
          report_(std::move(report)) {}

    Result<contract::RecordsPtr> next() override {
        DLOG_TRY_ASSIGN(contract::RecordsPtr records, records_->next());
        if (records == nullptr) return records;
        const decoding::TopicSchemasPtr& schemas = topic_->subjects.schemas;
        for (const contract::Record& record : records->all()) {
            const auto frame = serde::read_frame(record.value);
            if (frame && (!schemas || schemas->value.find(frame->schema_id) == nullptr))
                report_({topic_->name, partition_, record.offset}, frame->schema_id);
        }
        return records;
    }

  private:
    const std::unique_ptr<contract::Cursor> records_;
    const TopicPtr topic_;
    const std::int32_t partition_;
    const PinnedLog::UnknownSchema report_;
};

/// A partition and an offset in it.
using RecordPosition = std::pair<std::int32_t, std::int64_t>;

RecordPosition record_position(const RowImage& row) {
    return {row.partition, row.offset};
}

/// Whether a plan made for one topic is valid for the other.
bool plans_alike(const contract::Topic& one, const contract::Topic& other) {
    const auto parts = [](const contract::Topic& topic) {
        return std::tie(topic.id, topic.version, topic.partition_count, topic.fields, topic.model,
                        topic.secrecy, topic.view, topic.history_ms, topic.live.error,
                        topic.subjects.digest);
    };
    return parts(one) == parts(other);
}

}  // namespace

/// The rows within an offset range, in offset order.
class PinnedLog::Rows final : public contract::Records {
  public:
    Rows(std::shared_ptr<const std::vector<RowImage>> rows, const contract::Scan& scan)
        : rows_(std::move(rows)) {
        auto row = std::ranges::lower_bound(
            *rows_, RecordPosition(scan.partition, scan.range.first), {}, record_position);
        for (; row != rows_->end() &&
               record_position(*row) < RecordPosition(scan.partition, scan.range.end);
             ++row)
            list_.push_back({.offset = row->offset,
                             .timestamp_ms = row->timestamp_ms,
                             .key = row->key,
                             .value = row->value});
        records_ = list_;
    }

  private:
    const std::shared_ptr<const std::vector<RowImage>> rows_;
    std::vector<contract::Record> list_;
};

Result<void> PinnedLog::read_only_error() {
    return contract::fail(sqlstate::kReadOnlySqlTransaction, "a live query cannot change anything");
}

void PinnedLog::begin_planning() {
    is_planning_ = true;
    has_time_travel_ = false;
    found_.clear();
    pinned_.clear();
    ranges_.clear();
    parts_.clear();
}

std::vector<TopicPtr> PinnedLog::end_planning() {
    is_planning_ = false;
    for (auto& [name, topic] : found_)
        topic = pinned_.try_emplace(topic->name, topic).first->second;
    return value_or_raise(topics());
}

bool PinnedLog::is_outdated() {
    return std::ranges::any_of(found_, [&](const auto& entry) {
        const TopicPtr now = value_or_raise(log_->find(entry.first));
        return now == nullptr || (now != entry.second && !plans_alike(*now, *entry.second));
    });
}

void PinnedLog::pin(const TopicPtr& topic, Ranges ranges) {
    pinned_[topic->name] = topic;
    ranges_[topic->name] = std::move(ranges);
}

PinnedLog::Part& PinnedLog::part_of(const std::string& slot, const TopicPtr& topic) {
    // No real topic name starts with `$`.
    const auto [known, is_new] = parts_.try_emplace('$' + slot);
    if (!is_new) return known->second;
    contract::Topic shown{.name = known->first,
                          .partition_count = topic->partition_count,
                          .fields = topic->fields,
                          .id = topic->id + '-' + slot,
                          .model = "log",
                          .columns = contract::ColumnPolicy::kNever,
                          .shows_row_ids = topic->has_row_ids()};
    for (contract::Field& field : shown.fields) field.is_key = false;
    known->second = {.shown = std::make_shared<const contract::Topic>(std::move(shown)),
                     .source = topic};
    return known->second;
}

std::string PinnedLog::show(const std::string& slot, const TopicPtr& topic, Ranges ranges,
                            Ranges except) {
    for (std::size_t i = 0; i < except.size(); ++i)
        if (ranges.at(i).first < except[i].end) ranges[i].record_count.reset();
    Part& part = part_of(slot, topic);
    part.except = std::move(except);
    ranges_[part.shown->name] = std::move(ranges);
    return part.shown->name;
}

std::string PinnedLog::show(const std::string& slot, const TopicPtr& topic,
                            std::vector<RowImage> rows) {
    std::ranges::sort(rows, {}, record_position);
    Ranges ranges(static_cast<std::size_t>(topic->partition_count));
    for (const RowImage& row : rows) {
        contract::OffsetRange& range = ranges.at(static_cast<std::size_t>(row.partition));
        if (range.end == 0) range.first = row.offset;
        range.end = row.offset + 1;
    }
    part_of(slot, topic).rows = std::make_shared<const std::vector<RowImage>>(std::move(rows));
    return show(slot, topic, std::move(ranges));
}

TopicPtr PinnedLog::source_of(const TopicPtr& topic) const {
    const auto part = parts_.find(topic->name);
    return part == parts_.end() ? topic : part->second.source;
}

void PinnedLog::hide_parts() {
    for (auto& [name, part] : parts_) part.rows.reset();
}

Result<std::vector<TopicPtr>> PinnedLog::topics() {
    if (is_planning_) return log_->topics();
    std::vector<TopicPtr> all;
    for (const auto& [name, topic] : pinned_) all.push_back(topic);
    return all;
}

Result<TopicPtr> PinnedLog::find(std::string_view name) {
    if (const auto part = parts_.find(name); part != parts_.end()) return part->second.shown;
    if (const auto known = found_.find(name); known != found_.end()) return known->second;
    if (const auto known = pinned_.find(name); known != pinned_.end()) return known->second;
    if (!is_planning_) return nullptr;
    DLOG_TRY_ASSIGN(TopicPtr topic, log_->find(name));
    if (topic != nullptr) found_.emplace(name, topic);
    return topic;
}

Result<TopicPtr> PinnedLog::find_at(std::string_view name, std::int64_t time_ns) {
    // The check of a VERSION looks up earlier definitions. A refresh's own AT clauses need none.
    const auto is_view = [](const auto& entry) { return !entry.second->view.empty(); };
    if (name.starts_with(kReservedNamePrefix) &&
        (has_time_travel_ || std::ranges::any_of(pinned_, is_view)))
        return log_->find_at(name, time_ns);
    DLOG_TRY_ASSIGN(TopicPtr now, find(name));
    if (!now || parts_.contains(name)) return now;
    DLOG_TRY_ASSIGN(const TopicPtr then, log_->find_at(name, time_ns));
    if (!then) return nullptr;
    const auto has_same_type = [&](const contract::Field& field) {
        const contract::Field* const was = then->find_member(field.member());
        return was == nullptr ||
               (was->type == field.type && was->is_generated() == field.is_generated());
    };
    if (now->id == then->id && now->has_primary_key() == then->has_primary_key() &&
        now->view == then->view && now->start_offsets == then->start_offsets &&
        std::ranges::all_of(now->fields, has_same_type))
        return now;
    return contract::fail(sqlstate::kFeatureNotSupported,
                          "a live query cannot read \"" + now->name +
                              "\" as it was before it was replaced, truncated or rewritten",
                          "Use a later time in AT, or an ordinary query.");
}

Result<std::vector<PinnedLog::Ranges>> PinnedLog::ranges(std::span<const TopicPtr> topics) {
    std::vector<Ranges> all;
    for (const TopicPtr& topic : topics) {
        const auto known = ranges_.find(topic->name);
        if (known == ranges_.end()) return log_->ranges(topics);
        all.push_back(known->second);
    }
    return all;
}

Result<contract::SnapshotRanges> PinnedLog::ranges_at(
    std::span<const TopicPtr> topics, const std::optional<contract::Snapshot>& snapshot) {
    // The pinned ranges are one snapshot, which is later than any time travel point.
    constexpr std::int64_t kPinnedTime = INT64_MAX;
    if (snapshot && snapshot->time_ns != kPinnedTime) return log_->ranges_at(topics, snapshot);
    DLOG_TRY_ASSIGN(auto pinned, ranges(topics));
    return contract::SnapshotRanges{.snapshot = {.time_ns = kPinnedTime},
                                    .ranges = std::move(pinned)};
}

Result<std::vector<std::int64_t>> PinnedLog::first_at(const TopicPtr& topic,
                                                      std::int64_t timestamp_ms) {
    const auto part = parts_.find(topic->name);
    if (part == parts_.end()) return log_->first_at(topic, timestamp_ms);
    // A virtual topic is small, so reading all of it is cheaper than a timestamp lookup.
    return std::vector<std::int64_t>(static_cast<std::size_t>(topic->partition_count), 0);
}

std::unique_ptr<contract::Cursor> PinnedLog::read(contract::Scan scan) {
    // By default, a live query continues at the new start of the log, as a consumer does.
    scan.must_be_complete &= requires_complete_reads_;
    if (const auto part = parts_.find(scan.topic->name); part != parts_.end()) {
        if (part->second.rows) {
            const auto rows = std::make_shared<const Rows>(part->second.rows, scan);
            return std::make_unique<OnePiece>(rows->all().empty() ? nullptr : rows);
        }
        scan.topic = part->second.source;
        if (const Ranges& except = part->second.except; !except.empty()) {
            const auto& earlier = except.at(static_cast<std::size_t>(scan.partition));
            return std::make_unique<DeltaCursor>(read_source(scan), earlier);
        }
    }
    return read_source(scan);
}

std::unique_ptr<contract::Cursor> PinnedLog::read_source(const contract::Scan& scan) {
    auto cursor = log_->read(scan);
    if (!on_unknown_schema_ || scan.topic->fields.empty() || scan.topic->is_keyed()) return cursor;
    return std::make_unique<SchemaCheckCursor>(std::move(cursor), scan, on_unknown_schema_);
}

Result<bool> PinnedLog::still_has(const TopicPtr& topic, std::int32_t partition,
                                  const contract::ReadMark& read) {
    return log_->still_has(topic, partition, read);
}

std::unique_ptr<contract::TableCopy> PinnedLog::find_copy(const TopicPtr& topic,
                                                          const std::string& version,
                                                          std::int64_t least) {
    return log_->find_copy(topic, version, least);
}

std::unique_ptr<contract::Writer> PinnedLog::write() {
    return std::make_unique<NoWriter>();
}

}  // namespace dlog::duck
