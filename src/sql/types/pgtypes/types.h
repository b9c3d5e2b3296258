/// The PostgreSQL types whose values can be sent to clients, as listed in `pg_type`.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "contract/engine.h"

namespace dlog::pgtypes {

/// A type's binary format. `kEngine` means the format of the corresponding engine type.
enum class Form : std::uint8_t {
    kEngine,
    kUnsigned,  ///< four bytes
    kChar,
    kJsonb,
    kTimeTz,
    kBits,
    kVector,
    // The engine stores types with the following formats as text, under their PostgreSQL type name.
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
    /// The representation of its values in the engine's chunks.
    contract::Type stored;
    Form form = Form::kEngine;
    /// The bound type of a range, or the range type of a multirange.
    std::int32_t part_oid = 0;

    [[nodiscard]] constexpr bool is_kept_as_text() const { return form >= Form::kText; }
    /// The array element delimiter.
    [[nodiscard]] constexpr char delimiter() const { return name == "box" ? ';' : ','; }
};

[[nodiscard]] std::span<const PgType> all_types();
/// Returns the default PostgreSQL type for an engine type.
[[nodiscard]] const PgType& type_of(contract::Type stored);
/// Finds a type by its OID or array OID. Returns null if there is none.
[[nodiscard]] const PgType* find_type(std::int32_t oid);
/// Finds a type by its name in `pg_type`, in any case. Returns null if there is none.
[[nodiscard]] const PgType* find_type(std::string_view name);

}  // namespace dlog::pgtypes
