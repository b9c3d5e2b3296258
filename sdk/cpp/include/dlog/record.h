/// Records to produce and consumed records. All types here are non-owning views.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "dlog/time.h"

namespace dlog {

/// A key, value or header value: a view of bytes, or null, which Kafka distinguishes from empty.
/// Converts from a C string, nullptr, and any byte range with `data()` and `size()`, such as
/// `std::string`, `std::vector<std::byte>` or `std::span<const std::uint8_t>`.
class Bytes {
  public:
    constexpr Bytes() = default;
    constexpr Bytes(const char* data, std::size_t size)
        : data_(data == nullptr ? "" : data), size_(size) {}
    // NOLINTBEGIN(google-explicit-constructor): made to convert
    constexpr Bytes(decltype(nullptr)) {}
    constexpr Bytes(const char* text) : Bytes(text, std::string_view(text).size()) {}
    template <class Range>
        requires requires(const Range& range) {
            range.size();
            requires sizeof(*range.data()) == 1;
        }
    constexpr Bytes(const Range& range)
        : Bytes(reinterpret_cast<const char*>(range.data()), range.size()) {}
    // NOLINTEND(google-explicit-constructor)

    [[nodiscard]] constexpr bool is_null() const { return data_ == nullptr; }
    [[nodiscard]] constexpr std::size_t size() const { return size_; }
    [[nodiscard]] constexpr bool empty() const { return size_ == 0; }
    [[nodiscard]] constexpr const char* data() const { return data_; }
    /// Returns the bytes as a string view, which is empty for null.
    [[nodiscard]] constexpr std::string_view text() const { return {data_, size_}; }

  private:
    const char* data_ = nullptr;
    std::size_t size_ = 0;
};

/// A record header (KIP-82). Keys may repeat, and the value may be null.
struct Header {
    std::string_view key;
    Bytes value;
};

/// A view of contiguous headers, such as an array or a vector.
///
///     const dlog::Header headers[] = {{"trace", "7f"}, {"origin", "web"}};
///     producer.send({.topic = "orders", .value = "paid", .headers = headers});
class HeaderList {
  public:
    constexpr HeaderList() = default;
    constexpr HeaderList(const Header* first, std::size_t count) : first_(first), count_(count) {}
    // NOLINTBEGIN(google-explicit-constructor): made to convert
    template <std::size_t count>
    constexpr HeaderList(const Header (&headers)[count]) : HeaderList(headers, count) {}
    template <class Range>
        requires requires(const Range& range, const Header* first) {
            first = range.data();
            range.size();
        }
    constexpr HeaderList(const Range& range) : HeaderList(range.data(), range.size()) {}
    // NOLINTEND(google-explicit-constructor)

    [[nodiscard]] constexpr const Header* begin() const { return first_; }
    [[nodiscard]] constexpr const Header* end() const { return first_ + count_; }
    [[nodiscard]] constexpr std::size_t size() const { return count_; }

  private:
    const Header* first_ = nullptr;
    std::size_t count_ = 0;
};

/// A record to send. `send` copies the referenced memory before it returns.
///
///     producer.send({.topic = "orders", .key = "42", .value = "paid"});
struct ProducerRecord {
    std::string_view topic;
    Bytes key = {};
    Bytes value = {};
    HeaderList headers = {};
    /// -1: the producer's partitioner chooses.
    std::int32_t partition = -1;
    /// If not set, the current time.
    TimePoint timestamp = {};
};

/// A cursor over the headers of a consumed record, which decodes them one at a time.
///
///     for (dlog::Headers rest = record.headers; rest.count() > 0;) use(rest.next());
class Headers {
  public:
    Headers() = default;
    /// Internal to the library. `at` points to `count` validated headers of `size` bytes in total.
    Headers(const std::uint8_t* at, std::uint32_t size, std::uint32_t count)
        : at_(at), size_(size), left_(count) {}
    /// Returns the number of remaining headers.
    [[nodiscard]] std::uint32_t count() const { return left_; }
    /// Returns the next header, in the order in which they were sent. `count()` must be positive.
    Header next();

  private:
    const std::uint8_t* at_ = nullptr;
    std::uint32_t size_ = 0;
    std::uint32_t left_ = 0;
};

/// A consumed record. It is valid only as long as the `Records` object that contains it.
struct Record {
    std::string_view topic;
    std::int64_t offset = -1;
    TimePoint timestamp;
    Bytes key;
    Bytes value;
    Headers headers;
    std::int32_t partition = -1;
};

}  // namespace dlog
