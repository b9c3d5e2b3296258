#include "transfer/merkle_trees.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "client/outcome.h"
#include "client/partition_text.h"
#include "client/proofs.h"
#include "merkle/consistency_proof.h"
#include "merkle/key_chain.h"
#include "port/clock.h"
#include "protocol/messages/append_leaves.h"
#include "record/batch.h"
#include "transfer/tree_calls.h"

namespace dlog::transfer {

using leaves::DeletedLeaves;
using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::size_t kHashBytes = sizeof(merkle::Hash);
/// Four times the size of the leaf block in one ProveLeaves response.
constexpr std::size_t kBlockBytesMax = 1 << 20;
/// A set of leaves for transfer is complete at this size, or after `kBlocksPerPiece` responses.
constexpr std::size_t kFullPieceBytes = 2 << 20;
constexpr int kBlocksPerPiece = 64;
static_assert(kFullPieceBytes +
                  kBlockBytesMax / kHashBytes * (kHashBytes + DeletedLeaves::kRunHeadBytes) <=
              kPieceBytesMax);

std::string text_of(const TreePlace& place) {
    return client::partition_text(place.topic, place.partition);
}

void add_gap(Gaps& gaps, Offset first, Offset end) {
    if (first >= end) return;
    if (!gaps.empty() && gaps.back().end == first) {
        gaps.back().end = end;
    } else {
        gaps.push_back({.first = first, .end = end});
    }
}

/// Returns the offset after the batch's last record, or `next` if that is higher.
record::Result<Offset> add_gaps_of_batch(ByteView batch, Offset next, Offset to,
                                         record::ReaderScratch& scratch, Gaps& gaps) {
    DLOG_TRY_ASSIGN(record::BatchReader reader, record::BatchReader::open(batch, scratch));
    for (record::Record one;;) {
        DLOG_TRY_ASSIGN(const bool has_record, reader.next(one));
        if (!has_record || one.offset >= to) return next;
        add_gap(gaps, next, one.offset);
        next = std::max(next, one.offset + 1);
    }
}

record::Result<void> add_gaps(ByteView batches, Offset next, Offset to, Gaps& gaps) {
    record::ReaderScratch scratch;
    for (record::BatchSplitter splitter(batches); next < to;) {
        DLOG_TRY_ASSIGN(const auto batch, splitter.next());
        if (!batch) break;
        const record::BatchHeader& header = batch->header;
        if (header.record_count - 1 == header.last_offset_delta) {
            add_gap(gaps, next, std::min(header.base_offset, to));
            next = std::max(next, header.next_offset());
        } else if (header.record_count > 0) {
            DLOG_TRY_ASSIGN(next, add_gaps_of_batch(batch->bytes, next, to, scratch, gaps));
        }
    }
    add_gap(gaps, next, to);
    return {};
}

struct SignedGrowth {
    merkle::Growth growth;
    merkle::SignedCheckpoint log;
};

/// Verifies a checkpoint's signature against the keys that accompany it.
merkle::Result<SignedGrowth> open_growth(std::string_view keys, std::string_view text) {
    DLOG_TRY_ASSIGN(const merkle::KeyChain chain, merkle::KeyChain::parse(keys));
    DLOG_TRY_ASSIGN(merkle::Growth growth, merkle::parse_growth(text));
    DLOG_TRY_ASSIGN(merkle::SignedCheckpoint log,
                    merkle::open_checkpoint(growth.checkpoint, merkle::trust_in(chain)));
    return SignedGrowth{.growth = std::move(growth), .log = std::move(log)};
}

/// Verifies that the response's leaves include offset `wanted` and belong to the signed tree.
/// Returns that tree's size.
merkle::Result<std::int64_t> check_block(const protocol::ProveLeavesResponse& answer,
                                         Offset wanted) {
    DLOG_TRY_ASSIGN(const SignedGrowth found,
                    open_growth(as_text(answer.keys), as_text(answer.growth)));
    const std::size_t count = answer.hashes.size() / kHashBytes;
    if (answer.hashes.size() > kBlockBytesMax || answer.first_offset < 0 ||
        answer.first_offset > wanted.value ||
        std::cmp_greater_equal(wanted.value - answer.first_offset, count)) {
        return merkle::malformed("they belong to other offsets");
    }
    // A block of leaves forms a subtree, so its root can be computed on its own.
    merkle::Frontier block(merkle::Hashing::kBlake3);
    block.append(merkle::hashes_in(answer.hashes.first(count * kHashBytes)));
    const auto first = static_cast<std::uint64_t>(answer.first_offset);
    const merkle::TreeHead& tree = found.log.checkpoint.tree;
    DLOG_TRY(merkle::verify_part(block.hashing(), {first, first + count}, block.root(), tree,
                                 merkle::hashes_in(answer.proof)));
    return static_cast<std::int64_t>(tree.size);
}

/// Appends to `bytes` the block's leaves that fall into `gaps`, and shrinks `gaps` accordingly.
/// Returns the offset after the last leaf taken.
Offset take_block(const protocol::ProveLeavesResponse& block, Gaps& gaps,
                  std::vector<std::uint8_t>& bytes) {
    const Offset first(block.first_offset);
    const Offset end = first + static_cast<std::int64_t>(block.hashes.size() / kHashBytes);
    Offset reached = first;
    while (!gaps.empty() && gaps.front().first < end) {
        Gap& gap = gaps.front();
        DLOG_ASSERT(reached <= gap.first && gap.first < gap.end, reached, gap.first, gap.end);
        reached = std::min(gap.end, end);
        const auto skipped = static_cast<std::size_t>(gap.first.since(first));
        const auto count = static_cast<std::size_t>(reached.since(gap.first));
        DeletedLeaves::append_run(bytes, gap.first,
                                  block.hashes.subspan(skipped * kHashBytes, count * kHashBytes));
        gap.first = reached;
        if (gap.first == gap.end) gaps.pop_front();
    }
    return reached;
}

Result<DeletedLeaves> parse_piece(Buffer piece, Offset wanted) {
    auto parsed = DeletedLeaves::parse(std::move(piece));
    if (!parsed) return refused("the hashes of deleted records are corrupt: " + parsed.error());
    if (!parsed->has(wanted)) {
        return refused("the record at offset " + std::to_string(wanted.value) +
                       " is missing, and so is its hash");
    }
    return *std::move(parsed);
}

Task<Result<TreeState>> offer_once(client::Cluster* cluster, const LeafOffer* offer,
                                   Instant deadline) {
    const TreePlace& place = offer->place;
    DLOG_CO_TRY_ASSIGN(const auto topic, co_await cluster->topic(place.topic, false, deadline));
    if (place.partition < 0 || place.partition >= std::ssize(topic->partitions)) {
        co_return unexpected(
            client::broker_error(ErrorCode::kUnknownTopicOrPartition, text_of(place)));
    }
    const NodeId leader = topic->partitions[static_cast<std::size_t>(place.partition)].leader;
    if (leader.value < 0) {
        co_return unexpected(client::broker_error(ErrorCode::kLeaderNotAvailable, text_of(place)));
    }
    protocol::AppendLeavesRequest request;
    request.topic = place.topic;
    request.partition = place.partition;
    request.source = offer->source;
    // Let the node time out first, so that its error message reaches the client.
    request.timeout_ms =
        client::wire_ms(Duration{(deadline - cluster->ports().clock.now()).ns / 2});
    request.leaves = offer->piece.view();
    request.waits_for_replicas = offer->waits_for_replicas;
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster->connection_to(leader, client::Lane::kWaits));
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await connection->call(std::move(request), {.deadline = deadline}));
    const std::string reason = answer->error_message ? ": " + *answer->error_message : "";
    DLOG_CO_TRY(client::outcome(answer->error_code, std::nullopt, text_of(place) + reason));
    if (answer->root.size() != kHashBytes || answer->size < 0) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "AppendLeaves"});
    }
    co_return TreeState{.head = {.size = static_cast<std::uint64_t>(answer->size),
                                 .root = merkle::hashes_in(answer->root).front()},
                        .end = Offset(answer->end)};
}

/// Also reads the leaves of existing records, because the positions of the next gaps are unknown.
Task<Result<Buffer>> read_piece(client::Cluster* cluster, TreePlace place, Offset first,
                                Offset end) {
    Gaps gaps(1, Gap{.first = first, .end = end});
    DLOG_CO_TRY_ASSIGN(Piece piece, co_await read_leaves(*cluster, std::move(place), &gaps,
                                                         cluster->default_deadline()));
    co_return std::move(piece.bytes);
}

}  // namespace

Result<void> find_gaps(ByteView batches, Offset from, Offset to, Gaps& gaps) {
    const auto added = add_gaps(batches, from, to, gaps);
    if (added) return {};
    return refused("a record batch is corrupt: " + std::string(record::error_text(added.error())));
}

Task<Result<Piece>> read_leaves(client::Cluster& cluster, TreePlace place, Gaps* gaps,
                                Instant deadline) {
    DLOG_ASSERT(!gaps->empty());
    // Work on a copy, so that the caller's gaps are unchanged if a later block fails.
    Gaps open = *gaps;
    Piece piece{.first = open.front().first, .end = open.front().first, .bytes = {}};
    std::vector<std::uint8_t> bytes;
    std::int64_t known_size = 0;
    for (int i = 0; i < kBlocksPerPiece && !open.empty() && bytes.size() < kFullPieceBytes; ++i) {
        const Offset wanted = open.front().first;
        DLOG_CO_TRY_ASSIGN(const auto answer,
                           co_await client::prove_leaves(cluster, place.topic, place.partition,
                                                         wanted, known_size, deadline));
        const auto size = check_block(answer.message, wanted);
        if (!size) {
            co_return refused("the hashes of " + text_of(place) +
                              " do not match its signed checkpoint: " + size.error().reason);
        }
        known_size = *size;
        piece.end = take_block(answer.message, open, bytes);
    }
    *gaps = std::move(open);
    piece.bytes = Buffer::copy_of(bytes);
    co_return piece;
}

Task<Result<SignedTree>> read_signed_tree(client::Cluster& cluster, TreePlace place, Offset end,
                                          Instant deadline) {
    DLOG_ASSERT(end > Offset{0}, end);
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await client::prove_leaves(cluster, place.topic, place.partition, end - 1,
                                                     end.value, deadline));
    co_return SignedTree{.keys = std::string(as_text(answer->keys)),
                         .growth = std::string(as_text(answer->growth))};
}

Result<bool> TreeCheck::add(ByteView batches, Offset to) {
    if (end() >= to) return true;
    auto found = leaves::hash_with_deleted(batches, end(), deleted_, hasher_, scratch_);
    if (!found) return refused("a record batch is corrupt: " + found.error());
    std::vector<merkle::Hash>& hashes = found->leaves;
    hashes.resize(std::min(hashes.size(), static_cast<std::size_t>(to.since(end()))));
    // Offsets after the last batch can only come from the deleted leaves.
    if (found->gap_end == kNoOffset) deleted_.copy_to(hashes, end() + std::ssize(hashes), to);
    tree_.append(hashes);
    return end() >= to;
}

Result<void> TreeCheck::take_piece(Buffer piece) {
    DLOG_TRY_ASSIGN(deleted_, parse_piece(std::move(piece), end()));
    return {};
}

Result<std::string> TreeCheck::check(const SignedTree& signed_tree) const {
    const auto found = open_growth(signed_tree.keys, signed_tree.growth);
    if (!found) return refused("its signed checkpoint is corrupt: " + found.error().reason);
    if (found->growth.old_size != tree_.size()) {
        return refused("it has " + std::to_string(tree_.size()) + " records, and " +
                       std::to_string(found->growth.old_size) + " were signed");
    }
    if (!merkle::verify_consistency(tree_.hashing(), tree_.head(), found->log.checkpoint.tree,
                                    found->growth.proof)) {
        return refused("its records are not those that were signed: their Merkle root differs");
    }
    // One key signs all logs of a cluster, and users know it under the cluster's name.
    const merkle::VerifierKey& key = found->log.log_key;
    const std::string cluster_id = key.name().substr(0, key.name().find('/'));
    return merkle::VerifierKey::make(key.kind(), cluster_id, key.key()).value_or(key).text();
}

Task<Result<TreeState>> offer_leaves(client::Cluster& cluster, LeafOffer offer, Instant deadline) {
    const auto send = [&] { return offer_once(&cluster, &offer, deadline); };
    co_return co_await client::retry(cluster, deadline, send, offer.place.topic);
}

Task<Result<merkle::TreeHead>> complete_tree(client::Cluster& target, TreePlace place,
                                             std::string source, PieceSource pieces) {
    LeafOffer offer{
        .place = std::move(place), .source = std::move(source), .waits_for_replicas = false};
    Offset offered = kNoOffset;
    while (true) {
        DLOG_CO_TRY_ASSIGN(const TreeState tree,
                           co_await offer_leaves(target, offer, target.default_deadline()));
        if (tree.is_complete()) co_return tree.head;
        if (tree.next() == offered) {
            co_return refused(text_of(offer.place) +
                              " did not accept the hashes of deleted records");
        }
        offered = tree.next();
        DLOG_CO_TRY_ASSIGN(offer.piece, co_await pieces(offered, tree.end));
        DLOG_CO_TRY(parse_piece(offer.piece, offered));
        offer.waits_for_replicas = true;
    }
}

Task<Result<merkle::TreeHead>> copy_leaves(client::Cluster& from, TreePlace original,
                                           client::Cluster& target, TreePlace place,
                                           std::string source) {
    PieceSource pieces = [&from, original](Offset first, Offset end) {
        return read_piece(&from, original, first, end);
    };
    return complete_tree(target, std::move(place), std::move(source), std::move(pieces));
}

}  // namespace dlog::transfer
