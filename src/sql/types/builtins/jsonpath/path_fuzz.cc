// Parses arbitrary bytes as a path. Either the error position is within the input, or the AST
// respects its limits.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "builtins/jsonpath/parser.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::jsonpath;
    const auto path = parse({reinterpret_cast<const char*>(data), size});
    if (!path && (path.error().at > size || path.error().message.empty())) std::abort();
    if (path && (path->is_relative || path->segments.size() > std::size_t{kSegmentsMax}))
        std::abort();
    return 0;
}
