#include "serde/decoding/table_keys.h"

#include <utility>

#include "serde/frame.h"

namespace dlog::decoding {

namespace {

const SchemaVersion* key_version(const cdc::KeyFormat& format, const TopicSchemas* schemas) {
    return schemas == nullptr ? nullptr : schemas->key.find(*format.schema_id());
}

std::optional<std::string> frame_key(const SchemaVersion& version, std::string_view json) {
    std::string framed;
    serde::append_frame_header(framed, version.id);
    // Encoding would change the whitespace.
    if (version.codec.type() == serde::SchemaType::kJson) return framed.append(json);
    if (!version.codec.encode(json, framed)) return std::nullopt;
    return framed;
}

std::optional<std::string> unframe_key(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                                       std::string_view stored, std::size_t* work) {
    const SchemaVersion* const version = key_version(format, schemas);
    const auto frame = serde::read_frame(stored);
    std::string json;
    if (version == nullptr || !frame || frame->schema_id != version->id ||
        !version->codec.decode(frame->payload, json, work))
        return std::nullopt;
    // Protobuf has many encodings of one message, but a row must have one stored key.
    if (frame_key(*version, json) != stored) return std::nullopt;
    return format.canonical_of(json);
}

}  // namespace

std::string canonical_key(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                          std::string_view stored, std::size_t* work) {
    auto key = format.schema_id() ? unframe_key(format, schemas, stored, work)
                                  : format.canonical_of(stored);
    return key ? *std::move(key) : kMisfitKeyMark + std::string(stored);
}

std::optional<std::string> stored_key(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                                      std::string_view canonical) {
    if (canonical.starts_with(kMisfitKeyMark)) return std::string(canonical.substr(1));
    auto json = format.json_of(canonical);
    if (!json || !format.schema_id()) return json;
    const SchemaVersion* const version = key_version(format, schemas);
    auto framed = version == nullptr ? std::nullopt : frame_key(*version, *json);
    if (!framed || unframe_key(format, schemas, *framed, nullptr) != canonical) return std::nullopt;
    return framed;
}

}  // namespace dlog::decoding
