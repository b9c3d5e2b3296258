/// The functions that templates call: those of Go's text/template and those of Prometheus
/// (prometheus.io/docs/prometheus/latest/configuration/template_reference).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "alerting/labels.h"
#include "alerting/template_value.h"

namespace dlog::alerting {

struct Function {
    std::string_view name;
    std::size_t arguments_min = 1;
    std::size_t arguments_max = 1;
    Result<Value> (*call)(std::span<const Value> arguments) = nullptr;
    /// A call uses so many of the template's limited steps.
    std::size_t steps = 1;
};

/// Returns null if there is no such function.
[[nodiscard]] const Function* find_function(std::string_view name);
/// "and, eq, …"
[[nodiscard]] std::string function_names();

/// The text as the value of a parameter in a URL.
[[nodiscard]] std::string query_escaped(std::string_view text);

}  // namespace dlog::alerting
