/// Collects the newest records that match a search, as JSON. Performs no I/O.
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

/// A search filter. "key:c-17" matches records with exactly that key. Any other string matches
/// records that contain it in their key, their value, or a header's name or value, ignoring ASCII
/// case.
class Filter {
  public:
    static constexpr std::size_t kBytesMax = 1'000;

    explicit Filter(std::string_view text);
    /// Runs in time linear in the record's size, regardless of the filter.
    [[nodiscard]] bool takes(const record::Record& record) const;

  private:
    bool is_key_;
    std::string text_;
};

/// Longer values are truncated; the JSON reports the full length.
inline constexpr std::size_t kValueBytesShown = 64 << 10;

/// Formats a record with its SQL column names ("_partition", "_offset", "_timestamp", "_key",
/// "_value", "_headers"), plus "value_bytes" and "is_cut". Invalid UTF-8 becomes {"hex": …}.
[[nodiscard]] std::string record_json(std::int32_t partition, const record::Record& record);

/// Keeps the records with the latest timestamps, up to `count_max` records and kBytesMax.
class RecordList {
  public:
    static constexpr std::size_t kBytesMax = 2 << 20;

    explicit RecordList(std::size_t count_max) : count_max_(count_max) {}

    /// Returns false if the list is full of newer records.
    bool add(std::int32_t partition, const record::Record& record);
    /// True if the list has dropped a record, or would have to drop one to add another.
    [[nodiscard]] bool is_full() const { return has_dropped_ || records_.size() >= count_max_; }
    [[nodiscard]] std::size_t size() const { return records_.size(); }
    /// Incremented for each record added.
    [[nodiscard]] std::uint64_t version() const { return version_; }
    /// Returns a JSON array, newest record first.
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
