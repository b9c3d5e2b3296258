#include "serde/decoding/table_keys.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "serde/frame.h"

namespace dlog::decoding {

namespace {

const SchemaVersion* key_version(const TopicSchemas* schemas, std::int32_t id) {
    return schemas == nullptr ? nullptr : schemas->key.find(id);
}

/// Returns the payload of a framed key.
std::optional<std::string> encode_payload(const cdc::KeyFormat& format,
                                          const SchemaVersion* version,
                                          std::string_view canonical) {
    auto json = version == nullptr ? std::nullopt : format.write(canonical);
    // Encoding would change the whitespace.
    if (!json || version->codec.type() == serde::SchemaType::kJson) return json;
    std::string payload;
    if (!version->codec.encode(*json, payload)) return std::nullopt;
    return payload;
}

std::optional<std::string> decode_payload(const cdc::KeyFormat& format,
                                          const SchemaVersion* version, std::string_view payload,
                                          std::size_t* work) {
    std::string json;
    if (version == nullptr || !version->codec.decode(payload, json, work)) return std::nullopt;
    auto canonical = format.read(json);
    // A value or a Protobuf message can have many encodings, but a row must have one stored key.
    if (!canonical || encode_payload(format, version, *canonical) != payload) return std::nullopt;
    return *std::move(canonical);
}

/// Returns the one payload of a key: that of the oldest schema that can express it. Schemas may
/// disagree on single values, as Protobuf's `int32` and `optional int32` do on 0.
std::optional<std::string> payload_of(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                                      std::string_view canonical) {
    for (const std::int32_t id : format.schema_ids() | std::views::reverse)
        if (auto payload = encode_payload(format, key_version(schemas, id), canonical))
            return payload;
    return std::nullopt;
}

std::optional<std::string> unframe_key(const cdc::KeyFormat& format, const TopicSchemas* schemas,
                                       std::string_view stored, std::size_t* work) {
    const auto frame = serde::read_frame(stored);
    if (!frame || !std::ranges::contains(format.schema_ids(), frame->schema_id)) return {};
    // Compaction does not tell the format's schemas apart, so the key's own must not matter here.
    for (const std::int32_t id : format.schema_ids()) {
        auto key = decode_payload(format, key_version(schemas, id), frame->payload, work);
        if (key && (format.schema_ids().size() == 1 ||
                    payload_of(format, schemas, *key) == frame->payload))
            return key;
    }
    return std::nullopt;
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
    const auto payload = payload_of(format, schemas, canonical);
    if (!payload) return std::nullopt;
    for (const std::int32_t id : format.schema_ids()) {
        if (decode_payload(format, key_version(schemas, id), *payload, nullptr) != canonical)
            continue;
        std::string framed;
        serde::append_frame_header(framed, id);
        return framed + *payload;
    }
    return std::nullopt;
}

bool have_same_payloads(const cdc::KeyFormat& format, const TopicSchemas* schemas) {
    if (!format.schema_id()) return true;
    const SchemaVersion* const newest = key_version(schemas, *format.schema_id());
    const auto payload = encode_payload(format, newest, format.sample_key());
    // Encoding takes the members by name, so only decoding notices another order.
    const auto sample = payload ? decode_payload(format, newest, *payload, nullptr) : std::nullopt;
    return sample && std::ranges::all_of(format.schema_ids(), [&](std::int32_t id) {
               return decode_payload(format, key_version(schemas, id), *payload, nullptr) == sample;
           });
}

}  // namespace dlog::decoding
