/// Encodes several record types in one stream: the type id and version as unsigned varints, then
/// the fields. The types are the alternatives of a variant of generated structs.
#pragma once

#include <cstdint>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "protocol/reader.h"
#include "protocol/types.h"
#include "protocol/writer.h"

namespace dlog::protocol {

/// Appends `record` in the highest version of its type.
template <class Variant>
[[nodiscard]] Result<void> write_record(Writer& writer, const Variant& record) {
    const auto write = [&writer](const auto& known) {
        using Known = std::decay_t<decltype(known)>;
        writer.unsigned_varint(static_cast<std::uint32_t>(Known::kId));
        writer.unsigned_varint(static_cast<std::uint32_t>(Known::kHighestVersion));
        return known.encode(writer, Known::kHighestVersion);
    };
    return std::visit(write, record);
}

/// Decodes the variant alternative whose type id is `id`.
template <class Variant, std::size_t kIndex = 0>
[[nodiscard]] Result<Variant> read_known_record(Reader& reader, std::uint32_t id,
                                                std::int16_t version) {
    if constexpr (kIndex == std::variant_size_v<Variant>) {
        reader.fail(Fault::kUnsupportedVersion);
        return std::unexpected(reader.error());
    } else {
        using Candidate = std::variant_alternative_t<kIndex, Variant>;
        if (id != static_cast<std::uint32_t>(Candidate::kId)) {
            return read_known_record<Variant, kIndex + 1>(reader, id, version);
        }
        DLOG_TRY_ASSIGN(Candidate record, Candidate::decode(reader, version));
        DLOG_TRY(reader.finish());
        return Variant(std::move(record));
    }
}

/// Decodes `bytes` as exactly one record. Fails with kUnsupportedVersion for an unknown type or
/// version.
template <class Variant>
[[nodiscard]] Result<Variant> read_record(ByteView bytes) {
    Reader reader(bytes);
    std::uint32_t id = 0;
    std::uint32_t version = 0;
    reader.unsigned_varint(id);
    reader.unsigned_varint(version);
    if (reader.ok() && version > INT16_MAX) reader.fail(Fault::kUnsupportedVersion);
    if (!reader.ok()) return std::unexpected(reader.error());
    return read_known_record<Variant>(reader, id, static_cast<std::int16_t>(version));
}

}  // namespace dlog::protocol
