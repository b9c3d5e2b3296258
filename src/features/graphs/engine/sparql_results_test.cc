#include "graphs/engine/sparql_results.h"

#include <doctest/doctest.h>

#include "base/bytes.h"

namespace dlog::graphs {
namespace {

std::string written(wire::SparqlSyntax format) {
    const auto writer = make_result_writer(format);
    const std::string variables[] = {"x", "y"};
    const ResultWriter::Term first[] = {"<http://e/?a&b>", "\"a, \\\"b\\\"\"@en"};
    const ResultWriter::Term second[] = {std::nullopt, "\"5\"^^<http://e/t>"};
    std::string text = writer->begin(variables);
    text += writer->row(first);
    text += writer->row(second);
    return text + writer->end();
}

TEST_CASE("an answer is written in each format of the W3C") {
    CHECK(written(wire::SparqlSyntax::kJson) ==
          R"({"head":{"vars":["x","y"]},"results":{"bindings":[
{"x":{"type":"uri","value":"http://e/?a&b"},"y":{"type":"literal","value":"a, \"b\"","xml:lang":"en"}},
{"y":{"type":"literal","value":"5","datatype":"http://e/t"}}]}}
)");
    CHECK(written(wire::SparqlSyntax::kXml) == R"(<?xml version="1.0"?>
<sparql xmlns="http://www.w3.org/2005/sparql-results#">
<head><variable name="x"/><variable name="y"/></head>
<results>
<result><binding name="x"><uri>http://e/?a&amp;b</uri></binding><binding name="y"><literal xml:lang="en">a, &quot;b&quot;</literal></binding></result>
<result><binding name="y"><literal datatype="http://e/t">5</literal></binding></result>
</results>
</sparql>
)");
    CHECK(written(wire::SparqlSyntax::kCsv) == "x,y\r\nhttp://e/?a&b,\"a, \"\"b\"\"\"\r\n,5\r\n");
    CHECK(written(wire::SparqlSyntax::kTsv) ==
          "?x\t?y\n<http://e/?a&b>\t\"a, \\\"b\\\"\"@en\n\t\"5\"^^<http://e/t>\n");
    CHECK(ask_result_text(wire::SparqlSyntax::kJson, true) == "{\"head\":{},\"boolean\":true}\n");
}

TEST_CASE("a response without solutions still names its variables") {
    const auto writer = make_sparql_writer({.variables = {"x"}});
    const std::vector<contract::Column> columns(1, {.name = "x", .type = contract::Type::kText});
    wire::Output output;
    writer->begin(columns, output);
    CHECK_FALSE(writer->add(nullptr, output));
    CHECK(as_text(output.view()) ==
          "{\"head\":{\"vars\":[\"x\"]},\"results\":{\"bindings\":[]}}\n");
}

}  // namespace
}  // namespace dlog::graphs
