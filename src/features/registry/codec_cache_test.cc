#include "registry/codec_cache.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "idl/compile.h"
#include "serde/codec.h"

namespace dlog::registry {
namespace {

/// It takes slightly less than 1 MiB.
CompiledSchemaPtr large_schema() {
    const auto compiled = idl::compile(serde::SchemaType::kAvro, R"("long")", {});
    const auto codec = serde::Codec::load(compiled.value().compiled);
    return std::make_shared<const CompiledSchema>(
        CompiledSchema{.bytes = std::string(1'000'000, ' '),
                       .codec = std::make_shared<const serde::Codec>(codec.value())});
}

TEST_CASE("schemas in use are shared and bounded, and one owner leaves memory for others") {
    CodecCache cache(1 << 20, 8 << 20);
    std::vector<CompiledSchemaPtr> in_use;
    for (const std::string key : {"1", "2", "3", "4"})
        REQUIRE(cache.add(key, "a", in_use.emplace_back(large_schema())));
    CHECK(cache.find("1") == in_use[0]);
    CHECK_FALSE(cache.add("5", "a", large_schema()));
    CHECK(cache.add("6", "b", large_schema()));
    in_use.clear();
    CHECK(cache.find("1") == nullptr);
    CHECK(cache.find("6") != nullptr);
    CHECK(cache.add("5", "a", large_schema()));
}

}  // namespace
}  // namespace dlog::registry
