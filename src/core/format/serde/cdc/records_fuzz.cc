/// Fuzzes keys and change events. The first line of the input is a key, and the rest is an event.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "serde/cdc/event_reader.h"

using namespace dlog;
using namespace dlog::cdc;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view input(reinterpret_cast<const char*>(data), size);
    const std::string_view key = input.substr(0, input.find('\n'));
    for (const char* type :
         {"INT", "TEXT", "DATE", "TIME", "TIMESTAMP", "TIMESTAMPTZ", "BYTEA", "NUMERIC(9,2)",
          "INTERVAL", "JSON", "JSONB", "CHAR(3)", "TIMETZ", "REAL", "UUID", "BIT(9)"}) {
        const std::vector<schema::Column> columns = {{"a", type, true}, {"b", type, size % 2 == 0}};
        Settings settings{.format = "debezium", .time_unit = "ns", .decimals = "base64"};
        (void)EventReader(*TableFormat::of(settings, columns))
            .read(input.substr(key.size()), false);
        const std::string setting = KeyFormat::setting_for(key, columns);
        settings.key_format = setting;
        const auto format = TableFormat::of(settings, columns);
        if (!format || !(*format)->keys) continue;
        const KeyFormat& keys = *(*format)->keys;
        if (const auto canonical = keys.canonical_of(key))
            DLOG_ASSERT(keys.json_of(*canonical) == key, key);
        (void)keys.json_of(input.substr(key.size()));
        const std::string widened = KeyFormat::with_schema_of(setting, input.substr(key.size()));
        if (const auto both = KeyFormat::of(widened, columns, (*format)->assumptions))
            DLOG_ASSERT(both->canonical_of(key) == keys.canonical_of(key), key);
    }
    return 0;
}
