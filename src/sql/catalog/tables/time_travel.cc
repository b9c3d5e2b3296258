#include "tables/time_travel.h"

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <utility>

#include "base/sqlstate.h"
#include "base/time_text.h"
#include "contract/transaction_snapshot.h"
#include "duck/errors.h"
#include "duck/types/literals.h"
#include "duck/types/notice_receiver.h"
#include "duck/types/session_client.h"

namespace dlog::duck {
namespace {

using PartitionCuts = std::vector<contract::OffsetRange>;

constexpr const char* kSetting = "as_of";
constexpr const char* kClockSetting = "time_travel_by";
constexpr const char* kCommitTime = "commit_time";
constexpr const char* kRecordTime = "record_time";

void check_clock(duckdb::ClientContext& /*context*/, duckdb::SetScope /*scope*/,
                 duckdb::Value& value) {
    const std::string name = duckdb::StringUtil::Lower(value.ToString());
    if (name != kCommitTime && name != kRecordTime)
        raise(sqlstate::kInvalidParameterValue,
              "invalid value for parameter \"time_travel_by\": \"" + value.ToString() + '"',
              "Available values: commit_time, record_time.");
    value = duckdb::Value(name);
}

std::vector<std::int64_t> offsets_in_version(const duckdb::Value& value) {
    const auto list = value.DefaultCastAs(duckdb::LogicalType::LIST(duckdb::LogicalType::BIGINT));
    if (list.IsNull()) raise(sqlstate::kNullValueNotAllowed, "the value of AT cannot be NULL");
    std::vector<std::int64_t> numbers;
    for (const duckdb::Value& number : duckdb::ListValue::GetChildren(list)) {
        if (number.IsNull())
            raise(sqlstate::kNullValueNotAllowed, "the value of AT cannot be NULL");
        numbers.push_back(number.GetValue<std::int64_t>());
    }
    if (numbers.empty())
        raise(sqlstate::kInvalidParameterValue, "the offset list of AT cannot be empty");
    return numbers;
}

duckdb::Value version_list(const std::vector<std::int64_t>& numbers) {
    duckdb::vector<duckdb::Value> values;
    for (const std::int64_t number : numbers) values.push_back(duckdb::Value::BIGINT(number));
    return duckdb::Value::LIST(duckdb::LogicalType::BIGINT, std::move(values));
}

void warn_client(duckdb::ClientContext& context, std::string message, std::string hint) {
    if (contract::Client* const client = NoticeReceiver::of(context).client)
        client->notice({.sqlstate = sqlstate::kWarning,
                        .message = std::move(message),
                        .hint = std::move(hint)});
}

/// The whole microsecond counts, because `now()` is rounded down.
std::optional<PartitionCuts> cut_at_microsecond(contract::TransactionSnapshot& snapshot,
                                                const contract::TopicPtr& topic,
                                                std::int64_t time_us) {
    return value_or_raise(snapshot.cut_at(topic, time_us * 1000 + 999));
}

bool has_records_before(contract::Log& log, const contract::TopicPtr& topic, std::int64_t time_ms) {
    const auto ends = value_or_raise(log.first_at(topic, time_ms));
    const auto cuts = value_or_raise(log.ranges({&topic, 1})).at(0);
    for (std::size_t i = 0; i < std::min(ends.size(), cuts.size()); ++i)
        if (std::min(ends[i], cuts[i].end) > cuts[i].first) return true;
    return false;
}

struct RecordPlace {
    std::size_t partition = 0;
    std::int64_t offset = 0;
    std::int64_t producer = 0;
};

/// Returns each partition's last committed record with this timestamp, unless `shown` has it.
std::vector<RecordPlace> find_later_commits(contract::Log& log,
                                            contract::TransactionSnapshot& snapshot,
                                            const contract::TopicPtr& topic, std::int64_t time_ms,
                                            const PartitionCuts& shown) {
    const auto ends = value_or_raise(log.first_at(topic, time_ms + 1));
    if (std::ranges::equal(ends, contract::stable_ends(shown), std::less_equal())) return {};
    const auto firsts = value_or_raise(log.first_at(topic, time_ms));
    const PartitionCuts latest = value_or_raise(snapshot.cut_at(topic, INT64_MAX)).value_or(shown);
    std::vector<RecordPlace> places;
    for (std::size_t i = 0; i < latest.size(); ++i) {
        const std::int64_t end = std::min(ends.at(i), latest[i].end);
        if (firsts.at(i) >= end) continue;
        const auto cursor = log.read({.topic = topic,
                                      .partition = static_cast<std::int32_t>(i),
                                      .range = latest[i].part(firsts[i], end)});
        std::optional<RecordPlace> last;
        while (const auto records = value_or_raise(cursor->next()))
            last = {i, records->all().back().offset, records->all().back().producer};
        if (last && !shown.at(i).shows(last->offset, last->producer)) places.push_back(*last);
    }
    return places;
}

/// The history of a fact gives each change's record timestamp, which precedes its commit. Clients
/// pass that time back, so it denotes the first state that has the change. This searches for it.
PartitionCuts include_changes_at(contract::Log& log, contract::TransactionSnapshot& snapshot,
                                 const contract::TopicPtr& topic, std::int64_t time_us,
                                 PartitionCuts cuts) {
    const auto changes = find_later_commits(log, snapshot, topic, time_us / 1000, cuts);
    if (changes.empty()) return cuts;
    // Keeps the cuts if they have all changes, as those of the snapshot do.
    const auto try_time = [&](std::int64_t time) {
        auto found = cut_at_microsecond(snapshot, topic, time);
        const auto is_shown = [&](const RecordPlace& one) {
            return found->at(one.partition).shows(one.offset, one.producer);
        };
        if (found && !std::ranges::all_of(changes, is_shown)) return false;
        if (found) cuts = *std::move(found);
        return true;
    };
    std::int64_t early = time_us;
    std::int64_t late = time_us + 1000;
    while (!try_time(late)) early = std::exchange(late, late + (late - time_us));
    while (late - early > 1) {
        const std::int64_t middle = std::midpoint(early, late);
        (try_time(middle) ? late : early) = middle;
    }
    return cuts;
}

}  // namespace

std::int64_t PointInTime::offset_in(const contract::Topic& topic, std::int32_t partition) const {
    if (offsets.empty()) return value;
    if (std::ssize(offsets) != topic.partition_count)
        raise(sqlstate::kInvalidParameterValue, "VERSION needs an offset for each of the " +
                                                    std::to_string(topic.partition_count) +
                                                    " partitions of \"" + topic.name + '"');
    return offsets.at(static_cast<std::size_t>(partition));
}

void PointInTime::exclude_from(contract::OffsetRange& cut, std::int32_t partition) const {
    std::map<std::int64_t, std::int64_t> firsts;
    for (std::size_t i = 0; i + 2 < excluded.size(); i += 3)
        if (excluded[i] == partition && 0 <= excluded[i + 1] && excluded[i + 1] < cut.end &&
            excluded[i + 2] >= 0)
            firsts.emplace(excluded[i + 2], excluded[i + 1]);
    if (firsts.empty()) return;
    for (const auto& [first, producer] : cut.excluded) {
        std::int64_t& least = firsts.try_emplace(producer, first).first->second;
        least = std::min(least, first);
    }
    std::vector<contract::ExcludedTransaction> all;
    all.reserve(firsts.size());
    for (const auto& [producer, first] : firsts) all.push_back({first, producer});
    cut.excluded = contract::ExcludedTransactions(std::move(all));
    cut.record_count.reset();
}

PointInTime point_of(std::span<const contract::OffsetRange> cuts) {
    PointInTime point{.is_offset = true};
    for (const contract::OffsetRange& cut : cuts) {
        for (const auto& [first, producer] : cut.excluded)
            point.excluded.insert(point.excluded.end(),
                                  {std::ssize(point.offsets), first, producer});
        point.offsets.push_back(cut.end);
    }
    return point;
}

duckdb::Value version_value(std::span<const contract::OffsetRange> cuts) {
    const PointInTime point = point_of(cuts);
    if (point.excluded.empty()) return version_list(point.offsets);
    return duckdb::Value::STRUCT(
        {{"ends", version_list(point.offsets)}, {"excluded", version_list(point.excluded)}});
}

PointInTime point_of(duckdb::ClientContext& context, const duckdb::BoundAtClause& at) {
    const bool is_offset = duckdb::StringUtil::CIEquals(at.Unit(), "version");
    if (!is_offset && !duckdb::StringUtil::CIEquals(at.Unit(), "timestamp"))
        raise(sqlstate::kSyntaxError, "AT takes TIMESTAMP or VERSION, not " + at.Unit());
    // DuckDB evaluates the clause when it prepares the statement, where a parameter is NULL.
    if (at.GetValue().IsNull())
        raise(sqlstate::kNullValueNotAllowed, "the value of AT cannot be NULL",
              "It cannot be a parameter either. Write a literal instead.");
    const duckdb::LogicalType& given = at.GetValue().type();
    if (is_offset && given.id() == duckdb::LogicalTypeId::LIST)
        return {.is_offset = true, .offsets = offsets_in_version(at.GetValue())};
    if (is_offset && given.id() == duckdb::LogicalTypeId::STRUCT &&
        duckdb::StructType::GetChildCount(given) == 2) {
        const auto& lists = duckdb::StructValue::GetChildren(at.GetValue());
        return {.is_offset = true,
                .offsets = offsets_in_version(lists[0]),
                .excluded = offsets_in_version(lists[1])};
    }
    if (is_offset)
        return {true,
                at.GetValue().DefaultCastAs(duckdb::LogicalType::BIGINT).GetValue<std::int64_t>()};
    const duckdb::LogicalType type = duckdb::LogicalType::TIMESTAMP_TZ;
    const auto time = literal_of(context, at.GetValue(), type).CastAs(context, type);
    return {false, duckdb::TimestampValue::Get(time).value};
}

void add_time_travel_settings(duckdb::DBConfig& config) {
    const duckdb::LogicalType type = duckdb::LogicalType::TIMESTAMP_TZ;
    config.AddExtensionOption(kSetting, "the time as of which tables are read", type,
                              duckdb::Value(type));
    config.AddExtensionOption(
        kClockSetting, "the timestamps with which AT and as_of compare a time",
        duckdb::LogicalType::VARCHAR, duckdb::Value(kCommitTime), check_clock);
}

std::optional<PointInTime> as_of(duckdb::ClientContext& context) {
    duckdb::Value time;
    if (!context.TryGetCurrentSetting(kSetting, time) || time.IsNull()) return std::nullopt;
    return PointInTime{.is_offset = false, .value = duckdb::TimestampValue::Get(time).value};
}

std::int64_t commit_time_of(const PointInTime& at) {
    return std::clamp<std::int64_t>(at.value, 0, INT64_MAX / 1000 - 1) * 1000 + 999;
}

bool travels_by_record_time(duckdb::ClientContext& context) {
    // A PostgreSQL connection keeps the setting with its others, so that ROLLBACK and DISCARD undo
    // a change. Other sessions use DuckDB's option.
    contract::Client* const client = client_of(context);
    if (client != nullptr && client->setting(kClockSetting) == kRecordTime) return true;
    duckdb::Value name;
    return context.TryGetCurrentSetting(kClockSetting, name) && name.ToString() == kRecordTime;
}

std::optional<PartitionCuts> cut_by_commit_time(duckdb::ClientContext& context, contract::Log& log,
                                                contract::TransactionSnapshot& snapshot,
                                                const contract::TopicPtr& topic,
                                                const PointInTime& at, bool existed) {
    const std::int64_t time_us = commit_time_of(at) / 1000;
    auto cuts = cut_at_microsecond(snapshot, topic, time_us);
    if (!cuts) {
        warn_client(context,
                    "time travel in \"" + topic->name +
                        "\" uses record timestamps, and may show part of a transaction",
                    "Records have no commit times if they were copied from another topic. SET "
                    "time_travel_by = record_time hides this warning.");
        return std::nullopt;
    }
    // A client with a resolution of milliseconds sends the first or the last microsecond of one.
    if (topic->model == "facts" && (time_us % 1000 == 0 || time_us % 1000 == 999))
        cuts = include_changes_at(log, snapshot, topic, time_us, *std::move(cuts));
    if (contract::sum_of_ends(*cuts) > 0 || NoticeReceiver::of(context).client == nullptr)
        return cuts;
    if (has_records_before(log, topic, time_us / 1000))
        warn_client(context,
                    '"' + topic->name +
                        "\" was empty at that time, but has records with earlier timestamps",
                    "For imported history, SET time_travel_by = record_time, or use the option "
                    "record_time (--record-time).");
    else if (!existed)
        // A deleted topic leaves no trace, so the name may have belonged to another table.
        warn_client(context,
                    '"' + topic->name + "\" did not exist at that time, and is shown as empty",
                    "If an earlier table had this name, it was purged or is no longer retained.");
    return cuts;
}

void reject_too_early(const std::string& table, std::int64_t earliest_ms, const std::string& hint) {
    raise(sqlstate::kSnapshotTooOld,
          "the history of \"" + table + "\" starts at " + utc_text(Timestamp{earliest_ms}), hint);
}

}  // namespace dlog::duck
