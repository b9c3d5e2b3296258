/// The types of PostgreSQL whose values can be sent, as in its `pg_type`.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "contract/engine.h"

namespace dlog::pgtypes {

/// The binary form of a type, if it is not that of the engine's type.
enum class Form : std::uint8_t {
    kEngine,
    kUnsigned,  ///< four bytes
    kChar,
    kJsonb,
    kTimeTz,
    kBits,
    // The engine keeps values of the following as texts, in a type of the same name.
    kText,
    kInet,
    kCidr,
    kMac,
    kTid,
    kShape,
    kRange,
    kMultirange,
};

struct PgType {
    std::string_view name;
    std::int32_t oid;
    std::int32_t array_oid;
    std::int16_t size;  ///< in bytes; -1 if it varies
    /// How its values lie in the engine's chunks.
    contract::Type stored;
    Form form = Form::kEngine;
    /// Of a range, the type of its bounds. Of a multirange, that of its ranges.
    std::int32_t part_oid = 0;

    [[nodiscard]] constexpr bool is_kept_as_text() const { return form >= Form::kText; }
    /// What stands between the elements of an array.
    [[nodiscard]] constexpr char delimiter() const { return name == "box" ? ';' : ','; }
};

[[nodiscard]] std::span<const PgType> all_types();
/// The type that the engine's values have if nothing says more.
[[nodiscard]] const PgType& type_of(contract::Type stored);
/// Finds a type by its number or that of its array. Returns null if there is none.
[[nodiscard]] const PgType* find_type(std::int32_t oid);
/// Finds a type by its name in `pg_type`, in any case. Returns null if there is none.
[[nodiscard]] const PgType* find_type(std::string_view name);

}  // namespace dlog::pgtypes
