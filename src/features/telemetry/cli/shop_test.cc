#include "telemetry/cli/shop.h"

#include <doctest/doctest.h>

#include <map>
#include <set>
#include <string>

namespace dlog::cli {
namespace {

TEST_CASE("an hour of the demo shop is small, and has no payment twice") {
    std::map<std::string_view, std::size_t> counts;
    std::set<std::string> payments;
    std::size_t bytes = 0;
    for (std::int64_t second = 1'800'000'000; second < 1'800'003'600; ++second) {
        for (const ShopRecord& record : shop_records(second)) {
            ++counts[record.topic];
            bytes += record.key.size() + record.value.size();
            if (record.topic == "demo_payments") payments.insert(record.key);
        }
    }
    CHECK(counts.size() == 5);
    CHECK(payments.size() == counts[kShopOrders]);
    CHECK(bytes < 4 << 20);
}

}  // namespace
}  // namespace dlog::cli
