/// The setting `key.format`: how a table's producer spells its keys.
///
/// Partitioning, compaction, locks and conditional records all compare stored keys bytewise, so a
/// row must have exactly one. The setting is therefore a template, such as `{"id":0,"name":""}`: a
/// key of the producer with its values zeroed. A stored key is the template with a row's values
/// filled in, and SQL writes its keys in the same way.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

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
                                                 std::optional<std::int32_t> schema_id);
    /// Whether the key is an object that names a key column, or has an embedded schema.
    [[nodiscard]] static bool is_structured(std::string_view key,
                                            std::span<const schema::Column> columns);

    /// Set if keys are in the registry's wire format.
    [[nodiscard]] std::optional<std::int32_t> schema_id() const { return schema_id_; }
    /// These two are inverses. They return nothing for an input that has no counterpart.
    [[nodiscard]] std::optional<std::string> canonical_of(std::string_view json) const;
    [[nodiscard]] std::optional<std::string> json_of(std::string_view canonical) const;

  private:
    /// One value of the template.
    struct Slot {
        std::string before;      ///< the template's text since the previous value
        std::size_t column = 0;  ///< the position within the primary key
        Encoding encoding = {};
        bool is_string = false;
        /// The number of fractional digits, if the value is an ISO 8601 timestamp.
        std::optional<std::size_t> zoned_digits = {};

        [[nodiscard]] std::optional<std::string> read(std::string_view json) const;
        [[nodiscard]] std::string write(std::string_view text) const;
    };

    std::optional<std::int32_t> schema_id_;
    std::vector<Slot> slots_;
    std::string after_;
    /// For each key column, whether a composite key has it without quotes.
    std::vector<bool> is_number_;
};

}  // namespace dlog::cdc
