/// Finds the files to delete from the directory of a SQL engine that is not running.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::columnar {

/// Maps the id of each topic that may have files to the log start offsets of its partitions. The
/// vector is empty if the offsets are unknown.
using LogStarts = std::map<std::string, std::vector<std::int64_t>, std::less<>>;

/// Every file of a topic, not only its column files, is named `<topic id>.<anything>`.
[[nodiscard]] std::string_view topic_id_in(std::string_view name);

/// Returns the files of topics not in `kept`, unfinished files, and files with offsets below the
/// log start offset. If a topic loses a column file, its other kinds of files are returned too,
/// because they may reference that file or contain its values.
[[nodiscard]] std::vector<std::string> find_orphans(std::span<const std::string> names,
                                                    const LogStarts& kept);

}  // namespace dlog::columnar
