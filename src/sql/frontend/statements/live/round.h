/// A *round* refreshes a materialized view and all views upstream of it at one snapshot of their
/// base tables. `streaming/view_refresh.h` describes the algorithm.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "contract/log.h"

namespace dlog::live {

/// The state of a round whose views run in several engines.
struct Round {
    contract::Snapshot snapshot = {};
    /// By topic id: the offset up to which a view's topic holds its rows at the snapshot.
    std::map<std::string, std::int64_t> view_ends = {};
};

/// Serializes as `time node ...;ID end;...`, which needs no escaping in an SQL string.
[[nodiscard]] std::string round_text(const Round& round);
/// Returns `nullopt` for malformed input.
[[nodiscard]] std::optional<Round> parse_round(std::string_view text);

/// Returns the names of the materialized views that the named one reads directly.
using InputViews = std::function<std::vector<std::string>(const std::string& view)>;

/// Returns `views` and all views upstream of them, each after its inputs. All calls put any two
/// views in the same order, so rounds that lock in it cannot deadlock. Fails with 42P17 on a cycle.
[[nodiscard]] contract::Result<std::vector<std::string>> refresh_order(
    std::vector<std::string> views, const InputViews& inputs_of);

}  // namespace dlog::live
