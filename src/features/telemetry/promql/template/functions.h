/// The functions that templates call: those of Go's text/template and those of Prometheus
/// (prometheus.io/docs/prometheus/latest/configuration/template_reference).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "telemetry/promql/template/value.h"

namespace dlog::gotemplate {

struct Function {
    std::string_view name;
    std::size_t arguments_min = 1;
    std::size_t arguments_max = 1;
    Result<Value> (*call)(std::span<const Value> arguments) = nullptr;
    /// The cost of one call, charged against the template's step limit.
    std::size_t steps = 1;
};

/// Returns null if there is no such function.
[[nodiscard]] const Function* find_function(std::string_view name);
/// Returns all function names as a list: "and, eq, …".
[[nodiscard]] std::string function_names();

/// Escapes a string for use as a URL query parameter value.
[[nodiscard]] std::string query_escaped(std::string_view text);

}  // namespace dlog::gotemplate
