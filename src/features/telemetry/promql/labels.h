/// The labels of a series.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::promql {

inline constexpr std::string_view kNameLabel = "__name__";

struct Label {
    std::string_view name;
    std::string_view value;

    auto operator<=>(const Label&) const = default;
};

/// A label set, sorted by name. Empty values are dropped, because PromQL treats them as absent. All
/// labels are packed into one string, so the set is cheap to copy, compare and hash.
class Labels {
  public:
    Labels() = default;
    /// If a name occurs more than once, the last value wins.
    explicit Labels(const std::vector<Label>& labels);
    /// Builds the labels of a `dlog_metrics` row. Returns nothing unless `json` is an object of
    /// strings.
    [[nodiscard]] static std::optional<Labels> from_json(std::string_view name,
                                                         std::string_view json);

    /// The returned string views point into this object.
    [[nodiscard]] std::vector<Label> all() const;
    /// Empty if there is no such label.
    [[nodiscard]] std::string_view get(std::string_view name) const;
    /// Two label sets have equal keys if and only if they are equal. Sample blocks store keys.
    [[nodiscard]] const std::string& key() const { return bytes_; }
    /// Replaces the labels by those of a stored key. Returns false if its lengths are inconsistent.
    [[nodiscard]] bool assign_key(std::string_view key);

    /// An empty value removes the label.
    [[nodiscard]] Labels with(std::string_view name, std::string_view value) const;
    /// `names` must be sorted.
    [[nodiscard]] Labels only(std::span<const std::string> names) const;
    [[nodiscard]] Labels without(std::span<const std::string> names) const;
    /// Returns a copy without `__name__` and its metadata labels `__type__` and `__unit__`.
    [[nodiscard]] Labels without_name() const;

    /// Formats the labels like `{__name__="up", job="api"}`.
    [[nodiscard]] std::string text() const;
    void append_json(std::string& to) const;

    bool operator==(const Labels&) const = default;
    /// Compares label by label, which is how Prometheus sorts series.
    [[nodiscard]] bool operator<(const Labels& other) const;

  private:
    template <class Keeps>
    [[nodiscard]] Labels filtered(Keeps keeps) const;

    std::string bytes_;
};

/// Returns the labels of a row, or nothing if the row is not a valid series.
[[nodiscard]] std::optional<Labels> labels_of(std::string_view name, std::string_view json);

/// Any non-empty UTF-8 string is a valid label name.
[[nodiscard]] bool is_label_name(std::string_view name);

}  // namespace dlog::promql
