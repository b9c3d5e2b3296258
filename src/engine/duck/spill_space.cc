#include "duck/spill_space.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <system_error>

#include <duckdb/storage/buffer_manager.hpp>

namespace dlog::duck {

void limit_spill_space(duckdb::DatabaseInstance& database, const std::string& folder) {
    if (folder.empty()) return;
    // DuckDB makes the folder when it first needs it.
    const std::filesystem::path parent = std::filesystem::path(folder).parent_path();
    std::error_code error;
    const auto space = std::filesystem::space(parent.empty() ? "." : parent, error);
    if (error) return;
    auto& buffers = duckdb::BufferManager::GetBufferManager(database);
    const std::uint64_t used = buffers.GetUsedSwap();
    // DuckDB refuses a limit below what is used, which may still grow until it has seen this one.
    try {
        buffers.SetSwapLimit(std::max(used, (used + space.available) / 2));
    } catch (const duckdb::OutOfMemoryException&) {
        return;
    }
}

}  // namespace dlog::duck
