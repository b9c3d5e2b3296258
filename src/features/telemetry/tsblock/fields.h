/// Writes and reads the variable-length fields of chunks and blocks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "codec/varint.h"

namespace dlog::tsblock {

using Bytes = std::vector<std::uint8_t>;

inline void put_bytes(Bytes& out, ByteView bytes) {
    out.insert(out.end(), bytes.begin(), bytes.end());
}
inline void put_unsigned(Bytes& out, std::uint64_t number) {
    std::uint8_t bytes[codec::kVarlongBytesMax];
    out.insert(out.end(), bytes, codec::write_unsigned_varlong(bytes, number));
}
inline void put_signed(Bytes& out, std::int64_t number) {
    put_unsigned(out, codec::zig_zag(number));
}
inline void put_text(Bytes& out, std::string_view text) {
    put_unsigned(out, text.size());
    put_bytes(out, as_bytes(text));
}
template <class T>
void put_fixed(Bytes& out, T number) {
    out.resize(out.size() + sizeof number);
    store_little_endian(out.data() + out.size() - sizeof number, number);
}

/// Never reads past the end. After a failure it is empty, and returns zeros and empty strings.
class FieldReader {
  public:
    explicit FieldReader(ByteView bytes) : rest_(bytes) {}

    [[nodiscard]] bool has_failed() const { return has_failed_; }
    [[nodiscard]] bool empty() const { return rest_.empty(); }
    void fail() {
        has_failed_ = true;
        rest_ = {};
    }

    ByteView bytes(std::uint64_t size) {
        if (size > rest_.size()) {
            fail();
            return {};
        }
        const ByteView taken = rest_.first(size);
        rest_ = rest_.subspan(size);
        return taken;
    }
    std::uint64_t unsigned_number() {
        std::uint64_t number = 0;
        const std::uint8_t* const end = rest_.data() + rest_.size();
        if (const std::uint8_t* after = codec::read_unsigned_varlong(rest_.data(), end, number))
            rest_ = {after, end};
        else
            fail();
        return number;
    }
    /// Reads a number that must not exceed `most`.
    std::size_t at_most(std::size_t most) {
        const std::uint64_t number = unsigned_number();
        if (number <= most) return number;
        fail();
        return 0;
    }
    std::int64_t signed_number() { return codec::un_zig_zag(unsigned_number()); }
    std::string_view text() { return as_text(bytes(unsigned_number())); }
    template <class T>
    T fixed() {
        const ByteView taken = bytes(sizeof(T));
        return taken.empty() ? T() : load_little_endian<T>(taken.data());
    }

  private:
    ByteView rest_;
    bool has_failed_ = false;
};

}  // namespace dlog::tsblock
