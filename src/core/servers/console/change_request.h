/// Parses the requests that change something: their `dry_run` parameter and their JSON body.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "console/context.h"
#include "sasl/json.h"

namespace dlog::console {

struct Change {
    sasl::Json body;
    bool is_dry_run = false;
};

/// Rejects unknown parameters, so that a typo cannot turn a dry run into a real change. `other`
/// names the route's own parameter, if it has one.
[[nodiscard]] RouteResult<bool> is_dry_run(const Request& request, std::string_view other = {});
[[nodiscard]] RouteResult<Change> requested_change(const Request& request,
                                                   std::string_view other = {});

/// Returns nothing if the member is missing or null. An integer beyond 2^53 must be a string.
[[nodiscard]] RouteResult<std::optional<std::int64_t>> integer_in(const sasl::Json& json,
                                                                  const std::string& name,
                                                                  std::int64_t least,
                                                                  std::int64_t most);

}  // namespace dlog::console
