// Runs the first line of the input as a query. The rest supplies a row's text and attributes.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"
#include "base/text.h"
#include "telemetry/engine/logql/http_api.h"
#include "telemetry/engine/logql/testing_table.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog;
    const std::string_view input(reinterpret_cast<const char*>(data), size);
    const std::string query(input.substr(0, input.find('\n')));
    const std::string text(input.substr(query.size()));
    logql::testing::Table table;
    table.rows = {{10, {"a", text, text, "", text, text}}, {20, {"b", "", text, "info"}}};
    const api::Response response = logql::answer(
        {.path = "/loki/api/v1/query_range",
         .parameters = {{"query", query}, {"start", "0"}, {"end", "30"}, {"step", "10"}}},
        table);
    DLOG_ASSERT(response.status == 200 || response.status == 400, response.status);
    DLOG_ASSERT(is_utf8(response.body));
    for (const std::string& sql : table.statements)
        DLOG_ASSERT(is_utf8(sql) && !sql.contains('\0'));
    return 0;
}
