/// How this program starts processes of the SQL engine, and where they keep their files.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "reactor/process.h"
#include "server/config.h"

namespace dlog::server {

/// The arguments are those of `supervisor::EngineRunner::start`. The program dlog-engine lies beside the
/// running program, or in ../lib/dlog once installed.
[[nodiscard]] reactor::Command engine_command(const Config& config, std::size_t core_count,
                                              const std::string& rights, std::size_t sharer_count);

/// True if dlog-engine does not exist yet and the marker file dlog-engine.building is locked.
/// `./run` locks the marker before it starts the node, and the lock ends with the build.
[[nodiscard]] bool is_engine_compiling();

/// The folder of column files of the engine for all rights, which publishes Iceberg's tables there.
[[nodiscard]] std::string iceberg_folder(const std::string& data_dir);

/// As `supervisor::EngineRunner::clean_up`: removes the rows that statements had on disk, and the tables
/// for rights that nobody has used for a week.
void clean_engine_folders(const std::string& data_dir, const std::optional<std::string>& rights);

}  // namespace dlog::server
