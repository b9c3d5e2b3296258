/// Measures the time of rules for each record, beside the time of decoding its JSON alone.
#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/testing_cpu_time.h"
#include "cel/json.h"
#include "cel/rules/topic_rules.h"

namespace {

using namespace dlog;

constexpr std::string_view kValue =
    R"({"id":4711081542,"customer":"ann@example.org","amount":129.95,"quantity":3,)"
    R"("currency":"EUR","tags":["new","gift"],"placed":"2026-01-31T10:00:00Z"})";
constexpr std::string_view kSchema =
    "id BIGINT, customer TEXT, amount DECIMAL(10,2), quantity INT, currency TEXT, placed "
    "TIMESTAMPTZ";
constexpr int kRounds = 401;
constexpr int kCalls = 200;

void measure(std::string_view columns, const char* rule, const char* check) {
    const rules::TopicRules rules(
        rule, schema::parse_columns(columns).value_or(std::vector<schema::Column>()), *check != 0,
        {{.name = "c", .condition = check}});
    record::Record record;
    record.value = as_bytes(kValue);
    rules::BatchCheck batch{.steps_left = UINT64_MAX};
    const double ns = median_ns(kRounds, kCalls, [&] {
        if (rules.find_violation(record, batch)) std::abort();
    });
    const double decoding_ns = median_ns(kRounds, kCalls, [] {
        cel::Evaluation evaluation(UINT64_MAX);
        if (!cel::split_json(kValue, '{', evaluation)) std::abort();
    });
    const double steps = static_cast<double>(UINT64_MAX - batch.steps_left) / (kRounds * kCalls);
    std::printf("%6.0f %8.0f %6.0f  %-7s  %s%s\n", ns, ns - decoding_ns, steps,
                columns.empty() ? "JSON" : "columns", rule, check);
}

}  // namespace

int main() {
    std::printf("A record of %zu bytes\n    ns   beyond  steps\n", kValue.size());
    for (const std::string_view columns : {std::string_view(), kSchema}) {
        for (const char* rule :
             {"value.amount > 0", "value.quantity > 0 && value.currency in ['EUR', 'USD']",
              "value.customer.matches('^[^@]+@[^@]+$')", "value.tags.all(t, size(t) < 9)"})
            measure(columns, rule, "");
    }
    measure(kSchema, "", "amount > 0");
    measure(kSchema, "", "amount * quantity <= 10000.00 AND placed > '2020-01-01 00:00:00+00'");
}
