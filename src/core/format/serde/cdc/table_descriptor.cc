#include "serde/cdc/table_descriptor.h"

#include <string>

#include "schema/descriptor_settings.h"

namespace dlog::cdc {

namespace {

bool has_own_records(const schema::Descriptor& table) {
    return table.model() == schema::Model::kFacts || table.model() == schema::Model::kGraph ||
           table.is_live() || table.sequence;
}

}  // namespace

Result<TableFormatPtr> table_format_of(const schema::Descriptor& table) {
    if (!table.conversion.has_events && table.conversion.key_format.empty()) return nullptr;
    const auto text = [&](std::string_view name) { return schema::setting_text(table, name); };
    auto format = TableFormat::of({text(kFormatSetting), table.conversion.key_format,
                                   text(kTimeUnitSetting), text(kDecimalsSetting)},
                                  table.schema.columns);
    if (format && *format != nullptr && has_own_records(table))
        return std::unexpected("format and key.format apply only to tables that producers write");
    return format;
}

std::vector<schema::Column> undecided_key_of(const schema::Descriptor& table) {
    if (has_own_records(table) || !table.conversion.key_format.empty()) return {};
    std::vector<schema::Column> key = schema::key_columns_of(table.schema.columns);
    // An object is a canonical key of such a column, unless a connector writes the table.
    if (key.size() == 1 && encoding_of_type(key[0].type).kind == Kind::kJson &&
        !table.conversion.has_events)
        return {};
    return key;
}

}  // namespace dlog::cdc
