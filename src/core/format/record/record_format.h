/// Zero-copy parsing of one record. Internal to this module: other modules use validate.h and
/// reader.h.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "codec/varint.h"
#include "record/reader.h"

namespace dlog::record {

/// The raw fields of a record. A negative size means null.
struct RecordFields {
    std::int64_t timestamp_delta = 0;
    std::int32_t offset_delta = 0;
    std::int32_t key_size = 0;
    std::int32_t value_size = 0;
    std::int32_t header_count = 0;
    bool is_conditional = false;  ///< a header is kExpectHeader
    const std::uint8_t* key = nullptr;
    const std::uint8_t* value = nullptr;
    const std::uint8_t* headers = nullptr;
};

/// True when `count` record headers fill [at, end) exactly. Sets `is_conditional` if one of them is
/// kExpectHeader.
[[nodiscard]] bool headers_are_valid(const std::uint8_t* at, const std::uint8_t* end,
                                     std::int32_t count, bool& is_conditional);

/// The key, value and headers of the record that ends at `end`.
[[nodiscard]] Record record_of(const RecordFields& fields, const std::uint8_t* end);

/// Reads a length prefix and skips that many bytes. Returns nullptr if they extend past `end`.
[[nodiscard, gnu::always_inline]] inline const std::uint8_t* skip_sized(const std::uint8_t* at,
                                                                        const std::uint8_t* end,
                                                                        const std::uint8_t*& bytes,
                                                                        std::int32_t& size) {
    at = codec::read_varint(at, end, size);
    if (at == nullptr) [[unlikely]]
        return nullptr;
    bytes = at;
    if (size <= 0) return at;
    if (size > end - at) [[unlikely]]
        return nullptr;
    return at + size;
}

/// Parses the record body [at, end), which excludes the length prefix. Returns false if it is
/// malformed.
[[nodiscard, gnu::always_inline]] inline bool read_record_body(const std::uint8_t* at,
                                                               const std::uint8_t* end,
                                                               RecordFields& fields) {
    if (at == end) [[unlikely]]
        return false;
    ++at;  // the record's attributes, which are unused
    at = codec::read_varlong(at, end, fields.timestamp_delta);
    if (at == nullptr) [[unlikely]]
        return false;
    at = codec::read_varint(at, end, fields.offset_delta);
    if (at == nullptr) [[unlikely]]
        return false;
    at = skip_sized(at, end, fields.key, fields.key_size);
    if (at == nullptr) [[unlikely]]
        return false;
    at = skip_sized(at, end, fields.value, fields.value_size);
    if (at == nullptr) [[unlikely]]
        return false;
    at = codec::read_varint(at, end, fields.header_count);
    if (at == nullptr) [[unlikely]]
        return false;
    fields.headers = at;
    if (fields.header_count == 0) [[likely]]
        return at == end;
    return headers_are_valid(at, end, fields.header_count, fields.is_conditional);
}

}  // namespace dlog::record
