#include "duck/spill_space.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <system_error>

#include <duckdb/storage/buffer_manager.hpp>

namespace dlog::duck {

void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& dir,
                       std::uint64_t bytes_max) {
    if (dir.empty()) return;
    // DuckDB creates the directory on first use, so it may not exist yet.
    const std::filesystem::path parent = std::filesystem::path(dir).parent_path();
    std::error_code error;
    const auto space = std::filesystem::space(parent.empty() ? "." : parent, error);
    const std::uint64_t available = error ? bytes_max : space.available;
    auto& buffers = duckdb::BufferManager::GetBufferManager(database);
    const std::uint64_t used = buffers.GetUsedSwap();
    // DuckDB rejects a limit below the current usage, which may have grown in the meantime.
    try {
        buffers.SetSwapLimit(std::max(used, std::min(bytes_max, (used + available) / 2)));
    } catch (const duckdb::OutOfMemoryException&) {
        return;
    }
}

}  // namespace dlog::duck
