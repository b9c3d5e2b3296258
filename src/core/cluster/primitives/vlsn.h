/// Virtual log sequence numbers (VLSNs). A writer numbers its records from 0, and a reader of all
/// partitions restores their order from those numbers. The node takes no part.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/key_partition.h"
#include "base/parse_number.h"
#include "primitives/error.h"

namespace dlog::primitives {

/// The header's value is `NUMBER:WRITER`.
inline constexpr std::string_view kVlsnHeader = "dlog-vlsn";
inline constexpr std::size_t kVlsnPendingMax = 100'000;

[[nodiscard]] inline std::string vlsn_text(std::int64_t number, std::string_view writer) {
    return std::to_string(number) + ':' + std::string(writer);
}

/// A key selects the partition as usual, so that tables keep working.
[[nodiscard]] inline std::int32_t vlsn_partition(std::int64_t number, std::optional<ByteView> key,
                                                 std::int32_t partition_count) {
    return key ? partition_for_key(*key, partition_count)
               : static_cast<std::int32_t>(number % partition_count);
}

/// Holds back each item until all earlier items of its writer have arrived.
template <class Item>
class VlsnOrder {
  public:
    /// `pending_max` limits both the items that are held back and the writers.
    explicit VlsnOrder(std::size_t pending_max = kVlsnPendingMax) : pending_max_(pending_max) {}

    /// Makes `number` the writer's next one, for a reader that does not start at the beginning.
    /// Call it before the writer's first item.
    void resume(std::string_view writer, std::int64_t number) {
        writers_[std::string(writer)].next = number;
    }

    /// Appends the items that are now in order to `ready`, and drops a duplicate. Fails without an
    /// effect with kInvalid for a malformed header, or with kLimitExceeded.
    [[nodiscard]] Result<void> add(std::string_view header, Item item, std::vector<Item>& ready) {
        const std::size_t colon = header.find(':');
        const auto number = parse_as<std::int64_t>(header.substr(0, colon));
        if (colon == header.npos || !number || *number < 0 || *number == INT64_MAX)
            return fail(ErrorKind::kInvalid, "the header dlog-vlsn is not NUMBER:WRITER");
        const std::string_view name = header.substr(colon + 1);
        auto found = writers_.find(name);
        if (found == writers_.end()) {
            if (writers_.size() >= pending_max_)
                return fail(ErrorKind::kLimitExceeded, "there are too many VLSN writers");
            found = writers_.emplace(name, Writer{}).first;
        }
        auto& [next, held] = found->second;
        if (*number < next || held.contains(*number)) return {};
        if (*number > next && pending_ >= pending_max_) {
            return fail(ErrorKind::kLimitExceeded,
                        std::to_string(pending_) + " records wait for earlier ones, such as VLSN " +
                            vlsn_text(next, name) + ", which may be lost");
        }
        held.emplace(*number, std::move(item));
        ++pending_;
        for (; !held.empty() && held.begin()->first == next; ++next, --pending_)
            ready.push_back(std::move(held.extract(held.begin()).mapped()));
        return {};
    }

    /// Gives up on the missing items, and appends all others to `ready` in their writers' order.
    void skip_gaps(std::vector<Item>& ready) {
        for (auto& [name, writer] : writers_) {
            for (auto& [number, item] : std::exchange(writer.held, {})) {
                ready.push_back(std::move(item));
                writer.next = number + 1;
            }
        }
        pending_ = 0;
    }

    /// The number of items that are held back.
    [[nodiscard]] std::size_t pending() const { return pending_; }

  private:
    struct Writer {
        std::int64_t next = 0;
        std::map<std::int64_t, Item> held = {};
    };

    std::size_t pending_max_;
    std::size_t pending_ = 0;
    std::map<std::string, Writer, std::less<>> writers_;
};

}  // namespace dlog::primitives
