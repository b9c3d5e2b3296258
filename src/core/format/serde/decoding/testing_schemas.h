/// Builds a topic's schemas from their texts, for tests. They must link `dlog_idl`.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "idl/compile.h"
#include "serde/decoding/topic_schemas.h"
#include "serde/frame.h"

namespace dlog::decoding {

struct TestingVersion {
    std::int32_t id = 0;
    std::string_view text;
    serde::SchemaType type = serde::SchemaType::kAvro;
    bool is_key = false;
};

/// The topic is named `t`.
inline TopicSchemasPtr testing_schemas(const std::vector<TestingVersion>& versions) {
    auto schemas = std::make_shared<TopicSchemas>("t");
    for (const TestingVersion& version : versions) {
        const auto compiled = idl::compile(version.type, version.text, {});
        DLOG_ASSERT(compiled.has_value(), compiled.error());
        const auto added = schemas->add(version.is_key, version.id, compiled->compiled);
        DLOG_ASSERT(added.has_value(), added.error());
    }
    return schemas;
}

inline std::string testing_frame(std::int32_t id, std::string_view payload) {
    std::string framed;
    serde::append_frame_header(framed, id);
    return framed.append(payload);
}

}  // namespace dlog::decoding
