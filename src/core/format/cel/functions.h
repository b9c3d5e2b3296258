/// The table of CEL's functions and strict operators. Internal to this module.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "cel/value.h"

namespace dlog::cel {

inline constexpr std::size_t kArgumentsMax = 3;

/// The receiver of a method comes first. None is an error.
using Arguments = std::span<const Value>;

/// The result of a function that does not apply to its arguments' types: an error whose message the
/// caller supplies.
[[nodiscard]] inline Value inapplicable() {
    return Value::error({});
}

struct Function {
    enum Style : std::uint8_t { kGlobal = 1, kMethod = 2, kEither = 3 };

    std::string_view name;
    Style style;
    std::uint8_t arguments_min;
    std::uint8_t arguments_max;
    bool may_be_bool;
    Value (*call)(Arguments arguments, Evaluation& evaluation);
};

[[nodiscard]] std::span<const Function> all_functions();

}  // namespace dlog::cel
