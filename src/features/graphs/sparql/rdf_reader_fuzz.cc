// Parses arbitrary bytes as RDF. The triples must not depend on how the input is split into chunks.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>
#include <vector>

#include "graphs/sparql/rdf_reader.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace dlog::sparql;
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    std::vector<Fact> whole;
    const auto read = RdfReader("b").read(text, true, whole);
    if (!read) {
        if (read.error().at > size || read.error().message.empty()) std::abort();
        return 0;
    }
    std::vector<Fact> pieces;
    RdfReader reader("b");
    const auto first = reader.read(text.substr(0, size / 2), false, pieces);
    if (!first || *first > size / 2) std::abort();
    if (!reader.read(text.substr(*first), true, pieces) || pieces != whole) std::abort();
    return 0;
}
