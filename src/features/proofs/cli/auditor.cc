#include "proofs/cli/auditor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "integrity/leaves/batch_leaves.h"
#include "merkle/consistency_proof.h"
#include "merkle/tiles.h"
#include "proofs/cli/old_records.h"

namespace dlog::cli {

using merkle::Hash;
using port::Task;

namespace {

std::unexpected<AuditFailure> silent(std::string text) {
    return std::unexpected(AuditFailure{.is_proven = false, .text = std::move(text)});
}

/// An invalid signature or proof is evidence of tampering. An unsigned checkpoint proves nothing.
std::unexpected<AuditFailure> proof_failure(const merkle::Error& error, std::string text) {
    if (error.fault == merkle::Fault::kForged) return tampered(error.reason, {std::move(text)});
    return silent(error.reason);
}

/// A verified checkpoint and its signed note.
struct Seen {
    merkle::Checkpoint checkpoint;
    std::string note;
};

Audited<Seen> open_signed_note(std::string note, const merkle::Trust& trust) {
    const auto opened = merkle::open_checkpoint(note, trust);
    if (!opened) return proof_failure(opened.error(), std::move(note));
    return Seen{opened->checkpoint, std::move(note)};
}

/// Fetches and verifies a consistency proof that the node's tree extends `older`.
Task<Audited<Seen>> follow_growth(const Fetch* node, Seen older, const merkle::Trust* trust) {
    const auto text = co_await (*node)("growth/" + std::to_string(older.checkpoint.tree.size));
    if (!text) co_return silent(text.error());
    const auto growth = merkle::parse_growth(*text);
    if (!growth) co_return proof_failure(growth.error(), *text);
    const auto newer = merkle::verify_growth(older.checkpoint, *growth, *trust);
    if (newer) co_return Seen{newer->checkpoint, growth->checkpoint};
    if (newer.error().fault != merkle::Fault::kForged) co_return silent(newer.error().reason);
    co_return tampered(
        "the log is inconsistent with an earlier signed checkpoint: " + newer.error().reason,
        {older.note, growth->checkpoint});
}

/// Checks a node's latest checkpoint against the known one. If the node lags, some node must
/// provide a consistency proof from its checkpoint to the known one.
Task<Audited<Seen>> compare(const std::vector<Fetch>* nodes, const Fetch* node, Seen known,
                            const merkle::Trust* trust) {
    auto note = co_await (*node)("checkpoint");
    if (!note) co_return silent(std::move(note).error());
    DLOG_CO_TRY_ASSIGN(const Seen own, open_signed_note(*std::move(note), *trust));
    if (own.checkpoint.origin != known.checkpoint.origin) {
        co_return tampered(
            "this is another log, " + printable(own.checkpoint.origin) +
                ", not the previously audited " + printable(known.checkpoint.origin) +
                ": its topic was recreated or replaced; use a new --state to start over",
            {known.note, own.note});
    }
    if (own.checkpoint.tree.size >= known.checkpoint.tree.size) {
        co_return co_await follow_growth(node, known, trust);
    }
    for (const Fetch& other : *nodes) {
        const auto shown = co_await follow_growth(&other, own, trust);
        if (!shown && shown.error().is_proven) co_return std::unexpected(shown.error());
        if (shown && shown->checkpoint.tree.size >= known.checkpoint.tree.size) co_return known;
    }
    co_return tampered("the log has shrunk, from " + std::to_string(known.checkpoint.tree.size) +
                           " records to " + std::to_string(own.checkpoint.tree.size),
                       {known.note, own.note});
}

/// Fetches the leaf hashes of deleted records from the signed tree. Hashes are served in fixed-size
/// blocks (tiles), so this returns only the part of [from, end) that is in the first block.
Task<Audited<std::vector<Hash>>> take_leaves(const Fetch* node, std::uint64_t from,
                                             std::uint64_t end, std::uint64_t size) {
    const std::uint64_t index = from / merkle::kTileHashes;
    const merkle::TileId tile{.index = index, .hashes = merkle::tile_hashes(0, index, size)};
    const auto bytes = co_await (*node)(merkle::path_of(tile));
    if (!bytes) co_return silent(bytes.error());
    if (bytes->size() != tile.hashes * sizeof(Hash))
        co_return tampered("a Merkle tile has the wrong size");
    const std::uint64_t first = from % merkle::kTileHashes;
    const std::uint64_t count = std::min<std::uint64_t>(end - from, tile.hashes - first);
    co_return merkle::hashes_in(
        as_bytes(*bytes).subspan(first * sizeof(Hash), count * sizeof(Hash)));
}

/// Reads a node's records, and hashes them.
class RecordReader {
  public:
    RecordReader(const Fetch* node, const merkle::Checkpoint& checkpoint)
        : node_(node),
          size_(checkpoint.tree.size),
          start_(
              static_cast<std::uint64_t>(checkpoint.log_start_offset.value_or(Offset{0}).value)) {}

    /// Returns the leaf hashes of a non-empty prefix of the records in [from, end).
    Task<Audited<std::vector<Hash>>> next(std::uint64_t from, std::uint64_t end) {
        leaves::BatchLeaves found;
        if (from < start_) {
            found.gap_end = Offset(static_cast<std::int64_t>(start_));
        } else {
            const auto bytes = co_await (*node_)("records/" + std::to_string(from));
            if (!bytes) co_return silent(bytes.error());
            auto batches = leaves::hash_batches(
                as_bytes(*bytes), Offset(static_cast<std::int64_t>(from)), hasher_, scratch_);
            if (!batches) co_return tampered("the log's records are corrupt: " + batches.error());
            found = *std::move(batches);
            found.leaves.resize(std::min<std::uint64_t>(found.leaves.size(), end - from));
            hashed_ += found.leaves.size();
        }
        if (found.leaves.empty() && found.gap_end != kNoOffset) {
            const std::uint64_t gap_end =
                std::min(end, static_cast<std::uint64_t>(found.gap_end.value));
            DLOG_CO_TRY_ASSIGN(found.leaves, co_await take_leaves(node_, from, gap_end, size_));
            deleted_ += found.leaves.size();
        }
        if (found.leaves.empty()) {
            co_return silent("the node returned no records from offset " + std::to_string(from) +
                             " onward");
        }
        co_return std::move(found.leaves);
    }

    [[nodiscard]] std::uint64_t hashed() const { return hashed_; }
    [[nodiscard]] std::uint64_t deleted() const { return deleted_; }

  private:
    const Fetch* node_;
    std::uint64_t size_;   ///< tree size
    std::uint64_t start_;  ///< log start offset; earlier records were deleted
    merkle::LeafHasher hasher_;
    record::ReaderScratch scratch_;
    std::uint64_t hashed_ = 0;
    std::uint64_t deleted_ = 0;
};

/// Hashes the new records up to the checkpoint, and compares the result with the signed root.
Task<Audited<void>> hash_records(const Fetch* node, Seen seen, merkle::Frontier* hashed,
                                 AuditReport* report) {
    const merkle::TreeHead& tree = seen.checkpoint.tree;
    RecordReader reader(node, seen.checkpoint);
    merkle::Frontier grown = *hashed;
    while (grown.size() < tree.size) {
        DLOG_CO_TRY_ASSIGN(const std::vector<Hash> found,
                           co_await reader.next(grown.size(), tree.size));
        grown.append(found);
    }
    if (grown.size() == tree.size && grown.root() != tree.root) {
        co_return tampered(
            "the records are not those that were signed: the Merkle root differs at " +
                std::to_string(tree.size) + " records",
            {seen.note});
    }
    *hashed = std::move(grown);
    report->hashed = reader.hashed();
    report->deleted = reader.deleted();
    co_return {};
}

/// Verifies that the signed tree contains the block of records with this root hash. The inclusion
/// proof is built from hashes that the node serves.
Task<Audited<void>> check_block(const Fetch* node, const Seen* seen, merkle::LeafRange block,
                                Hash root) {
    constexpr merkle::Hashing kHashing = merkle::Hashing::kBlake3;
    const merkle::TreeHead& tree = seen->checkpoint.tree;
    merkle::TileNodes nodes(kHashing);
    for (const merkle::TileId& tile :
         merkle::tiles_of(merkle::nodes_of_proof(block, tree.size), tree.size)) {
        const auto bytes = co_await (*node)(merkle::path_of(tile));
        if (!bytes) co_return silent(bytes.error());
        const auto added = nodes.add(tile, as_bytes(*bytes));
        if (!added) co_return silent(added.error().reason);
    }
    const auto proof = merkle::make_proof(kHashing, nodes, block, tree.size);
    if (!proof) co_return silent(proof.error().reason);
    if (merkle::verify_part(kHashing, block, root, tree, *proof)) co_return {};
    co_return tampered("records changed since an earlier audit: offsets " +
                           std::to_string(block.begin) + " to " + std::to_string(block.end - 1) +
                           " do not match the signed checkpoint",
                       {seen->note});
}

/// Re-reads and verifies one block. Returns the number of its records that have not been deleted.
Task<Audited<std::uint64_t>> read_again(const Fetch* node, const Seen* seen,
                                        merkle::LeafRange block) {
    RecordReader reader(node, seen->checkpoint);
    merkle::Frontier tree(merkle::Hashing::kBlake3);
    while (tree.size() < block.end - block.begin) {
        DLOG_CO_TRY_ASSIGN(const std::vector<Hash> found,
                           co_await reader.next(block.begin + tree.size(), block.end));
        tree.append(found);
    }
    DLOG_CO_TRY(co_await check_block(node, seen, block, tree.root()));
    co_return reader.hashed();
}

/// Re-reads blocks of old records, which is the only way to detect a modified record while the node
/// still serves the original hashes. Returns the number of records read.
Task<Audited<std::uint64_t>> read_all_again(const Fetch* node, const Seen* seen,
                                            std::vector<merkle::LeafRange> blocks) {
    std::uint64_t count = 0;
    for (const merkle::LeafRange block : blocks) {
        DLOG_CO_TRY_ASSIGN(const std::uint64_t read, co_await read_again(node, seen, block));
        count += read;
    }
    co_return count;
}

/// Whether the node reports that it has detected a modified record. The report alone is not proof.
Task<bool> reports_change(const Fetch* node) {
    const auto told = co_await (*node)("changed");
    co_return told && *told == "yes\n";
}

}  // namespace

Task<Audited<AuditReport>> audit_log(std::vector<Fetch> nodes, merkle::Trust trust,
                                     AuditReading reading, AuditState* state) {
    AuditReport report;
    std::optional<Seen> known;
    if (!state->checkpoint.empty()) {
        DLOG_CO_TRY_ASSIGN(known, open_signed_note(state->checkpoint, trust));
        report.old_size = known->checkpoint.tree.size;
    }
    std::vector<const Fetch*> answering;
    for (const Fetch& node : nodes) {
        Audited<Seen> seen = silent("");
        if (known) {
            seen = co_await compare(&nodes, &node, *known, &trust);
        } else if (auto note = co_await node("checkpoint"); note) {
            seen = open_signed_note(*std::move(note), trust);
        } else {
            seen = silent(std::move(note).error());
        }
        if (seen) {
            known = *std::move(seen);
            answering.push_back(&node);
        } else if (seen.error().is_proven) {
            co_return std::unexpected(std::move(seen).error());
        } else {
            report.silent.push_back(std::move(seen).error().text);
        }
    }
    if (answering.empty()) co_return silent(report.silent.front());
    report.origin = known->checkpoint.origin;
    report.size = known->checkpoint.tree.size;
    // Skip the records of the cluster's log of checkpoints: it uses another hash function, and
    // external tools verify its entries.
    if (reading.has_records && known->checkpoint.hashing == merkle::Hashing::kBlake3) {
        const std::uint64_t old_size = state->hashed.size();
        for (const Fetch* const node : answering) {
            if (!co_await reports_change(node)) continue;
            DLOG_CO_TRY(co_await read_all_again(node, &*known, all_old_blocks(old_size)));
        }
        std::uint8_t parts_left = state->parts_left;
        const auto blocks = reading.has_all_old
                                ? all_old_blocks(old_size)
                                : choose_old_blocks(old_size, parts_left, reading.chance);
        DLOG_CO_TRY_ASSIGN(report.again,
                           co_await read_all_again(answering.front(), &*known, blocks));
        DLOG_CO_TRY(co_await hash_records(answering.front(), *known, &state->hashed, &report));
        state->parts_left = parts_left;
    }
    state->checkpoint = known->note;
    co_return report;
}

}  // namespace dlog::cli
