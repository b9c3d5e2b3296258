/// The topic settings that describe how a connector writes a table's records.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"
#include "serde/cdc/key_format.h"
#include "serde/cdc/logical_types.h"

namespace dlog::cdc {

inline constexpr std::string_view kFormatSetting = "format";
inline constexpr std::string_view kKeyFormatSetting = "key.format";
inline constexpr std::string_view kTimeUnitSetting = "debezium.time.unit";
inline constexpr std::string_view kDecimalsSetting = "debezium.decimals";

/// The raw values of these settings. An empty one is not set.
struct Settings {
    std::string_view format = {};
    std::string_view key_format = {};
    std::string_view time_unit = {};
    std::string_view decimals = {};
};

/// Immutable, so any thread may use it.
struct TableFormat {
    /// Returns null if the topic's records need no conversion.
    [[nodiscard]] static Result<std::shared_ptr<const TableFormat>> of(
        const Settings& settings, std::vector<schema::Column> columns);

    std::vector<schema::Column> columns;
    struct Member {
        Encoding encoding;  ///< that of the column's type
        bool is_array = false;
    };
    std::map<std::string, Member, std::less<>> members = {};
    Assumptions assumptions = {};
    /// The values are Debezium's change events.
    bool has_events = false;
    /// The values need an `EventReader`: they are events, or may be rows with an embedded schema.
    bool unwraps_values = false;
    /// Unset if the stored keys are canonical.
    std::optional<KeyFormat> keys = {};
    std::string key_format = {};
    /// Differs if records are converted differently. Caches of rows include it in their version.
    std::string version = {};
};
using TableFormatPtr = std::shared_ptr<const TableFormat>;

}  // namespace dlog::cdc
