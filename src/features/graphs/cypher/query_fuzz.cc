// Parses, binds and translates arbitrary bytes as a query. An error position must be within the
// input. Queries are not run, since even a short one can produce millions of rows.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::cypher;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    auto query = parse(text);
    if (!query && (query.error().at > size || query.error().message.empty())) std::abort();
    if (!query) return 0;
    const Map parameters;
    const Environment environment{.parameters = &parameters};
    const auto bound = bind(*std::move(query), environment);
    if (!bound && bound.error().message.empty()) std::abort();
    if (!bound) return 0;
    (void)translate(*bound, stored_graph("graph"), environment);
    return 0;
}
