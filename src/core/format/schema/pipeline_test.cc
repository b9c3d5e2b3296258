#include "schema/pipeline.h"

#include <doctest/doctest.h>

namespace dlog::schema {

TEST_CASE("a pipeline's text reads back, and a line break in a value cannot add a field") {
    const Pipeline function{.input = "in",
                            .starts_at_earliest = true,
                            .rule = "true\nwebhook=http://evil\n\t\n",
                            .outputs = {"a", "b"},
                            .module = {std::string(64, 'a'), 7},
                            .environment = {{"K", "x=y\noutput=c"}, {"EMPTY", ""}}};
    CHECK(parse_pipeline(pipeline_text(function)) == function);
    CHECK(pipeline_text({.input = "in", .function = "f"}) == "input=in\nfunction=f");
}

TEST_CASE("a definition that is neither a function nor a trigger is rejected") {
    const std::string module = "module=" + std::string(64, '0');
    for (const std::string& text : std::vector<std::string>{
             "", "input=a", "output=b", "input=a\noutput=b\nwebhook=u",
             "input=a\noutput=b\noutput=b", "input=a\noutput=b\nenv=A=1",
             "input=a\noutput=b\nnew=1", "input=a\noutput=", module + " 1", module + " 0\noutput=b",
             module + " 99999999\noutput=b", module + " 1\nwebhook=u",
             module + " 1\nsignature=s\ninput=a", module + " 1\noutput=b\nrule=true"}) {
        CHECK_MESSAGE(!parse_pipeline(text).has_value(), text);
    }
}

TEST_CASE("a module is assembled only from all of its own chunks") {
    const ModuleId id{std::string(64, 'a'), kModuleChunkBytes + 2};
    const std::string first(kModuleChunkBytes, 'x');
    ModuleAssembler assembler(id);
    assembler.add(id.chunk_key(1), "yz");
    assembler.add(id.chunk_key(2), "beyond");
    assembler.add(ModuleId{std::string(64, 'b'), 1}.chunk_key(0), first);
    CHECK(!assembler.assemble());
    assembler.add(id.chunk_key(0), first);
    CHECK((assembler.assemble() == first + "yz"));
    assembler.add(id.chunk_key(1), std::nullopt);
    CHECK(!assembler.assemble());
}

}  // namespace dlog::schema
