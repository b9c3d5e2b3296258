/// The stored form of a histogram, which `docs/guides/telemetry/telemetry-ingestion.md` describes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "telemetry/histograms/histogram.h"

namespace dlog::histograms {

/// Appends an object such as `{"count":3,"sum":4.5,"schema":0,"positive":{"0":1,"1":2}}`. NaN and
/// infinities become strings.
void append_json(std::string& out, const Histogram& histogram);

/// Returns nothing unless `json` has a count, a sum and a schema, and passes `problem_of`. Unknown
/// members are ignored.
[[nodiscard]] std::optional<Histogram> from_json(std::string_view json);

}  // namespace dlog::histograms
