/// The compiled schemas in a node's memory.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/lru.h"
#include "registry/lookup.h"

namespace dlog::registry {

/// Keeps the recently used schemas, and tracks evicted ones for as long as a request uses them. A
/// schema is therefore in memory only once, and the total is bounded. Thread-safe.
class CodecCache {
  public:
    /// `bytes_max` includes the schemas that are only cached, which take at most `cached_bytes`.
    CodecCache(std::size_t cached_bytes, std::size_t bytes_max)
        : bytes_max_(bytes_max), recent_(cached_bytes) {}

    /// Returns null if the schema is not in memory.
    [[nodiscard]] CompiledSchemaPtr find(const std::string& key);
    /// Returns false if the schemas of `owner` would take more memory than was free, so that one
    /// user cannot take all of it.
    [[nodiscard]] bool add(const std::string& key, const std::string& owner,
                           const CompiledSchemaPtr& schema);

  private:
    struct Entry {
        std::weak_ptr<const CompiledSchema> schema;
        std::string owner;
        std::size_t bytes = 0;
    };
    using Entries = std::map<std::string, Entry>;

    Entries::iterator erase(Entries::iterator entry);

    const std::size_t bytes_max_;
    std::mutex mutex_;
    Lru<CompiledSchemaPtr> recent_;
    /// Freed schemas stay here and in the sums until their memory is needed.
    Entries entries_;
    std::size_t bytes_ = 0;
    std::map<std::string, std::size_t> bytes_by_owner_;
};

}  // namespace dlog::registry
