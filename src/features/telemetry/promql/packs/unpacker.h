/// Converts a pack back to the records of `dlog_metrics`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "contract/log.h"
#include "telemetry/promql/packs/pack.h"

namespace dlog::packs {

using PackBytes = std::shared_ptr<const Bytes>;

/// Each part includes the records that only SQL can interpret.
enum class Part : std::uint8_t { kAll, kOthers, kExemplars, kDeltas };

struct Wanted {
    Part part = Part::kAll;
    /// These two are prefilters for the samples in the block. Other rows may be returned too.
    tsblock::TimeRange times = {INT64_MIN, INT64_MAX};
    std::optional<std::set<std::string, std::less<>>> names = {};
    /// May be empty.
    std::function<bool()> is_cancelled = {};
};

/// The records have no particular order, and no offsets.
[[nodiscard]] Result<std::unique_ptr<contract::Cursor>> unpack(PackBytes bytes, Wanted wanted);

}  // namespace dlog::packs
