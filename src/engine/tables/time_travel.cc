#include "tables/time_travel.h"

#include "base/time_text.h"
#include "duck/errors.h"

namespace dlog::duck {
namespace {

constexpr const char* kSetting = "as_of";

}  // namespace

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

void refuse_too_early(const std::string& table, std::int64_t earliest_ms, const std::string& hint) {
    raise({.sqlstate = "72000",
           .message = "the rows of \"" + table + "\" are known since " +
                      utc_text(Timestamp{earliest_ms}) + " only",
           .hint = hint});
}

}  // namespace dlog::duck
