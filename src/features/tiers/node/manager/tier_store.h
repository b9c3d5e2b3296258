/// A core's client of the node's object store.
#pragma once

#include <memory>

#include "node/part.h"
#include "objects/store.h"
#include "partition/partition.h"
#include "tiers/segment_list.h"

namespace dlog::tiermanager {

/// Add it before every part that uses the store, so that the store outlives their work.
class TierStore final : public node::Part {
  public:
    explicit TierStore(node::Core& core);

    /// Null if the node has no `tier.url`.
    [[nodiscard]] objects::Store* get() const { return store_.get(); }
    void cancel() override;
    void release() override { store_.reset(); }

  private:
    std::shared_ptr<objects::Store> store_;
};

/// Returns the core's store, or null if the node has no `tier.url`.
[[nodiscard]] objects::Store* store_of(const node::Core& core);

/// Returns the term with which the partition's leader claims its list.
[[nodiscard]] tiers::LeaderTerm leader_term(const node::Core& core,
                                            const partition::Partition& log);

}  // namespace dlog::tiermanager
