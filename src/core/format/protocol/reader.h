/// Bounds-checked decoding of the Kafka protocol's primitive types.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "protocol/error_code.h"
#include "protocol/types.h"

namespace dlog::protocol {

/// A cursor over one frame, which must outlive the reader and the decoded message. The first error
/// is sticky: later reads leave their targets unchanged, so decoders need not check after each
/// field. Counts are checked against the remaining bytes before allocating. All decoded elements
/// together may use at most `memory_limit` bytes, because a malicious frame can declare elements
/// that are larger in memory than on the wire.
class Reader {
  public:
    static constexpr std::size_t kDefaultMemoryLimit = std::size_t{256} << 20;

    explicit Reader(ByteView frame, std::size_t memory_limit = kDefaultMemoryLimit)
        : begin_(frame.data()),
          at_(frame.data()),
          end_(frame.data() + frame.size()),
          memory_left_(memory_limit) {}

    /// Bounds the work that a message can cause. Each array element and tagged field counts once,
    /// and so do each kElementBytes of a string. The strings of a struct count again for each
    /// element of its arrays, because handlers copy a topic's name for each of its partitions.
    void limit_elements(std::size_t count) { elements_left_ = count; }
    static constexpr std::size_t kElementBytes = 256;

    [[nodiscard]] bool ok() const { return error_.fault == Fault::kNone; }
    [[nodiscard]] const Error& error() const { return error_; }
    [[nodiscard]] std::size_t position() const { return static_cast<std::size_t>(at_ - begin_); }
    [[nodiscard]] std::size_t remaining() const { return static_cast<std::size_t>(end_ - at_); }
    [[nodiscard]] ByteView rest() const { return {at_, remaining()}; }
    /// Returns the first error so far, or an error if there are trailing bytes.
    [[nodiscard]] Result<void> finish();
    void fail(Fault fault);

    // The functions below are for generated decoders. `compact` selects the encoding of flexible
    // versions (KIP-482).

    template <class T>
        requires std::is_integral_v<T>
    void read(T& out) {
        if (remaining() < sizeof(T)) [[unlikely]]
            return fail(Fault::kTruncated);
        out = load_big_endian<T>(at_);
        at_ += sizeof(T);
    }
    void read(bool& out);
    void read(double& out);
    void read(TopicId& out);
    void read(ErrorCode& out) {
        auto number = static_cast<std::int16_t>(out);
        read(number);
        out = static_cast<ErrorCode>(number);
    }
    void unsigned_varint(std::uint32_t& out);

    void string(std::string& out, bool compact);
    void string(std::optional<std::string>& out, bool compact, bool may_be_null);
    void blob(std::string& out, bool compact);
    void bytes(Bytes& out, bool compact);
    void bytes(std::optional<Bytes>& out, bool compact, bool may_be_null);
    void records(Records& out, bool compact, bool may_be_null);

    /// Arrays of scalars and of strings.
    template <class T>
    void array(std::vector<T>& out, bool compact) {
        elements(out, compact, false);
    }
    template <class T>
    void array(std::optional<std::vector<T>>& out, bool compact, bool may_be_null) {
        if (!elements(out.emplace(), compact, may_be_null)) out.reset();
    }

    template <class T>
    using Decode = void (*)(Reader&, std::int16_t version, T&);

    /// Arrays of structs, each of at least `wire_size_min` bytes.
    template <class T>
    void structs(std::vector<T>& out, bool compact, std::size_t wire_size_min, std::int16_t version,
                 std::type_identity_t<Decode<T>> decode) {
        each(out, count(compact, false, wire_size_min, sizeof(T)), version, decode);
    }
    template <class T>
    void structs(std::optional<std::vector<T>>& out, bool compact, bool may_be_null,
                 std::size_t wire_size_min, std::int16_t version,
                 std::type_identity_t<Decode<T>> decode) {
        const std::int64_t size = count(compact, may_be_null, wire_size_min, sizeof(T));
        out.reset();
        if (size >= 0) each(out.emplace(), size, version, decode);
    }
    /// A nullable struct, preceded by a presence byte.
    template <class T>
    void nullable_struct(std::optional<T>& out, bool may_be_null, std::int16_t version,
                         std::type_identity_t<Decode<T>> decode) {
        out.reset();
        if (struct_is_present(may_be_null)) decode(*this, version, out.emplace());
    }

    void skip_tags();

  private:
    friend class TaggedFields;

    /// Reads an element count. Returns -1 for null and on any error.
    [[nodiscard]] std::int64_t count(bool compact, bool may_be_null, std::size_t wire_size_min,
                                     std::size_t memory_each);
    /// Reads the length prefix of a string, bytes or array. Returns -1 for null.
    [[nodiscard]] std::int64_t length(bool compact, bool is_string);
    [[nodiscard]] ByteView take(bool compact, bool is_string, bool may_be_null, bool& is_null);
    [[nodiscard]] bool struct_is_present(bool may_be_null);
    bool charge_elements(std::size_t count);

    template <class T>
    void each(std::vector<T>& out, std::int64_t size, std::int16_t version, Decode<T> decode) {
        // Avoids resize(), which would instantiate element-moving code for every struct.
        out = std::vector<T>(static_cast<std::size_t>(size > 0 ? size : 0));
        const std::size_t weight = element_weight_;
        for (T& element : out) {
            decode(*this, version, element);
            element_weight_ = weight;
            if (!ok()) return;
        }
    }
    template <class T>
    bool elements(std::vector<T>& out, bool compact, bool may_be_null) {
        constexpr bool kIsString = std::is_same_v<T, std::string>;
        const std::size_t wire_size_min = kIsString ? (compact ? 1 : 2) : sizeof(T);
        const std::int64_t size = count(compact, may_be_null, wire_size_min, sizeof(T));
        out = std::vector<T>(static_cast<std::size_t>(size > 0 ? size : 0));
        if (size <= 0) return size == 0;
        for (T& element : out) {
            if constexpr (kIsString) {
                const std::size_t weight = element_weight_;
                string(element, compact);
                element_weight_ = weight;
                if (!ok()) break;
            } else {
                read(element);
            }
        }
        return true;
    }

    const std::uint8_t* begin_;
    const std::uint8_t* at_;
    const std::uint8_t* end_;
    std::size_t memory_left_;
    std::size_t elements_left_ = SIZE_MAX;
    std::size_t element_weight_ = 1;
    Error error_;
};

/// Iterates over the tagged fields at the end of a flexible struct: `while (fields.next()) switch
/// (fields.tag()) …`. Inside the loop, the Reader is limited to the current field. Leaving bytes of
/// a known field unread is an error.
class TaggedFields {
  public:
    explicit TaggedFields(Reader& reader);

    /// Advances to the next field. Returns false after the last field and on any error.
    [[nodiscard]] bool next();
    [[nodiscard]] std::uint32_t tag() const { return tag_; }
    /// Skips an unknown field.
    void skip() { reader_.at_ = reader_.end_; }

  private:
    Reader& reader_;
    const std::uint8_t* end_of_frame_;
    std::uint32_t left_ = 0;
    std::uint32_t tag_ = 0;
};

}  // namespace dlog::protocol
