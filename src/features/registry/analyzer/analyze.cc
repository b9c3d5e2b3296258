#include "registry/analyzer/analyze.h"

#include <utility>
#include <vector>

#include "idl/compile.h"
#include "registry/confluent/analysis.h"

namespace dlog::analyzer {

namespace {

static_assert(confluent::kSchemaBytesMax == idl::kSchemaBytesMax);

auto compile_source(const confluent::SourceText& source) {
    std::vector<idl::Reference> references;
    for (const auto& [name, text] : source.references) references.push_back({name, text});
    return idl::compile(source.type, source.text, references);
}

confluent::Analysis analyze_sources(const std::vector<confluent::SourceText>& sources) {
    auto schema = compile_source(sources.front());
    if (!schema) return {.problems = {std::move(schema).error()}};
    if (sources.size() == 1) {
        return {.canonical = std::move(schema->canonical),
                .normalized = std::move(schema->normalized),
                .compiled = std::move(schema->compiled),
                .serialized = std::move(schema->serialized)};
    }
    const auto writer = compile_source(sources.back());
    if (!writer) return {.problems = {writer.error()}};
    return {.problems = idl::find_incompatibilities(schema->compiled, writer->compiled)};
}

}  // namespace

std::string analyze(std::string_view message) {
    const auto sources = confluent::decode_query(message);
    if (!sources) return confluent::encode_analysis({.problems = {"the query is malformed"}});
    return confluent::encode_analysis(analyze_sources(*sources));
}

}  // namespace dlog::analyzer
