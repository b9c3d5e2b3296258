/// Limits on the work that a request does on a core's event loop.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dlog::kafka {

/// The elements that any request may have (`protocol::Reader::limit_elements`).
inline constexpr std::size_t kRequestElementsBase = 32'768;

/// The records of a batch that is encrypted or conditional. An uncompressed batch of 1 MiB has
/// fewer.
inline constexpr std::int32_t kKeyedBatchRecordsMax = 131'072;

/// The decompressed bytes that a request may validate on one loop, which takes up to about 30 ms.
/// The rest goes to the compute pool. Slower work counts each byte several times. The unit is not
/// time, because the decision precedes the work and has to be reproducible in the simulator.
inline constexpr std::size_t kLoopBudgetBytes = 16 << 20;

}  // namespace dlog::kafka
