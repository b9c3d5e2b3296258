#include "tables/time_travel.h"

#include "base/sqlstate.h"
#include "base/time_text.h"
#include "duck/errors.h"
#include "types/literals.h"

namespace dlog::duck {
namespace {

constexpr const char* kSetting = "as_of";

}  // namespace

std::int64_t PointInTime::offset_in(const contract::Topic& topic, std::int32_t partition) const {
    if (offsets.empty()) return value;
    if (std::ssize(offsets) != topic.partition_count)
        raise(sqlstate::kInvalidParameterValue, "VERSION needs an offset for each of the " +
                                                    std::to_string(topic.partition_count) +
                                                    " partitions of \"" + topic.name + '"');
    return offsets.at(static_cast<std::size_t>(partition));
}

PointInTime point_of(duckdb::ClientContext& context, const duckdb::BoundAtClause& at) {
    const bool is_offset = duckdb::StringUtil::CIEquals(at.Unit(), "version");
    if (!is_offset && !duckdb::StringUtil::CIEquals(at.Unit(), "timestamp"))
        raise(sqlstate::kSyntaxError, "AT takes TIMESTAMP or VERSION, not " + at.Unit());
    if (at.GetValue().IsNull())
        raise(sqlstate::kNullValueNotAllowed, "the value of AT cannot be NULL");
    if (is_offset && at.GetValue().type().id() == duckdb::LogicalTypeId::LIST) {
        PointInTime point{.is_offset = true};
        const auto list =
            at.GetValue().DefaultCastAs(duckdb::LogicalType::LIST(duckdb::LogicalType::BIGINT));
        for (const duckdb::Value& offset : duckdb::ListValue::GetChildren(list)) {
            if (offset.IsNull())
                raise(sqlstate::kNullValueNotAllowed, "the value of AT cannot be NULL");
            point.offsets.push_back(offset.GetValue<std::int64_t>());
        }
        if (point.offsets.empty())
            raise(sqlstate::kInvalidParameterValue, "the offset list of AT cannot be empty");
        return point;
    }
    if (is_offset)
        return {true,
                at.GetValue().DefaultCastAs(duckdb::LogicalType::BIGINT).GetValue<std::int64_t>()};
    const duckdb::LogicalType type = duckdb::LogicalType::TIMESTAMP_TZ;
    const auto time = literal_of(context, at.GetValue(), type).CastAs(context, type);
    return {false, duckdb::TimestampValue::Get(time).value};
}

void add_as_of_setting(duckdb::DBConfig& config) {
    const duckdb::LogicalType type = duckdb::LogicalType::TIMESTAMP_TZ;
    config.AddExtensionOption(kSetting, "the time as of which tables are read", type,
                              duckdb::Value(type));
}

std::optional<PointInTime> as_of(duckdb::ClientContext& context) {
    duckdb::Value time;
    if (!context.TryGetCurrentSetting(kSetting, time) || time.IsNull()) return std::nullopt;
    return PointInTime{.is_offset = false, .value = duckdb::TimestampValue::Get(time).value};
}

void reject_too_early(const std::string& table, std::int64_t earliest_ms, const std::string& hint) {
    raise(sqlstate::kSnapshotTooOld,
          "the history of \"" + table + "\" starts at " + utc_text(Timestamp{earliest_ms}), hint);
}

}  // namespace dlog::duck
