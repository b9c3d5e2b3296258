#include "duck/spill_space.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <system_error>

#include <duckdb/storage/buffer_manager.hpp>

namespace dlog::duck {

void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& dir) {
    if (dir.empty()) return;
    // DuckDB creates the directory on first use, so it may not exist yet.
    const std::filesystem::path parent = std::filesystem::path(dir).parent_path();
    std::error_code error;
    const auto space = std::filesystem::space(parent.empty() ? "." : parent, error);
    if (error) return;
    auto& buffers = duckdb::BufferManager::GetBufferManager(database);
    const std::uint64_t used = buffers.GetUsedSwap();
    // DuckDB rejects a limit below the current usage, which may have grown in the meantime.
    try {
        buffers.SetSwapLimit(std::max(used, (used + space.available) / 2));
    } catch (const duckdb::OutOfMemoryException&) {
        return;
    }
}

}  // namespace dlog::duck
