// Parses arbitrary bytes as a query or update. Either the error position is within the input, or
// the AST translates to SQL.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "graphs/sparql/parser.h"
#include "graphs/sparql/translator.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::sparql;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    const auto request = parse(text);
    if (!request) {
        if (request.error().at > size || request.error().message.empty()) std::abort();
        return 0;
    }
    const Source source{.quads = "kb", .now = "\"2024-01-01T00:00:00Z\""};
    if (const auto* const query = std::get_if<Query>(&*request)) {
        const auto sql = to_sql(*query, source, true);
        if (sql && sql->empty()) std::abort();
    } else {
        static_cast<void>(to_sql(std::get<Update>(*request), source, "kb"));
    }
    return 0;
}
