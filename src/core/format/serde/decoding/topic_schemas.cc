#include "serde/decoding/topic_schemas.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/hex.h"
#include "base/result.h"
#include "codec/crc32c.h"

namespace dlog::decoding {

const SchemaVersion* Subject::find(std::int32_t id) const {
    // Most records have the latest version.
    const auto found =
        std::ranges::find(versions.rbegin(), versions.rend(), id, &SchemaVersion::id);
    return found == versions.rend() ? nullptr : &*found;
}

TopicSchemas::TopicSchemas(std::string_view topic)
    : key{.name = std::string(topic) + "-key"}, value{.name = std::string(topic) + "-value"} {}

std::string TopicSchemas::digest() const {
    if (is_empty()) return {};
    std::string ids;
    // An import can reuse the id of a schema that was permanently deleted.
    std::uint32_t contents = 0;
    for (const Subject* const subject : {&key, &value}) {
        for (const SchemaVersion& version : subject->versions) {
            ids += std::to_string(version.id) + ',';
            contents = codec::extend_crc32c(contents, as_bytes(*version.compiled));
        }
        ids += ';';
    }
    return hex(codec::crc32c(as_bytes(ids)), 8) + hex(contents, 8);
}

std::expected<void, std::string> TopicSchemas::add(bool is_key, std::int32_t id,
                                                   std::string_view compiled) {
    DLOG_TRY_ASSIGN(serde::Codec loaded, serde::Codec::load(compiled));
    (is_key ? key : value)
        .versions.push_back({id, std::move(loaded), std::make_shared<const std::string>(compiled)});
    return {};
}

}  // namespace dlog::decoding
