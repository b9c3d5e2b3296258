#include "telemetry/cli/shop.h"

#include <array>
#include <cmath>
#include <iterator>

#include "base/hex.h"
#include "base/json.h"
#include "base/random.h"
#include "base/time_text.h"
#include "telemetry/tables.h"

namespace dlog::cli {

namespace {

// Retention and compaction work on whole segments, so `segment.ms` is what bounds the disk usage.
constexpr ShopTable kShopTables[] = {
    {"demo_products", "TABLE", R"sql(
        CREATE TABLE demo_products (item TEXT PRIMARY KEY, price DECIMAL(8, 2), stock INT)
            WITH ("segment.ms" = 3600000, "min.compaction.lag.ms" = 3600000);
        INSERT INTO demo_products VALUES ('tea', 4.50, 420), ('honey', 6.80, 310),
            ('cup', 7.25, 180), ('spoon', 2.10, 240), ('pot', 39.00, 95), ('scale', 24.90, 60))sql"},
    {kShopOrders, "TABLE", R"sql(
        CREATE TABLE demo_orders (id BIGINT, placed TIMESTAMPTZ, customer TEXT, city TEXT,
            item TEXT, pieces INT, total DECIMAL(8, 2))
            WITH (partitions = 3, "retention.ms" = 86400000, "segment.ms" = 3600000))sql"},
    {"demo_payments", "TABLE", R"sql(
        CREATE TABLE demo_payments (order_id BIGINT, amount DECIMAL(8, 2), status TEXT)
            WITH (verification = true, "retention.ms" = 86400000, "segment.ms" = 3600000))sql"},
    {"demo_revenue", "MATERIALIZED VIEW", R"sql(
        CREATE MATERIALIZED VIEW demo_revenue WITH ("segment.ms" = 3600000) AS
            SELECT window_start, city, sum(total) AS revenue FROM demo_orders
            GROUP BY city, TUMBLE(placed, INTERVAL '1' MINUTE))sql"},
    {"demo_bestsellers", "MATERIALIZED VIEW", R"sql(
        CREATE MATERIALIZED VIEW demo_bestsellers WITH ("segment.ms" = 3600000) AS
            SELECT item, sum(pieces) AS pieces FROM demo_orders GROUP BY item)sql"},
    {"demo_customers", "TABLE", R"sql(
        CREATE GRAPH demo_customers;
        CALL cypher('demo_customers', 'CREATE
            (oslo:City {name: "Oslo"}), (rome:City {name: "Rome"}),
            (bern:City {name: "Bern"}), (lyon:City {name: "Lyon"}),
            (ada:Customer {name: "ada"})-[:LIVES_IN]->(oslo),
            (bo:Customer {name: "bo"})-[:LIVES_IN]->(rome),
            (cy:Customer {name: "cy"})-[:LIVES_IN]->(bern),
            (dee:Customer {name: "dee"})-[:LIVES_IN]->(lyon),
            (eli:Customer {name: "eli"})-[:LIVES_IN]->(oslo),
            (fay:Customer {name: "fay"})-[:LIVES_IN]->(rome),
            (gus:Customer {name: "gus"})-[:LIVES_IN]->(oslo),
            (ada)-[:REFERRED]->(bo), (ada)-[:REFERRED]->(cy), (bo)-[:REFERRED]->(dee),
            (cy)-[:REFERRED]->(eli), (dee)-[:REFERRED]->(fay), (eli)-[:REFERRED]->(gus)'))sql"},
    {"demo_suppliers", "TABLE", R"sql(
        CREATE FACTS demo_suppliers;
        CALL sparql('demo_suppliers', 'INSERT DATA {
            <leaf> a <Firm> ; <name> "Leaf & Co" ; <founded> 1921 ; <supplies> <tea>, <honey> .
            <kiln> a <Firm> ; <name> "The Kiln" ; <supplies> <pot>, <cup> ; <ownedBy> <leaf> .
            <forge> a <Firm> ; <name> "North Forge" ; <supplies> <spoon>, <scale> }'))sql"},
};

struct ShopItem {
    std::string_view name;
    std::int64_t cents;
};
/// The most popular item comes first.
constexpr ShopItem kShopItems[] = {{"tea", 450},   {"honey", 680}, {"cup", 725},
                                   {"spoon", 210}, {"pot", 3900},  {"scale", 2490}};

struct ShopCustomer {
    std::string_view name;
    std::string_view city;
};
constexpr ShopCustomer kShopCustomers[] = {{"ada", "Oslo"}, {"bo", "Rome"},  {"cy", "Bern"},
                                           {"dee", "Lyon"}, {"eli", "Oslo"}, {"fay", "Rome"},
                                           {"gus", "Oslo"}};

/// One span of an order's trace. The first is the root.
struct OrderStep {
    std::size_t parent;
    std::string_view service;
    std::string_view name;
    std::int64_t start_ms;
    std::int64_t duration_ms;
};
constexpr OrderStep kOrderSteps[] = {{0, "demo-shop", "POST /orders", 0, 42},
                                     {0, "demo-stock", "reserve", 1, 9},
                                     {1, "demo-stock", "UPDATE demo_products", 3, 6},
                                     {0, "demo-payments", "POST /charge", 11, 23},
                                     {3, "demo-payments", "bank.authorize", 14, 19},
                                     {0, "demo-mailer", "send confirmation", 35, 6}};
constexpr std::size_t kBankStep = 4;

constexpr std::int64_t kOrderIdsPerSecond = 10;
constexpr std::int64_t kSecondsPerTrace = 5;
constexpr std::int64_t kSecondsPerSample = 15;
constexpr std::int64_t kStockMax = 500;

struct ShopOrder {
    std::int64_t id = 0;
    Timestamp time;
    std::size_t customer = 0;
    std::size_t item = 0;
    std::int64_t pieces = 0;
    bool is_paid = true;
};

/// Demand rises and falls between 0 and 1, about three times an hour.
double demand_at(std::int64_t second) {
    return (1 + std::sin(static_cast<double>(second) / 200)) / 2;
}

std::vector<ShopOrder> orders_in(std::int64_t second) {
    Random random(static_cast<std::uint64_t>(second));
    const std::int64_t count = 1 + random.between(0, std::llround(4 * demand_at(second)));
    std::vector<ShopOrder> orders;
    for (std::int64_t i = 0; i < count; ++i) {
        orders.push_back({.id = second * kOrderIdsPerSecond + i,
                          .time = {second * 1000 + i * 1000 / count},
                          .customer = random.below(std::size(kShopCustomers)),
                          .item = random.below(1 + random.below(std::size(kShopItems))),
                          .pieces = random.between(1, 4),
                          .is_paid = !random.chance(1, 20)});
    }
    return orders;
}

std::string order_total(const ShopOrder& order) {
    const std::int64_t cents = order.pieces * kShopItems[order.item].cents;
    return std::to_string(cents / 100) + '.' + std::to_string(100 + cents % 100).substr(1);
}

/// Returns 16 hexadecimal digits. Each `part` of an order has its own.
std::string span_id_of(const ShopOrder& order, std::size_t part) {
    return hex(splitmix64(static_cast<std::uint64_t>(order.id) * 16 + part), 16);
}

std::string trace_id_of(const ShopOrder& order) {
    return span_id_of(order, 14) + span_id_of(order, 15);
}

void add_order(const ShopOrder& order, bool is_traced, std::vector<ShopRecord>& records) {
    const ShopCustomer& customer = kShopCustomers[order.customer];
    const std::string id = std::to_string(order.id);
    records.push_back({kShopOrders, order.time, id,
                       json_object({{"id", id},
                                    {"placed", json_string(utc_text(order.time))},
                                    {"customer", json_string(customer.name)},
                                    {"city", json_string(customer.city)},
                                    {"item", json_string(kShopItems[order.item].name)},
                                    {"pieces", std::to_string(order.pieces)},
                                    {"total", order_total(order)}}),
                       is_traced ? trace_id_of(order) : ""});
    records.push_back({"demo_payments", order.time, id,
                       json_object({{"order_id", id},
                                    {"amount", order_total(order)},
                                    {"status", json_string(order.is_paid ? "paid" : "failed")}})});
}

void add_log_line(const ShopOrder& order, std::size_t step, Timestamp time,
                  std::vector<ShopRecord>& records) {
    const bool is_error = step == kBankStep;
    const std::string message =
        "order " + std::to_string(order.id) +
        (is_error ? " is not paid: the bank timed out" : " received, total " + order_total(order));
    records.push_back({telemetry::topic_of(telemetry::Table::kLogs), time,
                       std::string(kShopTelemetryKey),
                       json_object({{"timestamp", json_string(utc_text(time))},
                                    {"service", json_string(kOrderSteps[step].service)},
                                    {"severity", json_string(is_error ? "error" : "info")},
                                    {"message", json_string(message)},
                                    {"trace_id", json_string(trace_id_of(order))},
                                    {"span_id", json_string(span_id_of(order, step))}})});
}

void add_trace(const ShopOrder& order, std::vector<ShopRecord>& records) {
    const std::int64_t slowdown = order.is_paid ? order.pieces : 20;
    for (std::size_t i = 0; i < std::size(kOrderSteps); ++i) {
        const OrderStep& step = kOrderSteps[i];
        const Timestamp start{order.time.ms + step.start_ms * slowdown};
        const bool has_failed = !order.is_paid && i == kBankStep;
        records.push_back(
            {telemetry::topic_of(telemetry::Table::kTraces), start, std::string(kShopTelemetryKey),
             json_object(
                 {{"timestamp", json_string(utc_text(start))},
                  {"duration_ms", std::to_string(step.duration_ms * slowdown)},
                  {"trace_id", json_string(trace_id_of(order))},
                  {"span_id", json_string(span_id_of(order, i))},
                  {"parent_span_id", i == 0 ? "null" : json_string(span_id_of(order, step.parent))},
                  {"service", json_string(step.service)},
                  {"span_name", json_string(step.name)},
                  {"kind", json_string(step.parent == 0 ? "server" : "client")},
                  {"status", json_string(has_failed ? "error" : "ok")},
                  {"status_message", has_failed ? json_string("the bank timed out") : "null"},
                  {"resource", json_object({{"service.name", json_string(step.service)}})},
                  {"attributes", json_object({{"order.id", std::to_string(order.id)}})}})});
        if (i == 0 || has_failed) add_log_line(order, i, start, records);
    }
}

void add_samples(std::int64_t second, std::vector<ShopRecord>& records) {
    const Timestamp time{second * 1000};
    const auto add = [&](std::string_view name, std::int64_t server, double value) {
        const std::string instance = "web-" + std::to_string(server);
        records.push_back(
            {telemetry::topic_of(telemetry::Table::kMetrics), time, std::string(kShopTelemetryKey),
             json_object({{"timestamp", json_string(utc_text(time))},
                          {"name", json_string(name)},
                          {"labels", json_object({{"instance", json_string(instance)},
                                                  {"job", json_string("demo-shop")}})},
                          {"value", std::to_string(std::llround(value))}})});
    };
    for (std::int64_t server = 1; server <= 3; ++server) {
        add("demo_open_carts", server,
            static_cast<double>(server) * (5 + 10 * demand_at(second + 60 * server)));
        // The counter's rate follows the demand. It resets at midnight, as after a restart.
        const std::int64_t midnight = second - second % 86'400;
        const double wave = std::cos(static_cast<double>(midnight) / 200) -
                            std::cos(static_cast<double>(second) / 200);
        add("demo_requests_total", server,
            static_cast<double>(server) *
                (2 * static_cast<double>(second - midnight) + 200 * wave));
    }
}

}  // namespace

std::span<const ShopTable> shop_tables() {
    return kShopTables;
}

std::vector<ShopRecord> shop_records(std::int64_t second) {
    std::vector<ShopRecord> records;
    for (const ShopOrder& order : orders_in(second)) {
        const bool is_traced = order.id % (kOrderIdsPerSecond * kSecondsPerTrace) == 0;
        add_order(order, is_traced, records);
        if (is_traced) add_trace(order, records);
    }
    if (second % kSecondsPerSample == 0) add_samples(second, records);
    return records;
}

std::string stock_update(std::int64_t first_second, std::int64_t end_second) {
    std::array<std::int64_t, std::size(kShopItems)> sold{};
    for (std::int64_t second = first_second; second < end_second; ++second)
        for (const ShopOrder& order : orders_in(second)) sold[order.item] += order.pieces;
    // An item that sells out is restocked.
    std::string pieces = "CASE item";
    for (std::size_t i = 0; i < sold.size(); ++i) {
        pieces += " WHEN '" + std::string(kShopItems[i].name) + "' THEN " +
                  std::to_string(sold[i] % kStockMax);
    }
    pieces += " END";
    const std::string most = std::to_string(kStockMax);
    return "UPDATE demo_products SET stock = (stock + " + most + " - " + pieces + ") % " + most +
           " WHERE " + pieces + " > 0";
}

}  // namespace dlog::cli
