#include "duck/spill_stream.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::duck {

std::span<char> SpillStream::pin(std::size_t position) {
    const std::size_t block_bytes = buffers_->GetBlockSize();
    const std::size_t block = position / block_bytes;
    if (block == blocks_.size()) {
        pinned_ = buffers_->Allocate(duckdb::MemoryTag::TRANSACTION, block_bytes, false);
        // The whole block may be written to disk, and must not take other data with it.
        std::fill_n(pinned_.Ptr(), block_bytes, 0);
        blocks_.push_back(pinned_.GetBlockHandle());
    } else if (!pinned_.IsValid() || pinned_.GetBlockHandle() != blocks_.at(block)) {
        pinned_ = buffers_->Pin(blocks_.at(block));
    }
    return std::span(duckdb::char_ptr_cast(pinned_.Ptr()), block_bytes)
        .subspan(position % block_bytes);
}

void SpillStream::append(std::string_view bytes) {
    while (!bytes.empty()) {
        const std::span<char> free = pin(size_);
        const std::size_t count = bytes.copy(free.data(), free.size());
        bytes.remove_prefix(count);
        size_ += count;
    }
}

void SpillStream::read(std::size_t first, std::span<char> out) {
    DLOG_ASSERT(first + out.size() <= size_, first, out.size(), size_);
    while (!out.empty()) {
        const std::span<char> bytes = pin(first);
        const std::size_t count = std::min(bytes.size(), out.size());
        std::copy_n(bytes.data(), count, out.data());
        out = out.subspan(count);
        first += count;
    }
}

void SpillStream::truncate(std::size_t size) {
    DLOG_ASSERT(size <= size_, size, size_);
    unpin();
    const std::size_t block_bytes = buffers_->GetBlockSize();
    blocks_.resize((size + block_bytes - 1) / block_bytes);
    size_ = size;
}

}  // namespace dlog::duck
