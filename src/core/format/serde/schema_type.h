/// The schema languages of the registry.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

namespace dlog::serde {

enum class SchemaType : std::uint8_t { kAvro, kProtobuf, kJson };

/// The value of `schemaType` in Confluent's API.
[[nodiscard]] constexpr std::string_view name_of(SchemaType type) {
    return type == SchemaType::kAvro ? "AVRO" : type == SchemaType::kJson ? "JSON" : "PROTOBUF";
}

[[nodiscard]] constexpr std::optional<SchemaType> parse_schema_type(std::string_view name) {
    for (const SchemaType type : {SchemaType::kAvro, SchemaType::kProtobuf, SchemaType::kJson}) {
        if (name == name_of(type)) return type;
    }
    return std::nullopt;
}

}  // namespace dlog::serde
