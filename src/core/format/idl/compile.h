/// Compiles the text of Avro, Protobuf and JSON schemas, and checks their compatibility. Only the
/// sandboxed program `dlog-schemas` links this module. Error messages have no final period.
#pragma once

#include <cstddef>
#include <expected>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/schema_type.h"

namespace dlog::idl {

/// The limit for the text of a schema, and for that of each reference.
inline constexpr std::size_t kSchemaBytesMax = 1 << 20;

/// Another schema of the same type. `name` is an Avro type name, a Protobuf import path or a URI.
struct Reference {
    std::string_view name;
    std::string_view text;
};

struct Compiled {
    /// The text to store and to return. Compiling it gives the same result again. For Protobuf it
    /// is always .proto text.
    std::string canonical;
    /// The text for `normalize=true`. It differs from `canonical` only for JSON Schema.
    std::string normalized;
    /// For `serde::Codec::load`. It includes the referenced types. Its format may change in any
    /// release, so do not store it.
    std::string compiled;
    /// Only for Protobuf: the response to `format=serialized`, a FileDescriptorProto in Base64.
    std::string serialized = {};
};

/// `references` must contain every schema that is referred to, directly or not, in any order.
/// Protobuf text is either .proto source or a FileDescriptorProto in Base64. The well-known imports
/// (`google/protobuf/`, `google/type/`, `registry/confluent/`) need no reference.
[[nodiscard]] std::expected<Compiled, std::string> compile(serde::SchemaType type,
                                                           std::string_view text,
                                                           std::span<const Reference> references);

/// Returns the reasons, at most 20, why `reader` cannot read all data of `writer`: none if it can.
/// Both are `Compiled::compiled`. BACKWARD checks (new, old), and FORWARD checks (old, new).
[[nodiscard]] std::vector<std::string> find_incompatibilities(std::string_view reader,
                                                              std::string_view writer);

}  // namespace dlog::idl
