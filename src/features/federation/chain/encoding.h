/// The canonical encoding of a federation's messages (docs/formats/federation.md).
///
/// A struct lists its members in `fields()`. The schemas of `protocol/` do not fit here: they skip
/// unknown fields, whereas a value that is hashed or signed must have exactly one encoding.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "merkle/blake3.h"

namespace dlog::chain {

/// The error is a message without a final period. Untrusted text in it is not escaped.
template <class T>
using Result = std::expected<T, std::string>;

template <class T>
concept Scalar = (std::is_integral_v<T> || std::is_enum_v<T>) && !std::is_same_v<T, bool>;
template <class T>
concept Struct = requires(T& value) { value.fields(); };

class Encoder {
  public:
    [[nodiscard]] Buffer take() { return bytes_.slice(0, size_); }

    template <Scalar T>
    void put(T value) {
        store_big_endian(extend(sizeof(T)), value);
    }
    void put(bool value) { put(static_cast<std::uint8_t>(value)); }
    template <std::size_t kSize>
    void put(const std::array<std::uint8_t, kSize>& value) {
        std::ranges::copy(value, extend(kSize));
    }
    void put(const std::string& value) { put_sized(as_bytes(value)); }
    void put(const Buffer& value) { put_sized(value.view()); }
    template <class T>
    void put(const std::optional<T>& value) {
        put(value.has_value());
        if (value) put(*value);
    }
    template <class T>
    void put(const std::vector<T>& values) {
        put(static_cast<std::uint32_t>(values.size()));
        for (const T& value : values) put(value);
    }
    template <class Key, class T>
    void put(const std::map<Key, T>& values) {
        put(static_cast<std::uint32_t>(values.size()));
        for (const auto& [key, value] : values) {
            put(key);
            put(value);
        }
    }
    template <class... Types>
    void put(const std::variant<Types...>& value) {
        put(static_cast<std::uint8_t>(value.index()));
        std::visit([&](const auto& one) { put(one); }, value);
    }
    template <Struct T>
    void put(const T& value) {
        std::apply([&](const auto&... fields) { (put(fields), ...); }, value.fields());
    }

  private:
    void put_sized(ByteView value);
    [[nodiscard]] std::uint8_t* extend(std::size_t size);

    Buffer bytes_;
    std::size_t size_ = 0;
};

/// Reads untrusted bytes. The first error is sticky.
class Decoder {
  public:
    /// The most elements of all lists in one value, which bounds its memory.
    static constexpr std::size_t kElementsMax = 1 << 17;

    explicit Decoder(Buffer bytes) : bytes_(std::move(bytes)) {}

    [[nodiscard]] bool is_complete() const { return is_valid_ && position_ == bytes_.size(); }

    template <Scalar T>
    void get(T& value) {
        const ByteView bytes = take(sizeof(T));
        if (is_valid_) value = load_big_endian<T>(bytes.data());
    }
    void get(bool& value);
    template <std::size_t kSize>
    void get(std::array<std::uint8_t, kSize>& value) {
        std::ranges::copy(take(kSize), value.begin());
    }
    void get(std::string& value);
    /// The result shares the input's memory.
    void get(Buffer& value);
    template <class T>
    void get(std::optional<T>& value) {
        bool has_value = false;
        get(has_value);
        if (has_value) get(value.emplace());
    }
    template <class T>
    void get(std::vector<T>& values) {
        for (auto left = get_count(); left > 0 && is_valid_; --left) get(values.emplace_back());
    }
    template <class Key, class T>
    void get(std::map<Key, T>& values) {
        for (auto left = get_count(); left > 0 && is_valid_; --left) {
            Key key{};
            get(key);
            is_valid_ = is_valid_ && (values.empty() || values.rbegin()->first < key);
            get(values[key]);
        }
    }
    template <class... Types>
    void get(std::variant<Types...>& value) {
        std::uint8_t wanted = 0;
        get(wanted);
        is_valid_ = is_valid_ && wanted < sizeof...(Types);
        std::size_t index = 0;
        ((index++ == wanted ? get(value.template emplace<Types>()) : void()), ...);
    }
    template <Struct T>
    void get(T& value) {
        std::apply([&](auto&... fields) { (get(fields), ...); }, value.fields());
    }

  private:
    /// Empty after an error.
    [[nodiscard]] ByteView take(std::size_t size);
    [[nodiscard]] ByteView take_sized();
    [[nodiscard]] std::size_t get_count();

    Buffer bytes_;
    std::size_t position_ = 0;
    std::size_t elements_left_ = kElementsMax;
    bool is_valid_ = true;
};

/// Concatenates the encodings of the values.
[[nodiscard]] Buffer encode(const auto&... values) {
    Encoder encoder;
    (encoder.put(values), ...);
    return encoder.take();
}

/// Returns nothing unless `bytes` is exactly the encoding of a T.
template <class T>
[[nodiscard]] std::optional<T> decode(Buffer bytes) {
    Decoder decoder(std::move(bytes));
    T value{};
    decoder.get(value);
    return decoder.is_complete() ? std::optional<T>(std::move(value)) : std::nullopt;
}

[[nodiscard]] merkle::Hash hash_of(const auto&... values) {
    return merkle::blake3(encode(values...).view());
}

}  // namespace dlog::chain
