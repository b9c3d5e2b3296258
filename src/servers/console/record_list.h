/// The newest records that a search has found, as JSON. Pure.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"

namespace dlog::console {

/// What is searched for. "key:c-17" finds the records with that key. Any other text finds those
/// that have it in their key or value, where capitals of ASCII count as small letters.
class Filter {
  public:
    static constexpr std::size_t kBytesMax = 1'000;

    explicit Filter(std::string_view text);
    /// Takes a time that grows with the record's size alone.
    [[nodiscard]] bool takes(const record::Record& record) const;

  private:
    bool is_key_;
    std::string text_;
};

/// A longer value is cut, and the record says how long it is.
inline constexpr std::size_t kValueBytesShown = 64 << 10;

/// With the names of SQL's columns: {"_partition", "_offset", "_timestamp", "_key", "_value",
/// "_headers"}, and "value_bytes" and "is_cut". Bytes that are not UTF-8 are {"hex": …}.
[[nodiscard]] std::string record_json(std::int32_t partition, const record::Record& record);

/// Keeps the records with the latest timestamps, within a number and kBytesMax.
class RecordList {
  public:
    static constexpr std::size_t kBytesMax = 2 << 20;

    explicit RecordList(std::size_t count_max) : count_max_(count_max) {}

    /// Returns false if the list is full of newer records.
    bool add(std::int32_t partition, const record::Record& record);
    /// It has left out a record, or would for the next.
    [[nodiscard]] bool is_full() const { return has_dropped_ || records_.size() >= count_max_; }
    [[nodiscard]] std::size_t size() const { return records_.size(); }
    /// Grows with each record that it takes.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    /// An array, the newest first.
    [[nodiscard]] std::string json() const;

  private:
    struct Place {
        Timestamp time;
        Offset offset;
        std::int32_t partition = 0;
        auto operator<=>(const Place&) const = default;
    };

    std::size_t count_max_;
    std::map<Place, std::string, std::greater<>> records_;
    std::size_t size_bytes_ = 0;
    bool has_dropped_ = false;
    std::uint64_t version_ = 0;
};

}  // namespace dlog::console
