/// The values that templates compute with, and their text as Go's package fmt writes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "alerting/labels.h"

namespace dlog::alerting {

/// No template and no function in it makes a longer text.
inline constexpr std::size_t kTextBytesMax = 16 << 10;

/// The input of a template, which is the first value of its dot.
struct TemplateData {
    const Labels& labels;
    double value = 0;
    const Labels& external_labels;
    std::string_view external_url;
};

using Value =
    std::variant<std::string, bool, std::int64_t, double, const Labels*, const TemplateData*>;

/// False for false, 0 and what is empty.
[[nodiscard]] bool is_true(const Value& value);
/// The text of `%v`.
[[nodiscard]] std::string text_of(const Value& value);
/// Like Go's `fmt.Sprintf` for the verbs v, s, q, d, t, e, f and g, with flags, width and
/// precision. A verb that does not fit its value is written as Go does: `%!d(float64=1.5)`.
[[nodiscard]] Result<std::string> formatted(std::string_view format, std::span<const Value> values);

}  // namespace dlog::alerting
