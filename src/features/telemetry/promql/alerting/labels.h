/// Labels of series and alerts.
#pragma once

#include <string>

#include "telemetry/promql/template/value.h"

namespace dlog::alerting {

/// Errors are messages for the author of the rule file.
using gotemplate::Result;

/// Sorted by name. The name of a series is its label `__name__`.
using gotemplate::label_of;
using gotemplate::Labels;

inline constexpr char kNameLabel[] = "__name__";
inline constexpr char kAlertNameLabel[] = "alertname";
inline constexpr char kAlertStateLabel[] = "alertstate";

/// An empty value removes the label, as everywhere in Prometheus.
void set_label(Labels& labels, const std::string& name, std::string value);

/// Returns a JSON object of strings, without whitespace.
[[nodiscard]] std::string labels_json(const Labels& labels);

/// Returns Alertmanager's identifier for an alert with these labels: 16 hexadecimal digits.
[[nodiscard]] std::string fingerprint(const Labels& labels);

}  // namespace dlog::alerting
