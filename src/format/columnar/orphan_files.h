/// Which files must leave the folder of an engine that does not run.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::columnar {

/// The topics that may have files, by id, with the offset at which each partition's log starts.
/// A topic has no offsets if they are not known.
using LogStarts = std::map<std::string, std::vector<std::int64_t>, std::less<>>;

/// All files of a topic are named `<topic id>.<anything>`, also those that are no column files.
[[nodiscard]] std::string_view topic_id_in(std::string_view name);

/// Returns the files of other topics than `kept`, unfinished files, and files with offsets before
/// their log's start. If a topic loses a column file, its files of other kinds go too: they may
/// name that file, or repeat its values.
[[nodiscard]] std::vector<std::string> find_leftovers(std::span<const std::string> names,
                                                      const LogStarts& kept);

}  // namespace dlog::columnar
