/// Applies the changes of a transaction to the values of one attribute. Each change acts on its
/// period as `UPDATE ... FOR PORTION OF` does in SQL:2011.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "graphs/sparql/facts/timeline.h"

namespace dlog::facts {

struct Change {
    enum class Kind : std::uint8_t {
        kAdd,     ///< The value holds in the period.
        kSet,     ///< The value holds in the period, and no other does.
        kRemove,  ///< The value does not hold in the period.
    };
    Kind kind = Kind::kAdd;
    std::string value;
    Period period = {};
};

/// The periods of each value of an attribute.
using ValuePeriods = std::map<std::string, std::vector<Period>>;

/// Applies `changes` in order to `stored`. Returns the values whose periods differ afterwards, with
/// no periods for one that never holds. Each piece of a period is subtracted from `pieces_left`,
/// and the result is nullopt if that runs out.
[[nodiscard]] std::optional<ValuePeriods> apply_changes(const ValuePeriods& stored,
                                                        std::span<const Change> changes,
                                                        std::size_t& pieces_left);

}  // namespace dlog::facts
