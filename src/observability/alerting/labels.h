/// Labels of series and alerts.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace dlog::alerting {

/// An error is a text for the person who wrote the rules.
template <class T>
using Result = std::expected<T, std::string>;

/// Sorted by name. The name of a series is its label `__name__`.
using Labels = std::map<std::string, std::string, std::less<>>;

inline constexpr char kNameLabel[] = "__name__";
inline constexpr char kAlertNameLabel[] = "alertname";
inline constexpr char kAlertStateLabel[] = "alertstate";

/// An empty value removes the label, as everywhere in Prometheus.
void set_label(Labels& labels, const std::string& name, std::string value);
/// Returns an empty text if there is no such label.
[[nodiscard]] std::string_view label_of(const Labels& labels, std::string_view name);

/// An object of strings, without blanks.
[[nodiscard]] std::string labels_json(const Labels& labels);

/// The 16 hexadecimal digits by which Alertmanager knows an alert with these labels.
[[nodiscard]] std::string fingerprint(const Labels& labels);

}  // namespace dlog::alerting
