#include "federation/cometbft/header.h"

#include <span>
#include <vector>

#include "federation/cometbft/protobuf.h"
#include "merkle/frontier.h"

namespace dlog::cometbft {

Hash merkle_root(std::span<const Protobuf> messages) {
    std::vector<Hash> leaves;
    for (const Protobuf& message : messages) leaves.push_back(merkle::sha256_leaf(message.view()));
    merkle::Frontier tree(merkle::Hashing::kSha256);
    tree.append(leaves);
    return tree.root();
}

Hash Header::hash() const {
    const auto wrapped = [](ByteView value) { return Protobuf().bytes(1, value); };
    const Protobuf parts[] = {
        Protobuf().number(1, kBlockProtocol).number(2, app_version),
        wrapped(as_bytes(chain_id)),
        Protobuf().number(1, height),
        Protobuf().number(1, time_ms / 1000).number(2, time_ms % 1000 * 1'000'000),
        block_id(last_block),
        wrapped({}),
        wrapped(data_hash),
        wrapped(validators_hash),
        wrapped(next_validators_hash),
        wrapped(consensus_hash),
        wrapped(app_hash),
        wrapped(last_results_hash),
        wrapped({}),
        wrapped(proposer)};
    return merkle_root(parts);
}

}  // namespace dlog::cometbft
