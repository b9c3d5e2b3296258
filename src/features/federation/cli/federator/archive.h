/// Reads the stored blocks of a federation, and builds proofs from them.
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "federation/chain/receipt.h"
#include "federation/cli/federator/topics.h"
#include "federation/member/messages.h"

namespace dlog::federator {

using chain::Height;
using chain::StoredBlock;

/// Needs only the privilege to read the topics. It must outlive its calls, which may overlap.
class Archive {
  public:
    Archive(client::Cluster& cluster, Topics topics)
        : cluster_(cluster), topics_(std::move(topics)) {}

    [[nodiscard]] Task<Result<chain::CharterPtr>> genesis();
    /// The blocks from `from` on: about `bytes_max` of them without their records, and at least
    /// one.
    [[nodiscard]] Task<Result<std::vector<StoredBlock>>> blocks(Height from, std::size_t bytes_max);
    [[nodiscard]] Task<Result<StoredBlock>> block(Height height);
    /// The messages that serve the first few MiB of the blocks in [from, to].
    [[nodiscard]] Task<Result<std::vector<member::Decided>>> decided(Height from, Height to);

    /// The result has passed `verify_receipt`. Fails if the record is in no stored block.
    [[nodiscard]] Task<Result<chain::Receipt>> prove(Offset offset);
    [[nodiscard]] Task<Result<chain::StorageProof>> prove_storage(chain::Challenge challenge,
                                                                  Offset offset);
    /// The last record of the status topic.
    [[nodiscard]] Task<Result<std::string>> status();

  private:
    /// Finds the block, up to `last`, that has the record.
    [[nodiscard]] Task<Result<StoredBlock>> find(Offset offset, Height last);
    [[nodiscard]] Task<Result<chain::RecordProof>> prove_in(const StoredBlock* block,
                                                            Offset offset);

    client::Cluster& cluster_;
    const Topics topics_;
};

}  // namespace dlog::federator
