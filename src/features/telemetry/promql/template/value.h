/// Template values, and their formatting according to Go's fmt package.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <variant>

namespace dlog::gotemplate {

template <class T>
using Result = std::expected<T, std::string>;

using Labels = std::map<std::string, std::string, std::less<>>;

/// Returns an empty string if there is no such label.
[[nodiscard]] std::string_view label_of(const Labels& labels, std::string_view name);

/// Maximum size of a template's output, and of any function result in it.
inline constexpr std::size_t kTextBytesMax = 16 << 10;

/// The input of a template, which is the initial value of the dot.
struct TemplateData {
    const Labels& labels;
    double value = 0;
    const Labels& external_labels;
    std::string_view external_url;
};

using Value =
    std::variant<std::string, bool, std::int64_t, double, const Labels*, const TemplateData*>;

/// Returns false for false, 0, and empty strings or label sets.
[[nodiscard]] bool is_true(const Value& value);
/// Formats the value like Go's `%v`.
[[nodiscard]] std::string text_of(const Value& value);
/// Like Go's `fmt.Sprintf` for the verbs v, s, q, d, t, e, f and g, with flags, width and
/// precision. A verb that does not match its value's type prints as in Go: `%!d(float64=1.5)`.
[[nodiscard]] Result<std::string> formatted(std::string_view format, std::span<const Value> values);

}  // namespace dlog::gotemplate
