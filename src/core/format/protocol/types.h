/// Field types of protocol messages that have no standard library equivalent, and this module's
/// errors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace dlog::protocol {

/// Kafka rejects longer strings in both the classic and the compact encoding.
inline constexpr std::int64_t kStringSizeMax = 32767;

/// A view into a frame, which must outlive it. Compared by content.
struct Bytes : ByteView {
    constexpr Bytes() = default;
    constexpr Bytes(ByteView view) : ByteView(view) {}  // NOLINT: as convertible as ByteView itself
    friend bool operator==(Bytes left, Bytes right) { return as_text(left) == as_text(right); }
};

/// A field of type `records`: record batches that this module treats as opaque. After decoding, it
/// is a view into the frame. For encoding, it is either a view, which is copied to the output, or
/// external. An external value has only a size: the Writer records its position (see Splice), so
/// the bytes can be sent from a shared Buffer or a file.
class Records {
  public:
    /// Constructs a null value.
    Records() = default;
    Records(ByteView view) : view_(view), size_(view.size()), kind_(Kind::kView) {}  // NOLINT
    [[nodiscard]] static Records external(std::size_t size, std::uint32_t token) {
        Records result;
        result.size_ = size;
        result.token_ = token;
        result.kind_ = Kind::kExternal;
        return result;
    }

    [[nodiscard]] bool is_null() const { return kind_ == Kind::kNull; }
    [[nodiscard]] bool is_external() const { return kind_ == Kind::kExternal; }
    [[nodiscard]] std::size_t size() const { return size_; }
    /// The bytes; empty when null or external.
    [[nodiscard]] ByteView view() const { return view_; }
    /// The token that was passed to `external`.
    [[nodiscard]] std::uint32_t token() const { return token_; }

    friend bool operator==(const Records& left, const Records& right) {
        return left.kind_ == right.kind_ && left.size_ == right.size_ &&
               left.token_ == right.token_ && as_text(left.view_) == as_text(right.view_);
    }

  private:
    enum class Kind : std::uint8_t { kNull, kView, kExternal };
    ByteView view_;
    std::size_t size_ = 0;
    std::uint32_t token_ = 0;
    Kind kind_ = Kind::kNull;
};

/// Decoding and encoding errors.
enum class Fault : std::uint8_t {
    kNone,
    kTruncated,           ///< The input ends inside a field.
    kBadLength,           ///< A length or count is negative or exceeds the rest of the frame.
    kBadVarint,           ///< A varint of more than five bytes, or of more than 32 bits.
    kUnexpectedNull,      ///< A field is null but not nullable in this version.
    kBadTag,              ///< A tagged field's declared size does not match its content.
    kTooMuchMemory,       ///< The decoded message would exceed the Reader's memory limit.
    kTooManyElements,     ///< See `Reader::limit_elements`.
    kTrailingBytes,       ///< Bytes after the end of the message.
    kUnsupportedVersion,  ///< The schema has no such version.
    kFieldNotInVersion,   ///< Encoding: a field is set that this version does not have.
    kTooLong,  ///< Encoding: a string exceeds 32767 bytes, or another value exceeds 2 GiB.
};

[[nodiscard]] std::string_view fault_name(Fault fault);

struct Error {
    Fault fault = Fault::kNone;
    /// The byte position of the error in the input or output.
    std::size_t position = 0;
    /// The field that failed to encode, as "Message.field". Empty for decoding errors.
    std::string_view field;

    bool operator==(const Error&) const = default;
    /// A one-line description for logs.
    [[nodiscard]] std::string text() const;
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::protocol
