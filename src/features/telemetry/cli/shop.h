/// The demo's shop: its tables, and the records that it generates.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace dlog::cli {

inline constexpr std::string_view kShopOrders = "demo_orders";
/// The key of the demo's telemetry records, which tells them from real ones in the same topic.
inline constexpr std::string_view kShopTelemetryKey = "dlog demo";

struct ShopTable {
    std::string_view name;
    std::string_view kind;  ///< "TABLE" or "MATERIALIZED VIEW", as in DROP and COMMENT ON
    std::string_view statements;
};

/// A table comes after those that it reads.
[[nodiscard]] std::span<const ShopTable> shop_tables();

struct ShopRecord {
    std::string_view topic;
    Timestamp time;
    std::string key;
    std::string value;
    std::string trace_id = {};  ///< sent as a header, unless it is empty
};

/// Returns the orders, payments and telemetry of one second of Unix time. The same second always
/// has the same records, and no two orders have the same id.
[[nodiscard]] std::vector<ShopRecord> shop_records(std::int64_t second);

/// Returns a statement that takes the pieces ordered in [first_second, end_second) from the stock.
[[nodiscard]] std::string stock_update(std::int64_t first_second, std::int64_t end_second);

}  // namespace dlog::cli
