/// The resources that one instance of a module may use.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dlog::wasm {

/// The memory of the process in which the module of an SQL function must compile first. An SQL
/// engine has this much in addition, to compile one module at a time.
inline constexpr std::size_t kScalarCompilerBytes = std::size_t{512} << 20;

struct Limits {
    /// For start-up, and for each record or row. One unit is about one instruction.
    std::uint64_t fuel = 1'000'000'000;
    /// The size of linear memory.
    std::size_t memory_bytes = std::size_t{64} << 20;
};

}  // namespace dlog::wasm
