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

/// Sorted by name, and without empty values: in PromQL an empty label is the same as none. All are
/// in one string, so that sets of labels are cheap to copy, compare and hash.
class Labels {
  public:
    Labels() = default;
    /// Of several labels with one name, the last counts.
    explicit Labels(const std::vector<Label>& labels);
    /// Reads a row of `dlog_metrics`. Returns nothing if `json` is no object of strings.
    [[nodiscard]] static std::optional<Labels> from_json(std::string_view name,
                                                         std::string_view json);

    /// Views into this object.
    [[nodiscard]] std::vector<Label> all() const;
    /// Empty if there is no such label.
    [[nodiscard]] std::string_view get(std::string_view name) const;
    /// Equal labels have equal keys, and no others.
    [[nodiscard]] const std::string& key() const { return bytes_; }

    /// An empty value removes the label.
    [[nodiscard]] Labels with(std::string_view name, std::string_view value) const;
    /// The names are sorted.
    [[nodiscard]] Labels only(std::span<const std::string> names) const;
    [[nodiscard]] Labels without(std::span<const std::string> names) const;
    /// Without `__name__`, and `__type__` and `__unit__`, which belong to the name.
    [[nodiscard]] Labels without_name() const;

    /// `{__name__="up", job="api"}`
    [[nodiscard]] std::string text() const;
    void append_json(std::string& to) const;

    bool operator==(const Labels&) const = default;
    /// Label by label, as Prometheus sorts series.
    [[nodiscard]] bool operator<(const Labels& other) const;

  private:
    template <class Keeps>
    [[nodiscard]] Labels filtered(Keeps keeps) const;

    std::string bytes_;
};

/// Returns true for a text that may be the name of a label, which is any UTF-8 but the empty.
[[nodiscard]] bool is_label_name(std::string_view name);

}  // namespace dlog::promql
