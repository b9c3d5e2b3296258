/// The primitives of the binary encodings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "codec/varint.h"
#include "serde/table.h"

namespace dlog::serde {

/// Each function returns false if the input ends early or a varint overflows.
struct Input {
    explicit Input(std::string_view bytes) : at(as_bytes(bytes).data()), end(at + bytes.size()) {}

    [[nodiscard]] std::size_t left() const { return static_cast<std::size_t>(end - at); }

    [[nodiscard]] bool varint(std::uint64_t& number) {
        const std::uint8_t* const after = codec::read_unsigned_varlong(at, end, number);
        if (after != nullptr) at = after;
        return after != nullptr;
    }
    [[nodiscard]] bool zig_zag(std::int64_t& number) {
        std::uint64_t bits = 0;
        if (!varint(bits)) return false;
        number = codec::un_zig_zag(bits);
        return true;
    }
    [[nodiscard]] bool bytes(std::uint64_t size, std::string_view& taken) {
        if (size > left()) return false;
        taken = as_text({at, size});
        at += size;
        return true;
    }
    template <class Stored, class Number>
    [[nodiscard]] bool fixed(Number& number) {
        if (sizeof(Stored) > left()) return false;
        number = static_cast<Number>(load_little_endian<Stored>(at));
        at += sizeof(Stored);
        return true;
    }

    const std::uint8_t* at;
    const std::uint8_t* end;
};

inline void append_varint(std::string& to, std::uint64_t number) {
    std::uint8_t bytes[codec::kVarlongBytesMax];
    to += as_text({bytes, codec::write_unsigned_varlong(bytes, number)});
}

inline void append_zig_zag(std::string& to, std::int64_t number) {
    append_varint(to, codec::zig_zag(number));
}

template <class Number>
void append_fixed(std::string& to, Number number) {
    std::uint8_t bytes[sizeof number];
    store_little_endian(bytes, number);
    to += as_text(bytes);
}

/// Protobuf's wire types.
enum class Wire : std::uint8_t { kVarint, kFixed64, kBytes, kGroup, kGroupEnd, kFixed32 };

[[nodiscard]] constexpr Wire wire_of(Kind kind, Encoding encoding) {
    const bool is_fixed = encoding == Encoding::kFixed;
    switch (kind) {
        case Kind::kBoolean:
        case Kind::kEnum:
            return Wire::kVarint;
        case Kind::kInt:
        case Kind::kUnsignedInt:
            return is_fixed ? Wire::kFixed32 : Wire::kVarint;
        case Kind::kLong:
        case Kind::kUnsignedLong:
            return is_fixed ? Wire::kFixed64 : Wire::kVarint;
        case Kind::kFloat:
            return Wire::kFixed32;
        case Kind::kDouble:
            return Wire::kFixed64;
        default:
            return Wire::kBytes;
    }
}

}  // namespace dlog::serde
