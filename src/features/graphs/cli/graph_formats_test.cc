#include "graphs/cli/graph_formats.h"

#include <doctest/doctest.h>

#include <string>

namespace dlog::cli {
namespace {

TEST_CASE("an import names a format that it cannot read") {
    const auto format_of = [](GraphImporter importer, const char* path, const char* head) {
        const std::string error = find_format_error(importer, path, head).value_or(" is readable,");
        const std::size_t start = error.find(" is ") + 4;
        return error.substr(start, error.find(',') - start);
    };
    using enum GraphImporter;
    CHECK(format_of(kGraph, "a", "<?xml version='1.0'?>\n<graphml>") == "GraphML");
    CHECK(format_of(kGraph, "a", R"({"id":1,"outE":{}})") == "GraphSON");
    CHECK(format_of(kGraph, "a.csv.gz", "\x1F\x8B") == "compressed with gzip");
    CHECK(format_of(kGraph, "a.TTL", "") == "RDF");
    CHECK(format_of(kGraph, "a", "~id,~label") == "readable");
    CHECK(format_of(kFacts, "a", "<?xml version='1.0'?><rdf:RDF xmlns:rdf=''>") == "RDF/XML");
    CHECK(format_of(kFacts, "a", "[\n {\"@id\": \"a\"}]") == "JSON-LD");
    CHECK(format_of(kFacts, "a", "CREATE (a)") == "a Cypher script");
    for (const char* const turtle : {"<a> <b> <c> .", "[ <b> \"c\" ] .", "{ <a> <b> <c> }", ""})
        CHECK(format_of(kFacts, "a", turtle) == "readable");
}

}  // namespace
}  // namespace dlog::cli
