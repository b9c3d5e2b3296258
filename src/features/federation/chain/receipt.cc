#include "federation/chain/receipt.h"

#include <set>
#include <span>
#include <utility>

#include "base/result.h"
#include "base/trim.h"
#include "crypto/digest/base64.h"
#include "integrity/leaves/batch_leaves.h"
#include "integrity/leaves/record_fields.h"
#include "merkle/tree.h"

namespace dlog::chain {

namespace {

constexpr merkle::Hashing kHashing = merkle::Hashing::kBlake3;

class LeafNodes final : public merkle::NodeSource {
  public:
    explicit LeafNodes(std::span<const Hash> leaves) : leaves_(leaves) {}

    std::optional<Hash> find(merkle::NodeId node) const override {
        merkle::Frontier tree(kHashing);
        tree.append(leaves_.subspan(node.index << node.level, std::size_t{1} << node.level));
        return tree.root();
    }

  private:
    std::span<const Hash> leaves_;
};

/// Returns an empty buffer if `records` has no valid record at `offset`.
Buffer encode_record_at(ByteView records, Offset offset, record::ReaderScratch& scratch) {
    record::BatchSplitter splitter(records);
    for (auto batch = splitter.next(); batch && *batch; batch = splitter.next()) {
        if ((*batch)->header.next_offset() <= offset) continue;
        auto reader = record::BatchReader::open((*batch)->bytes, scratch);
        for (record::Record record; reader && reader->next(record).value_or(false);) {
            if (record.offset != offset) continue;
            const auto headers = leaves::header_fields(record.headers);
            return Buffer::copy_of(merkle::encode_leaf(leaves::fields_of(record, false, headers)));
        }
    }
    return {};
}

}  // namespace

Result<RecordProof> RecordProof::make(ByteView records, Offset first, Offset offset) {
    record::ReaderScratch scratch;
    merkle::LeafHasher hasher;
    DLOG_TRY_ASSIGN(const auto hashed, leaves::hash_batches(records, first, hasher, scratch));
    RecordProof made{.leaf = encode_record_at(records, offset, scratch),
                     .index = static_cast<std::uint64_t>(offset.since(first)),
                     .size = hashed.leaves.size()};
    if (made.leaf.empty() || made.index >= made.size) {
        return unexpected("the block's records are incomplete");
    }
    made.path = merkle::make_proof(kHashing, LeafNodes(hashed.leaves), {made.index, made.index + 1},
                                   made.size)
                    .value();
    return made;
}

Result<merkle::LeafContent> RecordProof::verify(const Hash& app_hash) const {
    auto content = merkle::decode_leaf(leaf.view());
    if (!content || content->missing_value_bytes) return unexpected("the record is malformed");
    if (!merkle::verify_inclusion(kHashing, index, merkle::leaf_of(content->record),
                                  {size, app_hash}, path)) {
        return unexpected("the record is not in the block");
    }
    return *std::move(content);
}

bool LightBlock::is_endorsed_by(const ValidatorSet& trusted) const {
    std::set<PublicKey> signers;
    for (const auto& [index, signature] : commit.signatures) {
        if (index < validators.size()) signers.insert(validators[index].key);
    }
    std::int64_t power = 0;
    for (const PublicKey& key : signers) power += trusted.power_of(key);
    return trusted.is_quorum(power);
}

StoredBlock StoredBlock::of(const Executed& executed, cometbft::Commit commit) {
    const State& before = *executed.before;
    const State& after = *executed.after;
    LightBlock light{executed.block.header, std::move(commit), before.validators, std::nullopt};
    if (after.validators != before.validators) light.next_validators = after.validators;
    return {.light = std::move(light),
            .body = executed.block.body,
            .first_offset = before.end_offset,
            .end_offset = after.end_offset,
            .ledger_end = after.ledger_end,
            .history = Buffer::copy_of(before.history.to_bytes())};
}

std::optional<Hash> StoredBlock::history_node(int level) const {
    // A frontier's encoding ends with its smallest subtrees, which are this leaf's left siblings.
    const std::size_t size_bytes = sizeof(Hash) * static_cast<std::size_t>(level);
    if (history.size() < size_bytes) return std::nullopt;
    const std::vector<Hash> siblings = merkle::hashes_in(history.view().last(size_bytes));
    Hash node = light.header.app_hash;
    for (auto at = siblings.rbegin(); at != siblings.rend(); ++at) {
        node = merkle::hash_node(kHashing, *at, node);
    }
    return node;
}

std::string Receipt::to_text() const {
    return std::string(kReceiptFirstLine) + digest::to_base64(encode(*this).view()) + '\n';
}

Result<Receipt> Receipt::parse(std::string_view text) {
    if (!text.starts_with(kReceiptFirstLine))
        return unexpected("this is not the receipt of a federated topic");
    const auto bytes = digest::from_base64(trim(text.substr(kReceiptFirstLine.size())));
    auto receipt = bytes ? decode<Receipt>(Buffer::copy_of(*bytes)) : std::nullopt;
    if (!receipt) return unexpected("the receipt is malformed");
    return *std::move(receipt);
}

Result<ProvenRecord> verify_receipt(const Receipt& receipt, const State& genesis) {
    if (receipt.blocks.empty()) return unexpected("the receipt has no block");
    ProvenRecord proven;
    const ValidatorSet* trusted = &genesis.validators;
    Height height = 0;
    for (const LightBlock& block : receipt.blocks) {
        const cometbft::Header& header = block.header;
        if (header.chain_id != genesis.chain_id) {
            return unexpected("the receipt is from the federation " + header.chain_id + ", not " +
                              genesis.chain_id);
        }
        DLOG_TRY_ASSIGN(proven.power, verify_commit(header, block.commit, block.validators));
        if (header.height <= height || !block.is_endorsed_by(*trusted)) {
            return unexpected("block " + std::to_string(header.height) +
                              " is not signed by more than two thirds of the trusted validators");
        }
        trusted = &block.successors();
        if (!trusted->is_well_formed() || trusted->hash() != header.next_validators_hash) {
            return unexpected("a block's next validators do not match its header");
        }
        height = header.height;
        proven.total_power = block.validators.total_power();
    }
    DLOG_TRY_ASSIGN(proven.content, receipt.record.verify(receipt.blocks.back().header.app_hash));
    return proven;
}

}  // namespace dlog::chain
