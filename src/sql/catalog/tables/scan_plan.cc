#include "tables/scan_plan.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "contract/cluster_time.h"
#include "contract/staged_log.h"
#include "duck/errors.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::Expression;
using duckdb::ExpressionType;

std::int64_t milliseconds_after(std::int64_t microseconds) {
    const std::int64_t whole = microseconds / 1000;
    return whole * 1000 < microseconds ? whole + 1 : whole;
}

Bounds* bounds_of(ScanData& data, Source source) {
    switch (source) {
        case Source::kPartition:
            return &data.partitions;
        case Source::kOffset:
            return &data.offsets;
        case Source::kTimestamp:
            return &data.timestamps;
        default:
            return nullptr;
    }
}

/// Evaluates an expression that is constant within the statement, such as 5 or now() - INTERVAL 1
/// HOUR.
std::optional<std::int64_t> constant(duckdb::ClientContext& context, const Expression& expression) {
    if (!expression.IsScalar() || expression.IsVolatile() || expression.HasParameter())
        return std::nullopt;
    duckdb::Value value;
    if (!duckdb::ExpressionExecutor::TryEvaluateScalar(context, expression, value) ||
        value.IsNull())
        return std::nullopt;
    switch (value.type().id()) {
        case duckdb::LogicalTypeId::TIMESTAMP_TZ:
            return duckdb::TimestampValue::Get(value).value;
        case duckdb::LogicalTypeId::INTEGER:
        case duckdb::LogicalTypeId::BIGINT:
            return value.GetValue<std::int64_t>();
        default:
            return std::nullopt;
    }
}

/// Narrows the bounds by `column OP value`. Returns false for any other form of condition.
bool narrow_bounds(duckdb::ClientContext& context, const duckdb::LogicalGet& get, ScanData& data,
                   const Expression& column, ExpressionType comparison, const Expression& value) {
    if (column.GetExpressionType() != ExpressionType::BOUND_COLUMN_REF) return false;
    const auto& binding = column.Cast<duckdb::BoundColumnRefExpression>().binding;
    if (binding.table_index != get.table_index) return false;
    const auto id = get.GetColumnIds()[binding.column_index].GetPrimaryIndex();
    Bounds* const bounds = bounds_of(data, data.table.source(id));
    if (bounds == nullptr) return false;
    const auto at = constant(context, value);
    constexpr Bounds kAll;
    if (!at || *at == kAll.from || *at == kAll.to) return false;
    switch (comparison) {
        case ExpressionType::COMPARE_EQUAL:
            bounds->from = std::max(bounds->from, *at);
            bounds->to = std::min(bounds->to, *at);
            return true;
        case ExpressionType::COMPARE_GREATERTHAN:
            bounds->from = std::max(bounds->from, *at + 1);
            return true;
        case ExpressionType::COMPARE_GREATERTHANOREQUALTO:
            bounds->from = std::max(bounds->from, *at);
            return true;
        case ExpressionType::COMPARE_LESSTHAN:
            bounds->to = std::min(bounds->to, *at - 1);
            return true;
        case ExpressionType::COMPARE_LESSTHANOREQUALTO:
            bounds->to = std::min(bounds->to, *at);
            return true;
        default:
            return false;
    }
}

bool take_filter(duckdb::ClientContext& context, const duckdb::LogicalGet& get, ScanData& data,
                 const Expression& filter) {
    if (filter.GetExpressionClass() == duckdb::ExpressionClass::BOUND_BETWEEN) {
        const auto& between = filter.Cast<duckdb::BoundBetweenExpression>();
        return narrow_bounds(context, get, data, *between.input, between.LowerComparisonType(),
                             *between.lower) &&
               narrow_bounds(context, get, data, *between.input, between.UpperComparisonType(),
                             *between.upper);
    }
    if (filter.GetExpressionClass() != duckdb::ExpressionClass::BOUND_COMPARISON) return false;
    const auto& comparison = filter.Cast<duckdb::BoundComparisonExpression>();
    const auto type = comparison.GetExpressionType();
    return narrow_bounds(context, get, data, *comparison.left, type, *comparison.right) ||
           narrow_bounds(context, get, data, *comparison.right,
                         duckdb::FlipComparisonExpression(type), *comparison.left);
}

/// Generates offsets without reading the log. The range must have no gaps.
class OffsetCursor : public contract::Cursor {
  public:
    explicit OffsetCursor(const contract::OffsetRange& range) : left_(range) {}

    contract::Result<contract::RecordsPtr> next() override {
        constexpr std::int64_t kAtOnce = STANDARD_VECTOR_SIZE;
        const std::int64_t end = std::min(left_.first + kAtOnce, left_.end);
        if (left_.first >= end) return contract::RecordsPtr();
        auto piece = std::make_shared<Piece>();
        for (; left_.first < end; ++left_.first) piece->list.push_back({.offset = left_.first});
        piece->show();
        return contract::RecordsPtr(std::move(piece));
    }

  private:
    struct Piece : contract::Records {
        std::vector<contract::Record> list;
        void show() { records_ = list; }
    };

    contract::OffsetRange left_;
};

std::unique_ptr<contract::Cursor> read_last(contract::Log& log, const ScanData& data,
                                            const Piece& piece, std::int64_t depth, Needs needs) {
    const std::int64_t first = std::max(piece.range.first, piece.range.end - depth);
    return open_piece(log, data, {piece.partition, piece.range.part(first, piece.range.end)},
                      needs);
}

/// Returns the greatest timestamps or offsets in the last `depth` offsets of each partition: at
/// most `data.ends->last` of them, in any order.
std::vector<std::int64_t> greatest(contract::Log& log, const ScanData& data,
                                   const std::vector<Piece>& partitions, std::int64_t depth) {
    const Ends& ends = *data.ends;
    const Needs needs = ends.by == Source::kOffset ? Needs::kOffsets : Needs::kRecords;
    std::vector<std::int64_t> found;
    for (const Piece& piece : partitions) {
        const auto cursor = read_last(log, data, piece, depth, needs);
        while (const auto records = value_or_raise(cursor->next()))
            for (const auto& record : records->all())
                if (data.timestamps.has(microseconds(record.timestamp_ms)))
                    found.push_back(ends.by == Source::kOffset ? record.offset
                                                               : record.timestamp_ms);
    }
    if (found.size() > ends.last) {
        std::ranges::nth_element(found, found.begin() + static_cast<std::ptrdiff_t>(ends.last),
                                 std::greater());
        found.resize(ends.last);
    }
    return found;
}

/// Advances the start of each range to the first record that can be among the greatest.
void keep_last(duckdb::ClientContext& context, const ScanData& data,
               std::vector<Piece>& partitions) {
    const Ends& ends = *data.ends;
    auto& transaction = LogTransaction::of(context, data.table.ParentCatalog());
    // The depth grows by multiplication, so it must start above zero.
    DLOG_ASSERT(ends.last > 0);
    std::int64_t longest = 0;
    for (const Piece& piece : partitions)
        longest = std::max(longest, piece.range.end - piece.range.first);
    // Compaction leaves gaps, so a range may have fewer records than offsets.
    for (auto depth = static_cast<std::int64_t>(ends.last); depth < longest; depth *= 16) {
        const auto found = greatest(transaction.log(), data, partitions, depth);
        if (found.size() < ends.last) continue;
        const std::int64_t least = std::ranges::min(found);
        const auto firsts = ends.by == Source::kTimestamp
                                ? transaction.first_at(data.table.topic(), least)
                                : std::vector<std::int64_t>();
        for (Piece& piece : partitions) {
            const std::int64_t first =
                firsts.empty() ? least : firsts.at(static_cast<std::size_t>(piece.partition));
            const contract::OffsetRange& range = piece.range;
            piece.range = range.part(std::clamp(first, range.first, range.end), range.end);
        }
        return;
    }
}

/// Returns single-offset ranges for the first and the last record of each partition's range.
std::vector<Piece> outermost(duckdb::ClientContext& context, const ScanData& data,
                             const std::vector<Piece>& partitions) {
    auto& log = LogTransaction::of(context, data.table.ParentCatalog()).log();
    std::vector<Piece> pieces;
    for (const Piece& piece : partitions) {
        const auto one = [&](std::int64_t offset) {
            pieces.push_back({piece.partition, piece.range.part(offset, offset + 1)});
        };
        const auto length = piece.range.end - piece.range.first;
        const auto first =
            value_or_raise(read_last(log, data, piece, length, Needs::kOffsets)->next());
        if (!first) continue;
        one(first->all().front().offset);
        std::optional<std::int64_t> last;
        for (std::int64_t depth = 1; !last; depth *= 16) {
            const auto cursor = read_last(log, data, piece, depth, Needs::kOffsets);
            while (const auto records = value_or_raise(cursor->next()))
                last = records->all().back().offset;
            if (last || depth < length) continue;
            raise(sqlstate::kSerializationFailure,
                  "records of \"" + data.table.topic()->name +
                      "\" were removed while the statement read them",
                  "Run the statement again.");
        }
        if (*last != first->all().front().offset) one(*last);
    }
    return pieces;
}

/// Whether the definition's own TRUNCATE accounts for all records before the ranges.
bool starts_at_truncation(const contract::Topic& topic,
                          const std::vector<contract::OffsetRange>& ranges) {
    for (std::size_t i = 0; i < ranges.size(); ++i)
        if (ranges[i].first > (i < topic.start_offsets.size() ? topic.start_offsets[i] : 0))
            return false;
    return true;
}

/// Throws if the topic's oldest records have been deleted and none of the `past` ones remains. An
/// empty result would wrongly suggest that nothing had been written by then.
void check_retained(duckdb::ClientContext& context, contract::Log& log,
                    const contract::TopicPtr& topic, const PointInTime& at,
                    const std::vector<contract::OffsetRange>& ranges,
                    const std::vector<contract::OffsetRange>& past) {
    const auto is_empty = [](const auto& range) { return range.end <= range.first; };
    if (!std::ranges::all_of(past, is_empty)) return;
    if (std::ranges::all_of(ranges, [](const auto& range) { return range.first == 0; })) return;
    if (std::ranges::all_of(ranges, is_empty)) {
        // The time of a deletion is not recorded, so only the present is known to be empty.
        const auto began = duckdb::MetaTransaction::Get(context).start_timestamp;
        if (at.value >= began.value || starts_at_truncation(*topic, past)) return;
    }
    std::int64_t earliest = now_ms();
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        if (ranges[i].first == ranges[i].end) continue;
        const auto cursor = log.read(
            {.topic = topic, .partition = static_cast<std::int32_t>(i), .range = ranges[i]});
        if (const auto records = value_or_raise(cursor->next()))
            earliest = std::min(earliest, records->all().front().timestamp_ms);
    }
    reject_too_early(
        topic->name, earliest,
        "TRUNCATE or retention has deleted the earlier records. The topic settings retention.ms "
        "and retention.bytes control how long history is kept.");
}

/// Throws if compaction may have removed `past` rows, as it does after ADD PRIMARY KEY.
void check_not_compacted(const contract::Topic& topic,
                         const std::vector<contract::OffsetRange>& ranges,
                         const std::vector<contract::OffsetRange>& past) {
    for (std::size_t i = 0; i < past.size(); ++i)
        if (past[i].first < std::min(past[i].end, ranges.at(i).compacted_end))
            raise(sqlstate::kSnapshotTooOld,
                  "compaction has removed rows that \"" + topic.name + "\" had at that time",
                  "Use a time after the table's last change of definition.");
}

/// Returns the offset up to which compaction may have advanced when the cut is read. A query of the
/// present shows what compaction has left, but a past state must not lose records to later ones.
std::int64_t accepted_compaction(const LogTransaction& transaction, const ScanData& data,
                                 const contract::OffsetRange& cut) {
    const auto* const block = transaction.session().block;
    if (data.at || (block != nullptr && block->is_open() && !block->is_read_committed()))
        return std::min(cut.compacted_end, cut.stable_end());
    return cut.compacted_end > 0 ? INT64_MAX : 0;
}

}  // namespace

bool ScanData::Equals(const duckdb::FunctionData& other) const {
    const auto& scan = other.Cast<ScanData>();
    return table.topic()->id == scan.table.topic()->id && table.sources() == scan.table.sources() &&
           partitions == scan.partitions && offsets == scan.offsets &&
           timestamps == scan.timestamps && at == scan.at && ends == scan.ends;
}

std::int64_t now_ms() {
    return contract::cluster_time_us() / 1000;
}

std::int64_t milliseconds_before(std::int64_t microseconds) {
    const std::int64_t whole = microseconds / 1000;
    return whole * 1000 > microseconds ? whole - 1 : whole;
}

bool needs_no_records(const ScanData& data, const Piece& piece, Needs needs) {
    return needs == Needs::kOffsets && data.timestamps.has_all() && piece.range.is_dense();
}

std::unique_ptr<contract::Cursor> open_piece(contract::Log& log, const ScanData& data,
                                             const Piece& piece, Needs needs) {
    if (needs_no_records(data, piece, needs)) return std::make_unique<OffsetCursor>(piece.range);
    return log.read({.topic = data.table.topic(),
                     .partition = piece.partition,
                     .range = piece.range,
                     .needs_headers = needs == Needs::kHeaders,
                     .must_be_complete = true,
                     .keeps_frames = needs <= Needs::kFrames,
                     .keeps_keys = true});
}

std::int64_t microseconds(std::int64_t timestamp_ms) {
    // The earliest timestamp that DuckDB supports, in 290309 BC.
    constexpr std::int64_t kFirst = -9223372022400000;
    constexpr std::int64_t kInfinity = std::numeric_limits<std::int64_t>::max();
    if (timestamp_ms > kInfinity / 1000) return kInfinity;
    return timestamp_ms < kFirst ? -kInfinity : timestamp_ms * 1000;
}

void take_bounds(duckdb::ClientContext& context, duckdb::LogicalGet& get,
                 duckdb::FunctionData* data,
                 duckdb::vector<duckdb::unique_ptr<Expression>>& filters) {
    auto& scan = data->Cast<ScanData>();
    std::erase_if(filters,
                  [&](const auto& filter) { return take_filter(context, get, scan, *filter); });
}

std::vector<Piece> partitions_to_read(duckdb::ClientContext& context, const ScanData& data) {
    auto& transaction = LogTransaction::of(context, data.table.ParentCatalog());
    const contract::TopicPtr& topic = data.table.topic();
    std::vector<std::int64_t> firsts;
    if (constexpr Bounds kAll; data.timestamps.from != kAll.from)
        firsts = transaction.first_at(topic, milliseconds_after(data.timestamps.from));
    const auto& present = transaction.ranges(topic);
    std::vector<contract::OffsetRange> past;
    if (data.at) past = transaction.ranges_at(topic, *data.at);
    if (data.at && !data.at->is_offset)
        check_retained(context, transaction.log(), topic, *data.at, present, past);
    if (contract::is_past(*topic)) check_not_compacted(*topic, present, past);

    std::vector<Piece> partitions;
    const auto& ranges = data.at ? past : present;
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        if (!data.partitions.has(static_cast<std::int64_t>(i))) continue;
        std::int64_t first = std::max(ranges[i].first, data.offsets.from);
        if (i < firsts.size()) first = std::max(first, firsts[i]);
        const std::int64_t end =
            data.offsets.to < ranges[i].end ? data.offsets.to + 1 : ranges[i].end;
        if (first >= end) continue;
        partitions.push_back({static_cast<std::int32_t>(i), ranges[i].part(first, end)});
        partitions.back().range.compacted_end = accepted_compaction(transaction, data, ranges[i]);
    }
    return partitions;
}

std::vector<Piece> ranges_to_read(duckdb::ClientContext& context, const ScanData& data) {
    auto partitions = partitions_to_read(context, data);
    if (data.ends && data.ends->first) return outermost(context, data, partitions);
    if (data.ends) keep_last(context, data, partitions);
    return partitions;
}

}  // namespace dlog::duck
