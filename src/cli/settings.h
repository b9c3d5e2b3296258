/// Helpers for `dlog topic` and `dlog config`: parse settings from a command line, and print the
/// outcomes.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/admin/admin.h"

namespace dlog::cli {

struct Invocation;

/// Splits "KEY=VALUE". The size in a `.bytes` setting may have a unit. The error message names
/// `option`.
[[nodiscard]] std::expected<std::pair<std::string, std::string>, std::string> parse_setting(
    std::string_view option, const std::string& text);

/// The outcome for one of several objects.
struct Outcome {
    std::string name;
    client::Result<void> result;
};

/// Prints each outcome, as lines "<done> <name>" or as JSON. Failures go to standard error in
/// either case. Returns the worst exit code.
int report(const std::vector<Outcome>& outcomes, std::string_view done, bool is_json);

}  // namespace dlog::cli
