/// A log line with its labels, on its way through the stages of a query.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace dlog::logql {

/// No value is empty.
using Labels = std::map<std::string, std::string, std::less<>>;
using Names = std::set<std::string, std::less<>>;

inline constexpr std::string_view kErrorLabel = "__error__";
inline constexpr std::string_view kErrorDetailsLabel = "__error_details__";

/// The value of a label; empty if there is none.
[[nodiscard]] std::string_view value_of(const Labels& labels, std::string_view name);
[[nodiscard]] std::string labels_json(const Labels& labels);
[[nodiscard]] std::size_t bytes_of(const Labels& labels);

/// A key as the name of a label: "http.route" becomes "http_route".
[[nodiscard]] std::string label_name_of(std::string_view key);

class Line {
  public:
    /// Further labels are left out, and so are those with longer names. Longer texts are cut.
    static constexpr std::size_t kLabelsMax = 1'000;
    static constexpr std::size_t kNameBytesMax = 1'024;
    static constexpr std::size_t kTextBytesMax = 256 << 10;

    /// Only the `wanted` labels are kept; null stands for all. The arguments outlive the line.
    Line(std::int64_t time_ns, std::string_view text, const Labels& stream, const Names* wanted);
    Line(const Line&) = delete;
    Line& operator=(const Line&) = delete;

    [[nodiscard]] std::int64_t time_ns() const { return time_ns_; }
    [[nodiscard]] std::string_view text() const { return text_; }
    void set_text(std::string text);

    [[nodiscard]] Labels& labels() { return labels_; }
    [[nodiscard]] std::string_view label(std::string_view name) const {
        return value_of(labels_, name);
    }
    /// An empty value removes the label.
    void set(std::string_view name, std::string_view value);
    /// Like `set`, but a name that the stream has gets the ending "_extracted".
    void extract(std::string_view name, std::string_view value);
    /// Notes that a stage has failed, unless an earlier one has.
    void fail(std::string_view error, std::string_view details);

  private:
    const std::int64_t time_ns_;
    std::string_view text_;
    std::string formatted_;  ///< holds `text_` after `set_text`
    const Labels& stream_;
    const Names* const wanted_;
    Labels labels_;
};

}  // namespace dlog::logql
