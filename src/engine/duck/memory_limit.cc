#include "duck/memory_limit.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <string>
#include <utility>

#include "duck/errors.h"

namespace dlog::duck {
namespace {

using duckdb::data_ptr_t;
using duckdb::idx_t;

/// Smaller blocks are the vectors that all rows pass through. They never fail here, so that a
/// COMMIT is not broken off in its middle.
constexpr std::size_t kLargeBytes = std::size_t{1} << 20;
/// As large as the blocks that DuckDB keeps short texts in.
constexpr std::size_t kValueBytesLeast = std::size_t{16} << 20;

std::atomic<std::size_t> large_bytes_most = SIZE_MAX;
std::atomic<std::size_t> value_bytes_limit = SIZE_MAX;
std::atomic<std::size_t> large_bytes_used = 0;

[[noreturn]] void raise_too_large(const std::string& what, std::size_t most) {
    raise({.sqlstate = "53200",
           .message = what + " than " + std::to_string(most >> 20) + " MiB",
           .hint = "Make smaller lists and texts, or raise sql.memory.bytes."});
}

void reserve_large_bytes(std::size_t bytes) {
    if (bytes < kLargeBytes) return;
    const std::size_t most = large_bytes_most;
    if (large_bytes_used.fetch_add(bytes) + bytes <= most) return;
    large_bytes_used -= bytes;
    raise_too_large("lists and texts of statements take more memory", most);
}

void give_back(std::size_t bytes) {
    if (bytes >= kLargeBytes) large_bytes_used -= bytes;
}

/// `is_value`: the block holds one vector, and with it perhaps a single value.
template <bool is_value>
data_ptr_t allocate(duckdb::PrivateAllocatorData* /*data*/, idx_t size) {
    if (is_value) expect_room_for_value(size);
    reserve_large_bytes(size);
    try {
        return duckdb::Allocator::DefaultAllocate(nullptr, size);
    } catch (...) {
        give_back(size);
        throw;
    }
}

void release(duckdb::PrivateAllocatorData* /*data*/, data_ptr_t block, idx_t size) {
    duckdb::Allocator::DefaultFree(nullptr, block, size);
    give_back(size);
}

template <bool is_value>
data_ptr_t reallocate(duckdb::PrivateAllocatorData* /*data*/, data_ptr_t block, idx_t old_size,
                      idx_t size) {
    if (is_value) expect_room_for_value(size);
    reserve_large_bytes(size);
    const data_ptr_t moved = duckdb::Allocator::DefaultReallocate(nullptr, block, old_size, size);
    give_back(moved == nullptr ? size : old_size);
    return moved;
}

}  // namespace

std::size_t value_bytes_most(std::size_t memory_bytes) {
    return std::max(memory_bytes / 8, kValueBytesLeast);
}

duckdb::unique_ptr<duckdb::Allocator> limit_value_memory(std::size_t memory_bytes) {
    large_bytes_most = memory_bytes;
    value_bytes_limit = value_bytes_most(memory_bytes);
    static std::once_flag is_replaced;
    std::call_once(is_replaced, [] {
        auto& allocator = duckdb::Allocator::DefaultAllocatorReference();
        // Blocks that it has allocated so far refer to it.
        static const auto& replaced = *new auto(allocator);
        (void)replaced;
        allocator = duckdb::make_shared_ptr<duckdb::Allocator>(&allocate<true>, &release,
                                                               &reallocate<true>, nullptr);
    });
    return duckdb::make_uniq<duckdb::Allocator>(&allocate<false>, &release, &reallocate<false>,
                                                nullptr);
}

bool has_room_for_value(std::size_t bytes) {
    return bytes <= value_bytes_limit;
}

void expect_room_for_value(std::size_t bytes) {
    const std::size_t most = value_bytes_limit;
    if (bytes > most) raise_too_large("a list or text is longer", most);
}

}  // namespace dlog::duck
