/// Builds the command line of SQL engine processes, and manages their directories.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "daemon/config.h"
#include "reactor/process.h"
#include "supervisor/engine_host.h"

namespace dlog::sqlnode {

/// An engine with less memory can exceed it, because the program itself takes about 60 MiB.
inline constexpr std::size_t kEngineBytesMin = std::size_t{256} << 20;

/// Rejects a memory limit that even a single engine could not keep.
[[nodiscard]] daemon::ConfigResult<void> check_engine_memory(const daemon::Config& config);
/// Returns the memory limit of one of this many engines.
[[nodiscard]] std::size_t engine_memory_bytes(const daemon::Config& config,
                                              std::size_t sharer_count);

/// Takes the arguments of `supervisor::EngineRunner::start`. The dlog-engine executable is next to
/// the running program, or in ../lib/dlog once installed.
[[nodiscard]] reactor::Command engine_command(const daemon::Config& config, std::size_t core_count,
                                              const std::string& privileges,
                                              const supervisor::EngineShare& share,
                                              std::string data_keys = {});

/// True if dlog-engine does not exist yet and the marker file dlog-engine.building is locked.
/// `./run` locks the marker before it starts the node, and the lock ends with the build.
[[nodiscard]] bool is_engine_compiling();

/// Returns the column file directory of the fully privileged engine, which also holds the published
/// Iceberg tables.
[[nodiscard]] std::string iceberg_dir(const std::string& data_dir);

/// Implements `supervisor::EngineRunner::clean_up`. Removes spill files, and the engine directories
/// of privilege sets that have not been used for a week.
void clean_engine_dirs(const std::string& data_dir, const std::optional<std::string>& privileges);

/// Implements `supervisor::EngineRunner::trim_tenants`.
void trim_tenant_dirs(const std::string& data_dir, supervisor::EngineRunner::KeptDirs kept);

}  // namespace dlog::sqlnode
