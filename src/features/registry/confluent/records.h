/// The records of `_schemas`, in the format of Confluent's registry (docs/formats/registry.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "registry/confluent/schema.h"

namespace dlog::confluent {

/// In settings, the empty subject stands for the whole registry.
inline constexpr std::string_view kGlobal;

struct Config {
    /// One of the levels that `is_compatibility_level` accepts.
    std::optional<std::string> compatibility = {};
    std::optional<bool> normalize = {};
    /// The name of a setting of Confluent's registry that DLog does not implement.
    std::string unsupported = {};

    bool operator==(const Config&) const = default;
};

[[nodiscard]] bool is_compatibility_level(std::string_view name);
[[nodiscard]] bool is_mode(std::string_view name);

// An `owner` is the principal whose quota the record counts against. Other registries write none.

struct VersionRecord {
    std::string subject;
    std::int32_t version = 0;
    std::int32_t id = 0;
    SchemaPtr schema = nullptr;  ///< Null for a hard deletion.
    bool is_deleted = false;
    std::string owner = {};
};

/// Soft-deletes the subject's versions up to `version`.
struct DeleteSubjectRecord {
    std::string subject;
    std::int32_t version = 0;  ///< 0 is a tombstone, which changes nothing.
};

/// Hard-deletes the soft-deleted versions of the subject. Only Confluent's registry writes it.
struct ClearSubjectRecord {
    std::string subject;
};

struct ConfigRecord {
    std::string subject;
    std::optional<Config> config = {};
    std::string owner = {};
};

struct ModeRecord {
    std::string subject;
    std::optional<std::string> mode = {};
    std::string owner = {};
};

/// Keeps the highest id after compaction has removed its schema. Confluent's registry ignores it.
struct MaxIdRecord {
    std::int32_t id = 0;
};

using Record = std::variant<VersionRecord, DeleteSubjectRecord, ClearSubjectRecord, ConfigRecord,
                            ModeRecord, MaxIdRecord>;

struct EncodedRecord {
    std::string key;
    std::optional<std::string> value;

    bool operator==(const EncodedRecord&) const = default;
};

[[nodiscard]] EncodedRecord encode_record(const Record& record);
/// A record that changes nothing becomes a `MaxIdRecord` with the id 0.
[[nodiscard]] Result<Record> decode_record(std::string_view key,
                                           std::optional<std::string_view> value);

}  // namespace dlog::confluent
