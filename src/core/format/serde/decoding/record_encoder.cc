#include "serde/decoding/record_encoder.h"

#include "base/assert.h"
#include "base/json_text.h"
#include "serde/frame.h"

namespace dlog::decoding {

namespace {

serde::Result<std::string> frame_json(const Subject& subject, std::string_view json,
                                      std::string_view message) {
    DLOG_ASSERT(subject.exists(), subject.name);
    const SchemaVersion& version = subject.latest();
    std::string framed;
    serde::append_frame_header(framed, version.id);
    const auto encoded = version.codec.encode(json, framed, message);
    if (encoded) return framed;
    return std::unexpected("schema " + std::to_string(version.id) + " of subject " + subject.name +
                           ": " + encoded.error());
}

}  // namespace

serde::Result<std::string> encode_key(const TopicSchemas& schemas, std::string_view text) {
    std::string quoted;
    append_json_string(quoted, text);
    // The text 7 is a string if the schema wants one. Other types, such as dates, are strings in
    // JSON too.
    if (schemas.key.latest().codec.sql_type() == "VARCHAR")
        return frame_json(schemas.key, quoted, {});
    auto framed = frame_json(schemas.key, text, {});
    if (framed) return framed;
    auto as_string = frame_json(schemas.key, quoted, {});
    return as_string ? as_string : framed;
}

serde::Result<std::string> encode_value(const TopicSchemas& schemas, std::string_view json,
                                        std::string_view message) {
    return frame_json(schemas.value, json, message);
}

}  // namespace dlog::decoding
