/// The declared type of a column as a tree, for code that reads records without the SQL engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schema/column_type.h"
#include "schema/columns.h"
#include "schema/key_text.h"

namespace dlog::schema {

/// A column, or a part of one.
struct ValueType {
    enum class Kind : std::uint8_t {
        /// Only the SQL engine knows the valid values, as for a domain with a CHECK.
        kOpaque,
        kScalar,
        kJson,
        kJsonb,
        kHugeInteger,
        kTime,
        kTimeWithZone,
        kInterval,
        kBlob,
        kBits,
        kEnum,
        kVector,
        kList,
        kStruct,
        kMap,
    };

    /// The JSON member and the SQL name of a column, or of a struct's field.
    std::string member = {};
    std::string name = {};
    /// The type as error messages show it.
    std::string declared = {};
    Kind kind = Kind::kOpaque;
    /// For `kScalar`, `kJson` and `kJsonb`.
    ColumnType scalar = {};
    /// For the canonical text of a key column, or of a map's key.
    KeyType key_type = {};
    bool is_padded = false;    ///< CHAR(n), whose trailing spaces do not count
    bool is_required = false;  ///< NOT NULL, also through a domain
    /// The n of VARCHAR(n), CHAR(n) and VARBIT(n) is only a maximum. That of BIT(n), VECTOR(n) and
    /// `T[n]` is both bounds.
    std::size_t length_min = 0;
    std::optional<std::size_t> length_max = {};
    /// The position in the PRIMARY KEY. SQL reads such a column from the record key.
    std::optional<std::size_t> key_index = {};
    /// The sorted labels of an enum.
    std::vector<std::string> labels = {};
    /// The fields of a struct sorted by member, the element of a list, or the value and the key of
    /// a map.
    std::vector<ValueType> parts = {};
};

/// Returns one entry for each column. A generated column is `kOpaque`.
[[nodiscard]] std::vector<ValueType> value_types_of(const std::vector<Column>& columns);

}  // namespace dlog::schema
