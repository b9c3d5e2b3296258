/// A byte sequence that counts against `sql.memory.bytes`, and spills to disk at that limit.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>
#include <vector>

#include <duckdb/storage/buffer_manager.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// The bytes are in blocks of DuckDB's buffer manager, and only the block that was last used stays
/// pinned. Not thread-safe. Its functions may throw, and the database must outlive it.
class SpillStream {
  public:
    explicit SpillStream(duckdb::ClientContext& context)
        : buffers_(&duckdb::BufferManager::GetBufferManager(*context.db)) {}

    [[nodiscard]] std::size_t size() const { return size_; }
    void append(std::string_view bytes);
    /// Fills `out` with the bytes from the position `first` on.
    void read(std::size_t first, std::span<char> out);
    void truncate(std::size_t size);
    /// Lets DuckDB spill all blocks.
    void unpin() { pinned_.Destroy(); }

  private:
    /// Returns the bytes from the position to the end of its block.
    std::span<char> pin(std::size_t position);

    duckdb::BufferManager* buffers_;
    std::vector<duckdb::shared_ptr<duckdb::BlockHandle>> blocks_;
    std::size_t size_ = 0;
    duckdb::BufferHandle pinned_;
};

}  // namespace dlog::duck
