#include "idl/compile.h"

#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "idl/compilers.h"
#include "serde/jsonschema/schema.h"

namespace dlog::idl {
namespace {

/// libprotobuf recurses for each level of imports.
constexpr std::size_t kReferencesMax = 1000;

Result<Compiled> compile_json(std::string_view text, std::span<const Reference> references) {
    std::vector<jsonschema::Reference> others;
    for (const Reference& reference : references)
        others.push_back({reference.name, reference.text});
    DLOG_TRY_ASSIGN(jsonschema::Compiled schema, jsonschema::compile(text, others));
    return Compiled{.canonical = std::move(schema.canonical),
                    .normalized = std::move(schema.normalized),
                    .compiled = serde::write_table(
                        {.type = serde::SchemaType::kJson, .program = std::move(schema.program)})};
}

Result<void> check_size(std::string_view subject, std::string_view text) {
    if (text.size() <= kSchemaBytesMax) return {};
    return std::unexpected(std::string(subject) + " has " + plural(text.size(), "byte") +
                           ", and the limit is " + std::to_string(kSchemaBytesMax));
}

}  // namespace

std::expected<Compiled, std::string> compile(serde::SchemaType type, std::string_view text,
                                             std::span<const Reference> references) {
    DLOG_TRY(check_size("the schema", text));
    if (references.size() > kReferencesMax)
        return std::unexpected("the schema has more than " + plural(kReferencesMax, "reference"));
    for (const Reference& reference : references)
        DLOG_TRY(check_size("a reference", reference.text));
    const auto compiler = type == serde::SchemaType::kAvro       ? compile_avro
                          : type == serde::SchemaType::kProtobuf ? compile_protobuf
                                                                 : compile_json;
    DLOG_TRY_ASSIGN(Compiled schema, compiler(text, references));
    // A schema that is accepted must also compile from its stored text, and load in the node.
    DLOG_TRY(check_size("the schema's canonical form", schema.canonical));
    DLOG_TRY(serde::Codec::load(schema.compiled));
    return schema;
}

}  // namespace dlog::idl
