#include "serde/cdc/table_format.h"

#include <algorithm>
#include <utility>

#include "base/result.h"

namespace dlog::cdc {

Result<TableFormatPtr> TableFormat::of(const Settings& settings,
                                       std::vector<schema::Column> columns) {
    const bool has_events = settings.format == "debezium";
    const bool has_template = !settings.key_format.empty() && settings.key_format != "plain";
    if (!has_events && !has_template) return nullptr;
    if (!schema::has_key(columns)) {
        if (columns.empty()) return nullptr;
        return std::unexpected(std::string(has_events ? "format=debezium" : kKeyFormatSetting) +
                               " needs a PRIMARY KEY in schema, to update and delete rows");
    }
    TableFormat format{.columns = std::move(columns), .has_events = has_events};
    format.unwraps_values =
        has_events || std::ranges::count(format.columns, "payload", &schema::Column::member) == 0 ||
        std::ranges::count(format.columns, "schema", &schema::Column::member) == 0;
    if (settings.time_unit == "ms") format.assumptions.time_scale = 3;
    if (settings.time_unit == "us") format.assumptions.time_scale = 6;
    if (settings.time_unit == "ns") format.assumptions.time_scale = 9;
    if (settings.decimals == "base64") format.assumptions.decimals = Strings::kBase64;
    if (settings.decimals == "string") format.assumptions.decimals = Strings::kText;
    if (has_template) {
        auto keys = KeyFormat::of(settings.key_format, format.columns, format.assumptions);
        if (!keys) return std::unexpected("key.format does not fit the table: " + keys.error());
        format.keys = *std::move(keys);
        format.key_format = settings.key_format;
    }
    for (const std::string_view setting :
         {settings.format, settings.key_format, settings.time_unit, settings.decimals})
        format.version.append(setting).push_back('\n');
    for (const schema::Column& column : format.columns) {
        format.version += column.member() + '\t' + column.type + '\n';
        format.members[column.member()] = {encoding_of_type(column.type),
                                           column.type.contains('[')};
    }
    return std::make_shared<const TableFormat>(std::move(format));
}

}  // namespace dlog::cdc
