#include "registry/codec_cache.h"

#include <iterator>

#include "base/assert.h"
#include "serde/codec.h"

namespace dlog::registry {

CompiledSchemaPtr CodecCache::find(const std::string& key) {
    const std::lock_guard lock(mutex_);
    if (const CompiledSchemaPtr* const found = recent_.find(key)) return *found;
    const auto entry = entries_.find(key);
    return entry == entries_.end() ? nullptr : entry->second.schema.lock();
}

bool CodecCache::add(const std::string& key, const std::string& owner,
                     const CompiledSchemaPtr& schema) {
    constexpr std::size_t kEntryBytes = 1 << 10;
    const std::size_t bytes = kEntryBytes + schema->bytes.size() + schema->codec->memory_bytes();
    const std::lock_guard lock(mutex_);
    if (const auto old = entries_.find(key); old != entries_.end()) erase(old);
    const auto fits = [&] {
        const auto own = bytes_by_owner_.find(owner);
        return (own == bytes_by_owner_.end() ? 0 : own->second) + bytes <= bytes_max_ - bytes_;
    };
    if (!fits()) {
        for (auto entry = entries_.begin(); entry != entries_.end();)
            entry = entry->second.schema.expired() ? erase(entry) : std::next(entry);
        if (!fits()) return false;
    }
    entries_.emplace(key, Entry{schema, owner, bytes});
    bytes_ += bytes;
    bytes_by_owner_[owner] += bytes;
    DLOG_ASSERT(bytes_ <= bytes_max_, bytes_, bytes_max_);
    recent_.put(key, schema, bytes);
    return true;
}

CodecCache::Entries::iterator CodecCache::erase(Entries::iterator entry) {
    const auto& [schema, owner, bytes] = entry->second;
    bytes_ -= bytes;
    if ((bytes_by_owner_.at(owner) -= bytes) == 0) bytes_by_owner_.erase(owner);
    return entries_.erase(entry);
}

}  // namespace dlog::registry
