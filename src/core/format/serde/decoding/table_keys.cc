#include "serde/decoding/table_keys.h"

#include <utility>

#include "serde/frame.h"

namespace dlog::decoding {

namespace {

const SchemaVersion* key_version(const cdc::KeyFormat& format, const TopicSchemas* schemas) {
    return schemas == nullptr ? nullptr : schemas->key.find(*format.schema_id());
}

std::optional<std::string> frame_key(const cdc::KeyFormat& format, const SchemaVersion& version,
                                     std::string_view canonical) {
    const auto json = format.write(canonical);
    if (!json) return std::nullopt;
    std::string framed;
    serde::append_frame_header(framed, version.id);
    // Encoding would change the whitespace.
    if (version.codec.type() == serde::SchemaType::kJson) return framed.append(*json);
    if (!version.codec.encode(*json, framed)) return std::nullopt;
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
    auto canonical = format.read(json);
    // A value or a Protobuf message can have many encodings, but a row must have one stored key.
    if (!canonical || frame_key(format, *version, *canonical) != stored) return std::nullopt;
    return *std::move(canonical);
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
    if (!format.schema_id()) return format.json_of(canonical);
    const SchemaVersion* const version = key_version(format, schemas);
    auto framed = version == nullptr ? std::nullopt : frame_key(format, *version, canonical);
    if (!framed || unframe_key(format, schemas, *framed, nullptr) != canonical) return std::nullopt;
    return framed;
}

}  // namespace dlog::decoding
