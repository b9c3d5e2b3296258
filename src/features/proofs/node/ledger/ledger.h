/// The Merkle tree over one partition's committed records, with one leaf per record.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "base/ids.h"
#include "base/time.h"
#include "integrity/leaves/batch_leaves.h"
#include "integrity/leaves/deleted_leaves.h"
#include "merkle/frontier.h"
#include "partition/byte_rate.h"
#include "partition/open_files.h"
#include "partition/partition.h"
#include "port/sync.h"
#include "port/task.h"
#include "proofs/node/ledger/semaphore.h"
#include "proofs/node/ledger/signed_head.h"
#include "proofs/node/ledger/tree_files.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// The bytes hashed in one event loop iteration, which takes about half a millisecond.
inline constexpr std::size_t kTurnBytes = 256 << 10;
/// The leaves added or compared in one event loop iteration. A single batch can have millions.
inline constexpr std::size_t kTurnLeaves = 32'768;

/// Resources shared by the ledgers (per-partition Merkle trees) of one core. Must outlive them.
struct LedgerResources {
    explicit LedgerResources(const port::Ports& ports);

    partition::OpenFiles files;
    /// Limits how many ledgers read their logs concurrently, since thousands would exhaust memory.
    Semaphore permits;
    /// The ledgers of a core share one slot of the compute pool, like the requests of one user.
    Semaphore compute_slot;
    /// The rate limit for rehashing records to detect tampering.
    partition::ByteRate reviews;
    /// The number of replicas rebuilt since startup because their records differed from the
    /// majority.
    std::uint64_t replicas_renewed = 0;
};

struct ProvenLeaves {
    Buffer leaves;                    ///< The concatenated leaf hashes.
    std::vector<merkle::Hash> proof;  ///< The inclusion proof for these leaves.
};

/// Belongs to the partition's core. It hashes only records below the high watermark, so none of
/// them is ever truncated. Leaf n is the record at offset n, on every replica.
class Ledger : public std::enable_shared_from_this<Ledger> {
  public:
    Ledger(node::Core& core, partition::PartitionPtr log, LedgerResources& resources);
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;

    /// Starts hashing in the background. `work` stays held until the ledger has stopped, so
    /// shutdown can wait for it.
    void start(port::Gate& work);
    void stop();
    [[nodiscard]] bool is_stopped() const { return is_stopping_; }

    [[nodiscard]] const partition::PartitionPtr& log() const { return log_; }
    /// BLAKE3, except for the checkpoint log, which uses SHA-256.
    [[nodiscard]] merkle::Hashing hashing() const { return hashing_; }
    /// The reason why the tree has stopped growing. Empty while it is healthy.
    [[nodiscard]] const std::string& fault() const { return fault_; }
    [[nodiscard]] merkle::TreeHead head() const { return tree_.head(); }
    /// True if the local records differ from the majority of replicas, or some were lost. The
    /// ledger must then issue no proofs.
    [[nodiscard]] bool has_diverged() const { return has_diverged_; }
    /// True if a local record no longer matches its hash, and no other replica has helped to repair
    /// it yet.
    [[nodiscard]] bool has_changed_record() const { return changed_at_.has_value(); }
    [[nodiscard]] SignedHeads& signed_heads() { return signed_heads_; }
    /// Schedules `text` to be written to the tree's `signed.tree` file.
    void keep_signed(std::string text);

    /// Waits until the tree includes the record at `offset`.
    [[nodiscard]] port::Task<Result<void>> reach(Offset offset, Instant deadline);
    /// Waits until the first `size` leaves, which the tree must already have, are on stable
    /// storage.
    [[nodiscard]] port::Task<Result<void>> keep(std::uint64_t size);
    /// Returns a verified proof (see `merkle::make_proof`). `tree` is the size and root of this
    /// tree, now or earlier.
    [[nodiscard]] port::Task<Result<std::vector<merkle::Hash>>> prove(merkle::LeafRange part,
                                                                      merkle::TreeHead tree);
    /// Like `prove`, but also returns the part's leaf hashes. If one is corrupt, it fails and
    /// triggers a rebuild of the tree.
    [[nodiscard]] port::Task<Result<ProvenLeaves>> prove_leaves(merkle::LeafRange part,
                                                                merkle::TreeHead tree);
    /// Returns the size and root that the tree had at `size` leaves.
    [[nodiscard]] port::Task<Result<merkle::TreeHead>> head_at(std::uint64_t size);
    /// Returns a tile, which is a block of up to 256 hashes. Fails if the tree is too small to have
    /// it.
    [[nodiscard]] port::Task<Result<Buffer>> tile(merkle::TileId tile);
    /// Returns the concatenated hashes of these leaves, as stored on disk and without verification.
    [[nodiscard]] port::Task<Result<Buffer>> leaves(merkle::LeafRange range);

    // The functions below serve a mirror or restored topic whose source had deleted some records
    // (copied_leaves.cc).

    /// Supplies the leaves of missing records to the tree. Replaces any earlier offer.
    void offer(leaves::DeletedLeaves leaves);
    /// Waits until the tree has all leaves before `end`, or is blocked on a deleted record whose
    /// leaf `offer` has not supplied.
    [[nodiscard]] port::Task<Result<void>> reach_or_await(Offset end, Instant deadline);
    /// Waits until the tree up to `head` is on local stable storage, and a majority of replicas has
    /// it.
    [[nodiscard]] port::Task<Result<void>> keep_on_majority(merkle::TreeHead head,
                                                            Instant deadline);

  private:
    static port::Task<void> follow(std::shared_ptr<Ledger> self, port::Gate::Hold hold);
    // The functions below are defined in integrity_check.cc.
    static port::Task<void> watch(std::shared_ptr<Ledger> self, port::Gate::Hold hold);
    [[nodiscard]] port::Task<void> compare();
    [[nodiscard]] port::Task<void> review();
    [[nodiscard]] port::Task<void> check_leaves(std::vector<merkle::Hash> leaves);
    void note_changed(Offset offset);
    void part(std::string why);
    [[nodiscard]] Instant next_signature() const;
    void sign();
    [[nodiscard]] port::Task<void> save_signed();
    void compare_soon();
    // The functions below are defined in copied_leaves.cc.
    [[nodiscard]] bool is_copy() const;
    [[nodiscard]] bool awaits_leaves() const;
    [[nodiscard]] port::Task<Result<std::vector<merkle::Hash>>> find_copied(Offset end);

    struct Part {
        merkle::Hash root{};
        std::vector<merkle::Hash> proof;
    };
    [[nodiscard]] port::Task<Result<Part>> find_part(merkle::LeafRange part, merkle::TreeHead tree);
    [[nodiscard]] bool is_over() const {
        return is_stopping_ || has_diverged_ || log_->is_closed();
    }
    [[nodiscard]] Offset next_offset() const {
        return Offset(static_cast<std::int64_t>(tree_.size()));
    }
    [[nodiscard]] port::Task<void> open();
    [[nodiscard]] port::Task<void> grow_or_pause();
    [[nodiscard]] port::Task<void> catch_up();
    [[nodiscard]] port::Task<Result<void>> grow();
    [[nodiscard]] port::Task<Result<std::vector<merkle::Hash>>> next_leaves();
    [[nodiscard]] port::Task<Result<leaves::BatchLeaves>> read_next();
    [[nodiscard]] port::Task<Result<leaves::BatchLeaves>> hash(Buffer batches, Offset first,
                                                               leaves::DeletedLeaves deleted);
    [[nodiscard]] port::Task<void> offload(std::move_only_function<void()> job);
    [[nodiscard]] port::Task<Result<std::vector<merkle::Hash>>> find_deleted(Offset end);
    [[nodiscard]] port::Task<Result<void>> add(std::vector<merkle::Hash> leaves);
    void restart_empty();
    void end_rebuild();
    void distrust_files();
    void note_fault(std::string fault);
    [[nodiscard]] port::Task<Result<void>> save();
    [[nodiscard]] std::string place() const;

    node::Core& core_;
    const partition::PartitionPtr log_;
    const merkle::Hashing hashing_;
    LedgerResources& resources_;
    TreeFiles files_;
    merkle::Frontier tree_{hashing_};
    std::uint64_t saved_size_ = 0;
    /// During a rebuild of the files: the previous tree, which the rebuild must reproduce.
    std::optional<merkle::Frontier> wanted_;
    leaves::DeletedLeaves offered_;
    /// The offset of the missing record at which the tree of a copied topic is blocked.
    Offset gap_at_ = kNoOffset;
    /// The backoff after the leaf at `gap_at_` was not found, or tiered storage was unreadable.
    Backoff gap_backoff_;
    /// Until then, remote-only records are downloaded, because no replica supplied their hashes.
    Instant fetch_at_;
    port::Notifier grown_;
    port::Notifier saved_;
    SignedHeads signed_heads_;
    /// The text passed to `keep_signed`. Empty once it is written to its file.
    std::string signed_text_;
    std::string fault_;
    std::string different_;  ///< The nodes whose trees differed at the last comparison.
    /// The offset from which a record no longer matches its hash.
    std::optional<Offset> changed_at_;
    /// The offset up to which the current pass has rehashed the records.
    Offset reviewed_to_{0};
    // The members below schedule the next comparison, rehash, signature and save
    // (integrity_check.cc).
    port::Notifier looked_;
    Instant compare_at_ = kNever;
    Backoff compare_backoff_;
    Instant review_at_ = kNever;
    Instant sign_at_;
    Instant save_signed_at_;
    bool is_stopping_ = false;
    bool has_followed_ = false;
    bool has_diverged_ = false;
    bool is_saving_ = false;
    bool are_files_wrong_ = false;
    bool was_rebuilt_ = false;
};
using LedgerPtr = std::shared_ptr<Ledger>;

}  // namespace dlog::ledger
