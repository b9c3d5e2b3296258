#include "serde/cdc/topic_settings.h"

#include <algorithm>
#include <string_view>

#include "base/lookup.h"
#include "base/rank.h"
#include "schema/live.h"
#include "schema/sequence.h"

namespace dlog::cdc {

namespace {

std::vector<schema::Column> declared_columns(const TopicSettings& topic) {
    return schema::parse_columns(value_or_empty(topic, schema::kSetting))
        .value_or(std::vector<schema::Column>());
}

bool has_own_records(const TopicSettings& topic) {
    return value_or_empty(topic, "model") == "facts" || value_or_empty(topic, "model") == "graph" ||
           !value_or_empty(topic, schema::kLiveQuerySetting).empty() ||
           !value_or_empty(topic, schema::kSequenceSetting).empty();
}

}  // namespace

Settings format_settings_of(const TopicSettings& topic) {
    return {.format = value_or_empty(topic, kFormatSetting),
            .key_format = value_or_empty(topic, kKeyFormatSetting),
            .time_unit = value_or_empty(topic, kTimeUnitSetting),
            .decimals = value_or_empty(topic, kDecimalsSetting)};
}

Result<TableFormatPtr> table_format_of(const TopicSettings& topic) {
    const Settings settings = format_settings_of(topic);
    if (settings.format.empty() && settings.key_format.empty()) return nullptr;
    auto format = TableFormat::of(settings, declared_columns(topic));
    if (!format || *format == nullptr) return format;
    if (has_own_records(topic))
        return std::unexpected("format and key.format apply only to tables that producers write");
    const std::string_view strategy = value_or_empty(topic, kStrategySetting);
    // Compaction would rank the stored events, and SQL the rows and tombstones that they become.
    if ((*format)->has_events && !strategy.empty() && strategy != "offset")
        return std::unexpected("format=debezium needs compaction.strategy=offset");
    return format;
}

std::vector<schema::Column> undecided_key_of(const TopicSettings& topic) {
    if (has_own_records(topic) || !value_or_empty(topic, "mirror.source").empty() ||
        !value_or_empty(topic, kKeyFormatSetting).empty())
        return {};
    std::vector<schema::Column> key = declared_columns(topic);
    std::erase_if(key, [](const schema::Column& column) { return !column.is_key; });
    // An object is a canonical key of such a column, unless a connector writes the table.
    if (key.size() == 1 && encoding_of_type(key[0].type).kind == Kind::kJson &&
        value_or_empty(topic, kFormatSetting) != "debezium")
        return {};
    return key;
}

}  // namespace dlog::cdc
