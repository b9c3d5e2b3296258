/// The Merkle tree over one partition's committed records, a leaf a record.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "leaves/batch_leaves.h"
#include "leaves/deleted_leaves.h"
#include "ledger/semaphore.h"
#include "ledger/signed_head.h"
#include "ledger/tree_files.h"
#include "partition/byte_rate.h"
#include "partition/open_files.h"
#include "partition/partition.h"
#include "port/sync.h"
#include "port/task.h"
#include "proof/frontier.h"
#include "proof/leaf.h"

namespace dlog::node {
struct Core;
}

namespace dlog::ledger {

/// The bytes that are hashed in one turn of the core's loop, half a millisecond of it.
inline constexpr std::size_t kTurnBytes = 256 << 10;
/// The leaves that are added or compared in one turn. One batch can have millions.
inline constexpr std::size_t kTurnLeaves = 32'768;

/// The objects that the ledgers of one core share. It outlives them.
struct LedgerResources {
    explicit LedgerResources(const port::Ports& ports);

    partition::OpenFiles files;
    /// A ledger that reads its log needs a permit: thousands at once would fill the memory.
    Semaphore permits;
    /// The ledgers of a core share one slot of the compute pool, like the requests of one user.
    Semaphore compute_slot;
    /// Records that are hashed again, to see whether somebody has changed them.
    partition::ByteRate reviews;
    /// Replicas that began anew since the start because their records were not those of the others.
    std::uint64_t replicas_renewed = 0;
};

struct ProvenLeaves {
    Buffer leaves;                   ///< One after the other.
    std::vector<proof::Hash> proof;  ///< that the tree has them
};

/// Lives on the partition's core. It follows the high watermark, so that nothing which it has seen
/// is ever taken back: leaf n is the record at offset n, on every replica alike.
class Ledger : public std::enable_shared_from_this<Ledger> {
  public:
    Ledger(node::Core& core, partition::PartitionPtr log, LedgerResources& resources);
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;

    /// It holds `work` until it has stopped.
    void start(port::Gate& work);
    void stop();
    [[nodiscard]] bool is_stopped() const { return is_stopping_; }

    [[nodiscard]] const partition::PartitionPtr& log() const { return log_; }
    /// BLAKE3, but for the log of checkpoints.
    [[nodiscard]] proof::Hashing hashing() const { return hashing_; }
    /// Why it does not grow any more; empty while it does.
    [[nodiscard]] const std::string& fault() const { return fault_; }
    [[nodiscard]] proof::TreeHead head() const { return tree_.head(); }
    /// The records here are not those of most replicas, or some were lost: nothing may be proven by
    /// them.
    [[nodiscard]] bool has_parted() const { return has_parted_; }
    /// A record here is not the one that was hashed, and no other replica could help so far.
    [[nodiscard]] bool has_changed_record() const { return changed_at_.has_value(); }
    [[nodiscard]] SignedHeads& signed_heads() { return signed_heads_; }
    /// Puts the text of a `signed.tree` beside the tree, soon.
    void keep_signed(std::string text);

    /// Returns when the tree has the record at `offset`.
    [[nodiscard]] port::Task<Result<void>> reach(Offset offset, Instant deadline);
    /// Returns when no crash takes the first `size` leaves back, which the tree has.
    [[nodiscard]] port::Task<Result<void>> keep(std::uint64_t size);
    /// A proof that holds: see `proof::make_proof`. `tree` is this tree's head, now or earlier.
    [[nodiscard]] port::Task<Result<std::vector<proof::Hash>>> prove(proof::LeafRange part,
                                                                     proof::TreeHead tree);
    /// Like `prove`, with the hashes of the part's leaves. Fails if one of them is damaged, and
    /// then has all made again.
    [[nodiscard]] port::Task<Result<ProvenLeaves>> prove_leaves(proof::LeafRange part,
                                                                proof::TreeHead tree);
    /// The tree as it was when it had `size` leaves.
    [[nodiscard]] port::Task<Result<proof::TreeHead>> head_at(std::uint64_t size);
    /// A tile that a tree of this size has.
    [[nodiscard]] port::Task<Result<Buffer>> tile(proof::TileId tile);
    /// The hashes of these leaves, one after the other, as they lie on the disk.
    [[nodiscard]] port::Task<Result<Buffer>> leaves(proof::LeafRange range);

    // For a copy, whose source had deleted some records: copied_leaves.cc.

    /// The tree takes from these the leaves of missing records. They replace an earlier offer.
    void offer(leaves::DeletedLeaves leaves);
    /// Returns when the tree has all leaves before `end`, or waits for one that was not offered.
    [[nodiscard]] port::Task<Result<void>> reach_or_await(Offset end, Instant deadline);
    /// Returns when the tree up to `head` is on stable storage here, and most replicas have it.
    [[nodiscard]] port::Task<Result<void>> keep_on_most(proof::TreeHead head, Instant deadline);

  private:
    static port::Task<void> follow(std::shared_ptr<Ledger> self, port::Gate::Hold hold);
    // integrity_check.cc
    static port::Task<void> watch(std::shared_ptr<Ledger> self, port::Gate::Hold hold);
    [[nodiscard]] port::Task<void> compare();
    [[nodiscard]] port::Task<void> review();
    [[nodiscard]] port::Task<void> check_leaves(std::vector<proof::Hash> leaves);
    void note_changed(Offset offset);
    void part(std::string why);
    [[nodiscard]] Instant next_signature() const;
    void sign();
    [[nodiscard]] port::Task<void> save_signed();
    void look_soon();
    // copied_leaves.cc
    [[nodiscard]] bool is_copy() const;
    [[nodiscard]] bool awaits_leaves() const;
    [[nodiscard]] port::Task<Result<std::vector<proof::Hash>>> find_copied(Offset end);

    struct Part {
        proof::Hash root{};
        std::vector<proof::Hash> proof;
    };
    [[nodiscard]] port::Task<Result<Part>> find_part(proof::LeafRange part, proof::TreeHead tree);
    [[nodiscard]] bool is_over() const { return is_stopping_ || has_parted_ || log_->is_closed(); }
    [[nodiscard]] Offset next_offset() const {
        return Offset(static_cast<std::int64_t>(tree_.size()));
    }
    [[nodiscard]] port::Task<void> open();
    [[nodiscard]] port::Task<void> grow_or_pause();
    [[nodiscard]] port::Task<void> catch_up();
    [[nodiscard]] port::Task<Result<void>> grow();
    [[nodiscard]] port::Task<Result<std::vector<proof::Hash>>> next_leaves();
    [[nodiscard]] port::Task<Result<leaves::BatchLeaves>> read_next();
    [[nodiscard]] port::Task<Result<leaves::BatchLeaves>> hash(Buffer batches, Offset first,
                                                               leaves::DeletedLeaves deleted);
    [[nodiscard]] port::Task<void> offload(std::move_only_function<void()> job);
    [[nodiscard]] port::Task<Result<std::vector<proof::Hash>>> find_deleted(Offset end);
    [[nodiscard]] port::Task<Result<void>> add(std::vector<proof::Hash> leaves);
    void begin_anew();
    void end_anew();
    void distrust_files();
    [[nodiscard]] bool began_too_late() const;
    void note_fault(std::string fault);
    [[nodiscard]] port::Task<Result<void>> save();
    [[nodiscard]] std::string place() const;

    node::Core& core_;
    const partition::PartitionPtr log_;
    const proof::Hashing hashing_;
    LedgerResources& resources_;
    TreeFiles files_;
    proof::Frontier tree_{hashing_};
    std::uint64_t saved_size_ = 0;
    /// While the files are made anew: what the tree was, and has to become again.
    std::optional<proof::Frontier> wanted_;
    leaves::DeletedLeaves offered_;
    /// The offset at which the tree of a copy has just met a missing record.
    Offset gap_at_ = kNoOffset;
    /// The pause before other replicas are asked for that leaf again.
    Duration gap_pause_;
    port::Notifier grown_;
    port::Notifier saved_;
    SignedHeads signed_heads_;
    /// The text that `keep_signed` has taken; empty once it is in its file.
    std::string signed_text_;
    std::string fault_;
    std::string different_;  ///< the nodes whose trees were others at the last comparison
    /// The record that is not the one that was hashed.
    std::optional<Offset> changed_at_;
    /// Up to here the records were hashed again since the start, or since the last time.
    Offset reviewed_to_{0};
    // For integrity_check.cc: when to compare, review, sign and save.
    port::Notifier looked_;
    Instant compare_at_ = kNever;
    Duration compare_pause_;
    Instant review_at_ = kNever;
    Instant sign_at_;
    Instant save_signed_at_;
    bool is_stopping_ = false;
    bool has_followed_ = false;
    bool has_parted_ = false;
    bool is_saving_ = false;
    bool are_files_wrong_ = false;
    bool was_made_anew_ = false;
};
using LedgerPtr = std::shared_ptr<Ledger>;

}  // namespace dlog::ledger
