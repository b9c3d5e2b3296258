/// The setting `key.format`: how a table's producer spells its keys.
///
/// Partitioning, compaction, locks and conditional records all compare stored keys bytewise, so a
/// row must have exactly one. The setting is therefore a template, such as `{"id":0,"name":""}`: a
/// key of the producer with its values zeroed. A stored key is the template with a row's values
/// filled in, and SQL writes its keys in the same way. `key_spelling.h` lists the zeroed values.
///
/// If the source widens a key, such as from INT to BIGINT, the schema at the start of each key
/// changes, but the bytes of its values do not. The template is then followed by ` or schema-id:7`,
/// or by ` or ` and the embedded schema. Keys that differ only in these schemas are one key.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/key_prefixes.h"
#include "schema/columns.h"
#include "serde/cdc/logical_types.h"

namespace dlog::cdc {

/// Immutable. If keys are in the registry's wire format, "JSON" is the decoded key.
class KeyFormat {
  public:
    /// Fails unless the template has exactly the primary key's columns, in known encodings.
    [[nodiscard]] static Result<KeyFormat> of(std::string_view setting,
                                              std::span<const schema::Column> columns,
                                              Assumptions assumptions);
    /// Returns the setting for keys like this one, which has none of the key's data.
    [[nodiscard]] static std::string setting_for(std::string_view json,
                                                 std::span<const schema::Column> columns,
                                                 std::optional<std::int32_t> schema_id = {},
                                                 bool is_json_schema = false);
    /// Whether the key is an object that names a key column, or has an embedded schema.
    [[nodiscard]] static bool is_structured(std::string_view key,
                                            std::span<const schema::Column> columns);

    /// Returns the setting with the schema of a stored key added. Empty if the setting has that
    /// schema already, or if the two do not have schemas of the same kind. `of` may reject it.
    [[nodiscard]] static std::string with_schema_of(std::string_view setting, std::string_view key);
    /// Returns the start of a key for each schema, oldest first. Empty unless there are several.
    [[nodiscard]] static KeyPrefixes prefixes_of(std::string_view setting);

    /// Newest first. Empty unless keys are in the registry's wire format.
    [[nodiscard]] std::span<const std::int32_t> schema_ids() const { return schema_ids_; }
    [[nodiscard]] std::optional<std::int32_t> schema_id() const {
        return schema_ids_.empty() ? std::nullopt : std::optional(schema_ids_.front());
    }
    /// These two are inverses, except that `json_of` uses the newest schema. They return nothing
    /// for an input that has no counterpart. For framed keys, see `decoding/table_keys.h`.
    [[nodiscard]] std::optional<std::string> canonical_of(std::string_view json) const;
    [[nodiscard]] std::optional<std::string> json_of(std::string_view canonical) const;

    /// These two do not check that they are inverses. `read` accepts any spelling of the values,
    /// and `write` drops what the format cannot hold.
    [[nodiscard]] Result<std::string> read(std::string_view json) const;
    [[nodiscard]] std::optional<std::string> write(std::string_view canonical) const;
    /// Returns a canonical key without zeros, with which two encodings can be compared.
    [[nodiscard]] std::string sample_key() const;

  private:
    struct Template;

    std::vector<std::int32_t> schema_ids_;
    /// Each embedded schema gives a key one prefix. The newest is first.
    KeyPrefixes prefixes_;
    std::shared_ptr<const Template> template_;
};

}  // namespace dlog::cdc
