// Paths in any bytes: they are refused at a place within them, or read to a tree that keeps its
// bounds.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "jsonpath/parser.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::jsonpath;
    const auto path = parse({reinterpret_cast<const char*>(data), size});
    if (!path && (path.error().at > size || path.error().message.empty())) std::abort();
    if (path && (path->is_relative || path->segments.size() > std::size_t{kSegmentsMost}))
        std::abort();
    return 0;
}
