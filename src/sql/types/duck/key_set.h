/// A set of keys whose memory counts against `sql.memory.bytes`.
#pragma once

#include <cstddef>
#include <string>
#include <unordered_set>

#include <duckdb/storage/buffer_manager.hpp>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Not thread-safe. The database must outlive the set.
class CountedKeySet {
  public:
    explicit CountedKeySet(duckdb::ClientContext& context)
        : buffers_(duckdb::BufferManager::GetBufferManager(*context.db)) {}
    CountedKeySet(const CountedKeySet&) = delete;
    CountedKeySet& operator=(const CountedKeySet&) = delete;
    ~CountedKeySet() { buffers_.FreeReservedMemory(reserved_bytes_); }

    [[nodiscard]] bool contains(const std::string& key) const { return keys_.contains(key); }
    /// Returns false if the key is already present. Throws 53200 at the memory limit.
    bool insert(const std::string& key) {
        if (!keys_.insert(key).second) return false;
        unreserved_bytes_ += key.size() + kEntryBytes;
        if (unreserved_bytes_ < kStepBytes) return true;
        buffers_.ReserveMemory(unreserved_bytes_);
        reserved_bytes_ += unreserved_bytes_;
        unreserved_bytes_ = 0;
        return true;
    }

  private:
    /// Overhead per key: a hash table node, its bucket and the allocator's headers.
    static constexpr std::size_t kEntryBytes = 80;
    static constexpr std::size_t kStepBytes = 64 << 10;

    duckdb::BufferManager& buffers_;
    std::unordered_set<std::string> keys_;
    std::size_t reserved_bytes_ = 0;
    std::size_t unreserved_bytes_ = 0;
};

}  // namespace dlog::duck
