#include "client/key_encoder.h"

#include <utility>

#include "base/lookup.h"
#include "base/result.h"
#include "schema/key_text.h"

namespace dlog::client {

KeyEncoder::KeyEncoder(const SettingValues& settings)
    : columns_(schema::parse_columns(value_or_empty(settings, schema::kSetting))
                   .value_or(std::vector<schema::Column>())),
      format_(cdc::TableFormat::of({.key_format = value_or_empty(settings, cdc::kKeyFormatSetting),
                                    .time_unit = value_or_empty(settings, cdc::kTimeUnitSetting),
                                    .decimals = value_or_empty(settings, cdc::kDecimalsSetting)},
                                   columns_)) {}

std::string KeyEncoder::canonical(std::string_view key) const {
    return schema::encode_key(key, columns_).value_or(std::string(key));
}

Result<std::string> KeyEncoder::stored(std::string_view key, bool is_put) const {
    // The node validates the keys that are left as they are.
    const std::string unchanged(key);
    if (!format_) return unchanged;
    const auto encoded = schema::encode_key(key, columns_);
    if (*format_ != nullptr) {
        const cdc::KeyFormat& keys = *(*format_)->keys;
        if (keys.schema_id() || !encoded || keys.read(key)) return unchanged;
        return keys.json_of(*encoded).value_or(unchanged);
    }
    if (encoded || !is_put || cdc::KeyFormat::is_structured(key, columns_))
        return encoded.value_or(unchanged);
    return unexpected(Error{.kind = ErrorKind::kBadRequest, .detail = encoded.error()});
}

port::Task<Result<KeyEncoder>> describe_keys(Cluster& cluster, std::string topic,
                                             Instant deadline) {
    std::vector<std::string> names;
    for (const std::string_view name :
         {schema::kSetting, cdc::kKeyFormatSetting, cdc::kTimeUnitSetting, cdc::kDecimalsSetting})
        names.emplace_back(name);
    DLOG_CO_TRY_ASSIGN(
        const SettingValues settings,
        co_await describe_table_settings(cluster, std::move(topic), std::move(names), deadline));
    co_return KeyEncoder(settings);
}

}  // namespace dlog::client
