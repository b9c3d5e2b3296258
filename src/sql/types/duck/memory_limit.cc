#include "duck/memory_limit.h"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <optional>
#include <string>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/resident_memory.h"

namespace dlog::duck {
namespace {

using duckdb::data_ptr_t;
using duckdb::idx_t;

/// Smaller blocks are the vectors that all rows pass through. They are exempt from the limit, so
/// that a COMMIT cannot fail halfway.
constexpr std::size_t kLargeBytes = std::size_t{1} << 20;
/// The size of the blocks in which DuckDB stores short strings.
constexpr std::size_t kValueBytesMin = std::size_t{16} << 20;

std::atomic<std::size_t> large_bytes_max = SIZE_MAX;
std::atomic<std::size_t> value_bytes_limit = SIZE_MAX;
std::atomic<std::size_t> large_bytes_used = 0;
/// The sum of the allocations under a `ValueBudget`.
thread_local std::optional<std::size_t> budgeted_bytes;

[[noreturn]] void raise_too_large(const std::string& what, std::size_t most) {
    raise(sqlstate::kOutOfMemory, what + " than " + std::to_string(most >> 20) + " MiB",
          "Use smaller lists and strings, or increase sql.memory.bytes.");
}

void reserve_large_bytes(std::size_t bytes) {
    if (bytes < kLargeBytes) return;
    if (budgeted_bytes) check_value_size((*budgeted_bytes += bytes) / 3);
    const std::size_t most = large_bytes_max;
    if (large_bytes_used.fetch_add(bytes) + bytes <= most) return;
    large_bytes_used -= bytes;
    raise_too_large("the lists and strings of running statements need more memory", most);
}

void give_back(std::size_t bytes) {
    if (bytes >= kLargeBytes) large_bytes_used -= bytes;
}

/// `is_value` means that the block holds one vector, and so possibly a single value.
template <bool is_value>
data_ptr_t allocate(duckdb::PrivateAllocatorData* /*data*/, idx_t size) {
    if (is_value) check_value_size(size);
    reserve_large_bytes(size);
    note_allocation(size);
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
    if (is_value) check_value_size(size);
    reserve_large_bytes(size);
    note_allocation(size);
    const data_ptr_t moved = duckdb::Allocator::DefaultReallocate(nullptr, block, old_size, size);
    give_back(moved == nullptr ? size : old_size);
    return moved;
}

}  // namespace

std::size_t value_bytes_max(std::size_t memory_bytes) {
    return std::max(memory_bytes / 8, kValueBytesMin);
}

duckdb::unique_ptr<duckdb::Allocator> limit_value_memory(std::size_t memory_bytes) {
    large_bytes_max = memory_bytes;
    value_bytes_limit = value_bytes_max(memory_bytes);
    static std::once_flag is_replaced;
    std::call_once(is_replaced, [] {
        auto& allocator = duckdb::Allocator::DefaultAllocatorReference();
        // The old allocator is kept alive, because its existing blocks refer to it.
        static const auto& replaced = *new auto(allocator);
        (void)replaced;
        allocator = duckdb::make_shared_ptr<duckdb::Allocator>(&allocate<true>, &release,
                                                               &reallocate<true>, nullptr);
    });
    return duckdb::make_uniq<duckdb::Allocator>(&allocate<false>, &release, &reallocate<false>,
                                                nullptr);
}

ValueBudget::ValueBudget() {
    budgeted_bytes = 0;
}

ValueBudget::~ValueBudget() {
    budgeted_bytes.reset();
}

bool fits_value_limit(std::size_t bytes) {
    return bytes <= value_bytes_limit;
}

void check_value_size(std::size_t bytes) {
    const std::size_t most = value_bytes_limit;
    if (bytes > most) raise_too_large("a list or string is longer", most);
}

}  // namespace dlog::duck
