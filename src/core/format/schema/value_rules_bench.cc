/// Measures the time that a leader takes to validate one record of a table.
#include <cstdio>
#include <cstdlib>

#include "base/testing_cpu_time.h"
#include "schema/value_rules.h"

namespace {

using namespace dlog;

void measure(const char* name, std::string_view columns, std::string_view key,
             std::string_view value) {
    const schema::ValueRules rules(schema::parse_schema(columns).value());
    const double ns = median_ns(401, 200, [&] {
        if (rules.find_key_error(key) ||
            rules.find_value_error(value, schema::ValueRules::Undeclared::kReject, key))
            std::abort();
    });
    std::printf("%6.0f  %5zu  %s\n", ns, value.size(), name);
}

}  // namespace

int main() {
    std::printf("    ns  bytes\n");
    measure("integers and text",
            "id BIGINT PRIMARY KEY, name TEXT, city TEXT, visits INT, active BOOLEAN", "4711081542",
            R"({"id":4711081542,"name":"Ann Example",)"
            R"("city":"Rio de Janeiro, Brazil","visits":312,"active":true})");
    measure("a decimal and a time",
            "id BIGINT PRIMARY KEY, customer TEXT, amount DECIMAL(10,2), placed TIMESTAMPTZ",
            "4711081542",
            R"({"id":4711081542,"customer":"ann@example.org.uk",)"
            R"("amount":129.95,"placed":"2026-01-31T10:00:00Z"})");
    measure("a composite key, a list and a UUID",
            "region TEXT, id INT, tags TEXT[], token UUID, PRIMARY KEY (region, id)",
            R"(["eu",4711])",
            R"({"region":"eu","id":4711,"tags":["new","gift","x"],)"
            R"("token":"47183823-2574-4bfd-b411-99ed177d3e43"})");
}
