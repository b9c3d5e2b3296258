/// Limits on the work that a request does on a core's event loop.
#pragma once

#include <cstddef>
#include <cstdint>

namespace dlog::kafka {

/// The number of elements that any request may have (`protocol::Reader::limit_elements`).
inline constexpr std::size_t kRequestElementsBase = 32'768;

/// The maximum number of records in an encrypted or conditional batch. An uncompressed batch of 1
/// MiB has fewer.
inline constexpr std::int32_t kKeyedBatchRecordsMax = 131'072;

/// The number of decompressed bytes that a request may validate on one event loop, which takes up
/// to about 30 ms. The rest is validated in the compute pool. Slower work counts each byte several
/// times. The unit is bytes rather than time, because the decision precedes the work and must be
/// reproducible in the simulator.
inline constexpr std::size_t kLoopBudgetBytes = 16 << 20;

}  // namespace dlog::kafka
