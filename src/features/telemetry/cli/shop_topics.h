/// Creates and removes the demo's topics and consumer groups, and never those of others.
#pragma once

#include <set>
#include <string_view>

#include "client/error.h"
#include "client/sql_session.h"
#include "port/task.h"

namespace dlog::cli {

struct Session;

/// Shipping keeps up with the orders, billing lags behind, and reports has stopped.
inline constexpr std::string_view kShippingGroup = "demo-shipping";
inline constexpr std::string_view kBillingGroup = "demo-billing";
inline constexpr std::string_view kReportsGroup = "demo-reports";

using ShopTopics = std::set<std::string_view>;

/// Creates the missing topics, and returns those that the demo may write to. Fails before any
/// change if the name of a table or group is taken. Warns about a telemetry topic that is in use.
[[nodiscard]] port::Task<client::Result<ShopTopics>> create_shop(Session* session,
                                                                 client::SqlSession* sql);

/// Returns the topics that it has removed. Fails before any change if another view reads one.
[[nodiscard]] port::Task<client::Result<ShopTopics>> remove_shop(Session* session,
                                                                 client::SqlSession* sql);

}  // namespace dlog::cli
