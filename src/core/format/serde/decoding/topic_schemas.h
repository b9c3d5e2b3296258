/// The registry's schemas for one topic: the versions of the subjects TOPIC-key and TOPIC-value.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "serde/codec.h"

namespace dlog::decoding {

struct SchemaVersion {
    std::int32_t id = 0;
    serde::Codec codec;
    /// The bytes from which `codec` was loaded.
    std::shared_ptr<const std::string> compiled;
};

struct Subject {
    std::string name;
    /// Empty if the subject does not exist. The last one is the *latest version*: it gives the
    /// columns, every record is read in its shape, and SQL writes with it.
    std::vector<SchemaVersion> versions = {};

    [[nodiscard]] bool exists() const { return !versions.empty(); }
    [[nodiscard]] const SchemaVersion& latest() const { return versions.back(); }
    /// Returns null if no version has this id.
    [[nodiscard]] const SchemaVersion* find(std::int32_t id) const;
};

/// Only these schemas decode the topic's records. Any writer can put any id into a record, so a
/// lookup in the whole registry would reveal the schemas of other topics.
struct TopicSchemas {
    explicit TopicSchemas(std::string_view topic);

    Subject key;
    Subject value;
    /// A latest version has rules that serializers apply, such as field encryption.
    bool has_write_rules = false;

    [[nodiscard]] bool is_empty() const { return !key.exists() && !value.exists(); }
    /// Identifies all versions, and thus the way in which records are decoded. It is empty if there
    /// are none. Caches of decoded records include it in their version.
    [[nodiscard]] std::string digest() const;
    /// Appends a version that another process has sent.
    [[nodiscard]] std::expected<void, std::string> add(bool is_key, std::int32_t id,
                                                       std::string_view compiled);
};
/// Immutable, so any thread may use it. Null if neither subject exists.
using TopicSchemasPtr = std::shared_ptr<const TopicSchemas>;

}  // namespace dlog::decoding
