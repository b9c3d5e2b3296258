/// The keys of topics with `encryption=per-key`, which the feature `proofs` provides to the core.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::partition {
class Partition;
}
namespace dlog::sealing {
class Sealer;
}

namespace dlog::node {

/// The keys with which one core encrypts and decrypts values.
class ValueKeys : public Part {
  public:
    /// False on a node without the feature, which has neither keys nor Merkle trees.
    [[nodiscard]] virtual bool is_available() const { return false; }
    /// The result is valid until the caller next suspends. Returns null if the keyring may be
    /// stale: the nodes have not agreed on it under the partition's current leader, or not
    /// recently. Call `prepare` in that case.
    [[nodiscard]] virtual sealing::Sealer* find(const partition::Partition&) { return nullptr; }
    /// Returns true once `find` succeeds, or false if no majority agreed before the deadline.
    [[nodiscard]] virtual port::Task<bool> prepare(std::shared_ptr<partition::Partition>, Instant) {
        co_return false;
    }
    /// Call when a record references a key that the local keyring lacks. `find` then returns null
    /// until `prepare` has synchronized with the other nodes.
    virtual void distrust(const partition::Partition&) {}
    /// Grows whenever keys of the topic are destroyed. Data read at another count must no longer be
    /// served. Returns nullopt if the topic has no keyring yet, or was deleted.
    [[nodiscard]] virtual std::optional<std::uint64_t> erasure_count(TopicId) const {
        return std::nullopt;
    }
};

}  // namespace dlog::node
