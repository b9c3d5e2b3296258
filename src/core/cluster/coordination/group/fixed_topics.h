/// Static topic metadata for tests.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "coordination/group/input.h"

namespace dlog::coordination::test {

class FixedTopics final : public Topics {
  public:
    [[nodiscard]] bool find(std::string_view name, Topic& found) const override {
        return take(std::ranges::find(topics, name, &Topic::name), found);
    }
    [[nodiscard]] bool find(TopicId id, Topic& found) const override {
        return take(std::ranges::find(topics, id, &Topic::id), found);
    }
    [[nodiscard]] std::vector<Topic> all() const override { return topics; }
    [[nodiscard]] bool has_hash_ranges() const override {
        return std::ranges::any_of(topics, [](const Topic& one) { return one.ranges != nullptr; });
    }
    [[nodiscard]] std::uint64_t version() const override { return changes; }
    [[nodiscard]] OwnSettings own_settings(std::string_view group_id) const override {
        return group_id == "g" ? own : OwnSettings{};
    }

    OwnSettings own = {};       ///< The settings of group "g".
    std::uint64_t changes = 1;  ///< Increment this after changing `topics`.
    std::vector<Topic> topics = {{.id = {1, 1}, .name = "orders", .partition_count = 4},
                                 {.id = {2, 2}, .name = "payments", .partition_count = 4}};

  private:
    bool take(std::vector<Topic>::const_iterator at, Topic& found) const {
        if (at == topics.end()) return false;
        found = *at;
        return true;
    }
};

}  // namespace dlog::coordination::test
