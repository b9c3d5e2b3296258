#include "proofs/node/ledger/ledger.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "node/core.h"
#include "partition/decode_offload.h"
#include "partition/shard.h"
#include "partition/tiered_log.h"
#include "port/clock.h"
#include "port/turn.h"
#include "proofs/node/ledger/replica_trees.h"
#include "record/reader.h"
#include "replicas/partition_owner.h"

namespace dlog::ledger {

using port::Task;

namespace {

constexpr std::size_t kPermits = 16;
/// The limit on open Merkle tree files. The busiest trees have about three each.
constexpr std::size_t kOpenFiles = 1024;
/// After a crash, the hashes added since the last save are recomputed.
constexpr Duration kSaveInterval = seconds(5);
constexpr RetryPolicy kGapRetry{kQuickRetryPause, kFaultRetryPause};
/// Delay the first signature, because thousands of trees open at once and few of them grow.
constexpr Duration kFirstSignature = seconds(60);
constexpr Duration kCatchUpMax = seconds(1);
/// The rate at which records are rehashed to detect tampering: about 1% of a core, or a terabyte in
/// 18 hours.
constexpr double kReviewedBytesPerSecond = 16 << 20;
/// The backoff after a failed read of tiered storage.
constexpr RetryPolicy kTierReadRetry{kQuickRetryPause, seconds(10)};
/// The only fault that keeps holding back retention, because the records still exist.
constexpr std::string_view kTierUnreadable =
    "its Merkle tree needs records that are only in tiered storage, which cannot be read now";

std::string words_of(port::DiskError error) {
    return std::string(port::disk_error_name(error));
}

bool is_remote_only(const partition::Partition& log, Offset offset) {
    return offset >= log.log_start_offset() && offset < log.local_log_start_offset();
}

/// Returns the range of the next leaves before `end` that one RPC can fetch.
merkle::LeafRange next_range(const merkle::Frontier& tree, Offset end) {
    return {tree.size(),
            std::min(static_cast<std::uint64_t>(end.value), tree.size() + kLeavesPerCall)};
}

/// Fetches the leaves of `next_range` from a replica whose tree extends `tree`. Returns none if no
/// such replica has them.
Task<std::vector<merkle::Hash>> fetch_next_leaves(node::Core* core, partition::PartitionPtr log,
                                                  merkle::Frontier tree, Offset end) {
    for (const NodeId node : peer_replicas(*core, *log)) {
        auto piece = co_await fetch_tree(*core, node, log->key(), next_range(tree, end));
        if (!piece) continue;
        merkle::Frontier grown = tree;
        grown.append(piece->leaves);
        if (grown.root() == piece->root) co_return std::move(piece->leaves);
    }
    co_return std::vector<merkle::Hash>();
}

}  // namespace

LedgerResources::LedgerResources(const port::Ports& ports)
    : files(ports.disk, kOpenFiles),
      permits(ports.spawn, kPermits),
      compute_slot(ports.spawn, 1),
      reviews(kReviewedBytesPerSecond) {}

Ledger::Ledger(node::Core& core, partition::PartitionPtr log, LedgerResources& resources)
    : core_(core),
      log_(std::move(log)),
      hashing_(log_->key().topic == kCheckpointsTopicName ? merkle::Hashing::kSha256
                                                          : merkle::Hashing::kBlake3),
      resources_(resources),
      files_(core.ports.disk, core.shard.flusher(), resources.files,
             partition::partition_dir(core.config.data_dir, log_->key()), hashing_) {}

std::string Ledger::place() const {
    return log_->key().topic + " partition " + std::to_string(log_->key().partition.value);
}

void Ledger::start(port::Gate& work) {
    log_->keep_from(partition::Holder::kLedger, Offset{0});
    core_.ports.spawn.spawn(follow(shared_from_this(), work.enter()));
    core_.ports.spawn.spawn(watch(shared_from_this(), work.enter()));
}

void Ledger::stop() {
    is_stopping_ = true;
    // Wake the coroutines that wait for the log, so that they recheck their conditions.
    log_->progress().notify_all();
    grown_.notify_all();
    looked_.notify_all();
}

Task<void> Ledger::follow(std::shared_ptr<Ledger> self, port::Gate::Hold /*hold*/) {
    port::Clock& clock = self->core_.ports.clock;
    co_await self->open();
    // A caller may be waiting for a record that the tree already had before the restart.
    self->grown_.notify_all();
    self->review_at_ = clock.now();
    self->sign_at_ = clock.now() + kFirstSignature;
    self->compare_soon();
    Instant save_at = clock.now() + kSaveInterval;
    while (!self->is_over()) {
        // Wait for a running save. If it finished during the rebuild, it would let retention delete
        // records that the rebuild has to read.
        while (self->are_files_wrong_ && self->is_saving_) co_await self->saved_.wait();
        if (std::exchange(self->are_files_wrong_, false)) self->restart_empty();
        const bool is_dirty = !self->wanted_ && self->tree_.size() > self->saved_size_;
        if (is_dirty && clock.now() >= save_at) {
            (void)co_await self->save();
            self->compare_soon();
            save_at = clock.now() + kSaveInterval;
        } else if (std::cmp_less(self->tree_.size(), self->log_->high_watermark().value)) {
            co_await self->grow_or_pause();
        } else {
            co_await self->log_->progress().wait_until(clock, is_dirty ? save_at : kNever);
        }
    }
    co_await self->catch_up();
    (void)co_await self->save();
    self->is_stopping_ = true;
    self->has_followed_ = true;
    // The tier manager may still be running, and the tree may be far behind the log.
    if (self->has_diverged_ || !self->log_->tier().is_managed())
        self->log_->keep_from(partition::Holder::kLedger, Offset(INT64_MAX));
    self->grown_.notify_all();
    self->looked_.notify_all();
}

Task<void> Ledger::grow_or_pause() {
    // A new replica can learn of a commit before its first write has created the directory.
    const Offset stored = log_->stored_offset();
    if (stored <= log_->first_offset() && stored < log_->high_watermark()) {
        const Instant retry_at = core_.ports.clock.now() + gap_backoff_.next(kGapRetry);
        co_await log_->progress().wait_until(core_.ports.clock, retry_at);
        co_return;
    }
    const auto grown = co_await grow();
    // Missing leaves are not a fault in a copied topic, because they arrive after its records.
    const bool is_in_gap = !grown && gap_at_ == next_offset() && is_copy();
    note_fault(grown || is_in_gap ? std::string() : grown.error());
    if (fault_ == kTierUnreadable) {
        // Appends must not shorten this pause, because every attempt can download a chunk.
        const Instant retry_at = core_.ports.clock.now() + gap_backoff_.next(kTierReadRetry);
        while (!is_over() && core_.ports.clock.now() < retry_at)
            co_await log_->progress().wait_until(core_.ports.clock, retry_at);
        co_return;
    }
    if (!is_in_gap) gap_backoff_.reset();
    const Duration pause = is_in_gap ? gap_backoff_.next(kGapRetry) : kFaultRetryPause;
    if (grown || (is_in_gap && !awaits_leaves())) co_return;
    co_await log_->progress().wait_until(core_.ports.clock, core_.ports.clock.now() + pause);
}

/// Hashes the remaining committed records at shutdown, so that the tree's files cover all
/// acknowledged records.
Task<void> Ledger::catch_up() {
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kCatchUpMax;
    while (!log_->is_closed() && !has_diverged_ && !wanted_ && clock.now() < deadline &&
           std::cmp_less(tree_.size(), log_->high_watermark().value)) {
        if (is_remote_only(*log_, next_offset()) || !co_await grow()) co_return;
    }
}

Task<void> Ledger::open() {
    auto saved = co_await files_.open();
    if (!saved) co_return;
    const std::uint64_t size = saved->tree.size();
    if (core_.cluster_side == nullptr && std::cmp_greater(size, log_->log_end_offset().value)) {
        has_diverged_ = true;
        note_fault("its log has lost records that were proven: it had " + std::to_string(size) +
                   ", but now has " + std::to_string(log_->log_end_offset().value));
        co_return;
    }
    saved_size_ = size;
    signed_heads_.countersigned_size = size;
    if (saved->is_whole) {
        tree_ = std::move(saved->tree);
        log_->keep_from(partition::Holder::kLedger, Offset(static_cast<std::int64_t>(size)));
    } else {
        wanted_ = std::move(saved->tree);
    }
}

/// Records and logs the reason why the tree cannot grow. An empty string clears it.
void Ledger::note_fault(std::string fault) {
    if (fault == fault_) return;
    fault_ = std::move(fault);
    if (fault_.empty()) return;
    core_.ports.log.error("cannot hash new records, so they have no proofs",
                          {{"place", place()}, {"reason", fault_}});
    grown_.notify_all();
}

// Schedules a rebuild of corrupt tree files from the log. The previous root is kept, so that a log
// which was modified in the meantime cannot pass as the signed one.

void Ledger::distrust_files() {
    // Rebuild only once: any mismatch after that is in the log itself.
    if (wanted_ || std::exchange(was_rebuilt_, true)) return;
    are_files_wrong_ = true;
    log_->progress().notify_all();
}

void Ledger::restart_empty() {
    core_.ports.log.warn("the record hashes are corrupt; rebuilding them", {{"place", place()}});
    wanted_ = std::exchange(tree_, merkle::Frontier(hashing_));
    log_->keep_from(partition::Holder::kLedger, Offset{0});
}

void Ledger::end_rebuild() {
    merkle::Frontier wanted = *std::move(wanted_);
    wanted_.reset();
    was_rebuilt_ = true;
    saved_size_ = 0;  // The files must be synced again.
    compare_soon();
    if (tree_.root() == wanted.root()) return;
    tree_ = std::move(wanted);
    note_changed(Offset{0});
}

/// Hashes the next records of the log, and appends their leaves to the tree.
Task<Result<void>> Ledger::grow() {
    auto leaves = co_await next_leaves();
    // Stop holding back retention for records that cannot be hashed, or a corrupt log would fill
    // the disk.
    const bool is_stuck =
        !leaves && leaves.error() != kTierUnreadable && (gap_at_ != next_offset() || !is_copy());
    const Offset durable(wanted_ ? 0 : static_cast<std::int64_t>(saved_size_));
    log_->keep_from(partition::Holder::kLedger, is_stuck ? Offset(INT64_MAX) : durable);
    if (!leaves) co_return unexpected(std::move(leaves).error());
    gap_at_ = kNoOffset;
    if (wanted_) {
        // Adding the last missing leaf ends the rebuild, so at least one is still missing.
        DLOG_ASSERT(tree_.size() < wanted_->size(), tree_.size(), wanted_->size());
        const std::uint64_t missing = wanted_->size() - tree_.size();
        leaves->resize(std::min<std::uint64_t>(leaves->size(), missing));
    }
    for (std::span<const merkle::Hash> rest(*leaves); !rest.empty();) {
        const auto step = rest.first(std::min(rest.size(), kTurnLeaves));
        rest = rest.subspan(step.size());
        co_await port::yield_if_due(core_.ports);
        DLOG_CO_TRY(co_await add({step.begin(), step.end()}));
    }
    if (wanted_ && tree_.size() == wanted_->size()) end_rebuild();
    if (!offered_.is_empty() && offered_.end() <= next_offset()) offered_ = {};
    grown_.notify_all();
    co_await port::yield(core_.ports.spawn);
    co_return {};
}

Task<Result<std::vector<merkle::Hash>>> Ledger::next_leaves() {
    const Offset next = next_offset();
    gap_at_ = kNoOffset;
    // Fetch the hashes from a replica: they are much smaller than the records, and need no store.
    if (is_remote_only(*log_, next) && (core_.ports.clock.now() >= fetch_at_ || !fault_.empty())) {
        const Offset end = std::min(log_->local_log_start_offset(), log_->high_watermark());
        auto fetched = co_await fetch_next_leaves(&core_, log_, tree_, end);
        if (!fetched.empty()) co_return fetched;
        fetch_at_ = core_.ports.clock.now() + kTierReadRetry.max;
    }
    DLOG_CO_TRY_ASSIGN(leaves::BatchLeaves found, co_await read_next());
    if (found.leaves.empty() && found.gap_end > next) {
        if (is_copy()) co_return co_await find_copied(found.gap_end);
        co_return co_await find_deleted(found.gap_end);
    }
    if (found.leaves.empty()) {
        co_return unexpected("the next record to hash is missing at offset " +
                             std::to_string(next.value));
    }
    co_return std::move(found.leaves);
}

Task<Result<leaves::BatchLeaves>> Ledger::read_next() {
    const Offset next = next_offset();
    const partition::ReadRequest request{
        .from = next, .max_bytes = kTurnBytes, .at_least_one = true};
    partition::Result<Buffer> bytes;
    // Fill the tier's cache without a permit, so that a slow store cannot stall other ledgers.
    if (is_remote_only(*log_, next)) bytes = co_await log_->read_records(request);
    if (bytes) bytes = Buffer();
    const Semaphore::Permit permit = co_await resources_.permits.take();
    if (bytes && next >= log_->log_start_offset()) bytes = co_await log_->read_records(request);
    if (next < log_->log_start_offset() && (!bytes || bytes->empty()))
        co_return leaves::BatchLeaves{.gap_end = log_->log_start_offset()};
    if (!bytes && bytes.error() == partition::Error::kRemoteFailed)
        co_return unexpected(std::string(kTierUnreadable));
    if (!bytes) co_return unexpected(std::string(partition::error_name(bytes.error())));
    co_return co_await hash(*bytes, next, offered_);
}

Task<Result<leaves::BatchLeaves>> Ledger::hash(Buffer batches, Offset first,
                                               leaves::DeletedLeaves deleted) {
    // One request can wake the ledgers of many partitions.
    co_await port::await_short_turn(&core_.ports);
    Result<leaves::BatchLeaves> found;
    const auto decode = [&](record::ReaderScratch& scratch) {
        merkle::LeafHasher hasher;
        found = deleted.is_empty()
                    ? leaves::hash_records(hashing_, batches.view(), first, hasher, scratch)
                    : leaves::hash_with_deleted(batches.view(), first, deleted, hasher, scratch);
    };
    co_await partition::run_decoder(std::bind_front(&Ledger::offload, this), &core_.scratch,
                                    batches.view(), decode);
    co_return found;
}

Task<void> Ledger::offload(std::move_only_function<void()> job) {
    const Semaphore::Permit slot = co_await resources_.compute_slot.take();
    co_await core_.ports.spawn.offload(std::move(job));
}

Task<Result<void>> Ledger::add(std::vector<merkle::Hash> leaves) {
    if (log_->is_closed()) co_return unexpected(std::string("the partition is closed"));
    const port::Gate::Hold hold = log_->use_dir();
    merkle::Frontier grown = tree_;
    std::vector<merkle::NewNode> nodes;
    grown.append(leaves, &nodes);
    const auto written = co_await files_.append(tree_.size(), std::move(leaves), std::move(nodes));
    if (!written) co_return unexpected(words_of(written.error()));
    tree_ = std::move(grown);
    co_return {};
}

/// Finds the leaves of records that retention or compaction deleted. They are fetched from another
/// replica. The local leaf file has no checksums, so only a sole replica reads it: a wrong leaf
/// would make an intact replica count as tampered with.
Task<Result<std::vector<merkle::Hash>>> Ledger::find_deleted(Offset end) {
    auto fetched = co_await fetch_next_leaves(&core_, log_, tree_, end);
    if (!fetched.empty()) co_return fetched;
    if (peer_replicas(core_, *log_).empty()) {
        const auto own = co_await files_.read_leaves(next_range(tree_, end));
        std::vector<merkle::Hash> leaves = merkle::hashes_in(own ? own->view() : ByteView());
        // A crash can leave zeros in place of bytes that were never synced. In an encrypted file
        // they decrypt to random bytes, so a saved root must confirm the leaves.
        const bool is_checkable = !core_.config.is_encrypted || wanted_;
        if (own && is_checkable && std::ranges::find(leaves, merkle::Hash{}) == leaves.end())
            co_return leaves;
    }
    co_return unexpected("the records from offset " + std::to_string(tree_.size()) +
                         " onward were deleted, and no node has their hashes");
}

Task<Result<void>> Ledger::save() {
    while (is_saving_) co_await saved_.wait();
    if (wanted_) co_return unexpected(std::string("its hashes are being rebuilt"));
    if (tree_.size() <= saved_size_) co_return {};
    if (log_->is_closed()) co_return unexpected(std::string("the partition is closed"));
    const port::Gate::Hold hold = log_->use_dir();
    is_saving_ = true;
    const std::uint64_t size = tree_.size();
    const auto saved = co_await files_.save(tree_);
    is_saving_ = false;
    if (saved) {
        saved_size_ = size;
        log_->keep_from(partition::Holder::kLedger, Offset(static_cast<std::int64_t>(size)));
    } else {
        core_.ports.log.warn("cannot save the record hashes; will retry",
                             {{"place", place()}, {"reason", words_of(saved.error())}});
    }
    saved_.notify_all();
    if (!saved) co_return unexpected(words_of(saved.error()));
    co_return {};
}

Task<Result<void>> Ledger::keep(std::uint64_t size) {
    const auto self = shared_from_this();
    while (saved_size_ < size) {
        if (wanted_ || tree_.size() < size) {
            co_return unexpected(std::string("its hashes are being rebuilt"));
        }
        DLOG_CO_TRY(co_await save());
    }
    co_return {};
}

Task<Result<void>> Ledger::reach(Offset offset, Instant deadline) {
    const auto self = shared_from_this();
    while (are_files_wrong_ || std::cmp_less_equal(tree_.size(), offset.value)) {
        if (!fault_.empty()) co_return unexpected(fault_);
        if (is_stopping_) co_return unexpected(std::string("the partition is closed"));
        if (!co_await grown_.wait_until(core_.ports.clock, deadline)) {
            if (awaits_leaves()) {
                co_return unexpected(
                    "the copied topic still lacks the hashes of deleted records, from offset " +
                    std::to_string(gap_at_.value) + " onward");
            }
            if (is_remote_only(*log_, next_offset())) {
                co_return unexpected("its Merkle tree is being rebuilt, and has reached offset " +
                                     std::to_string(tree_.size()) + "; try again later");
            }
            co_return unexpected("the record at offset " + std::to_string(offset.value) +
                                 " is not committed yet");
        }
    }
    co_return {};
}

/// Reads the subtree root of a range of leaves and its inclusion proof in `tree`, and verifies
/// both, because the files may be corrupt.
Task<Result<Ledger::Part>> Ledger::find_part(merkle::LeafRange part, merkle::TreeHead tree) {
    DLOG_ASSERT(part.begin < part.end && part.end <= tree.size, part.begin, part.end, tree.size);
    std::vector<merkle::NodeId> read = merkle::nodes_of_proof(part, tree.size);
    std::ranges::copy(merkle::nodes_of(part), std::back_inserter(read));
    const auto nodes = co_await files_.read_nodes(std::move(read), tree.size);
    if (!nodes && nodes.error() != port::DiskError::kNotFound) {
        co_return unexpected(words_of(nodes.error()));
    }
    if (nodes) {
        auto proof = merkle::make_proof(hashing_, *nodes, part, tree.size);
        const auto root = merkle::root_of(hashing_, *nodes, part);
        if (proof && root && merkle::verify_part(hashing_, part, *root, tree, *proof)) {
            co_return Part{.root = *root, .proof = *std::move(proof)};
        }
    }
    distrust_files();
    co_return unexpected(std::string("the hashes needed for the proof are corrupt"));
}

Task<Result<std::vector<merkle::Hash>>> Ledger::prove(merkle::LeafRange part,
                                                      merkle::TreeHead tree) {
    const auto self = shared_from_this();
    DLOG_CO_TRY_ASSIGN(Part found, co_await find_part(part, tree));
    co_return std::move(found.proof);
}

Task<Result<ProvenLeaves>> Ledger::prove_leaves(merkle::LeafRange part, merkle::TreeHead tree) {
    const auto self = shared_from_this();
    DLOG_CO_TRY_ASSIGN(Part found, co_await find_part(part, tree));
    DLOG_CO_TRY_ASSIGN(Buffer hashes, co_await leaves(part));
    // `find_part` has verified only the nodes above these leaves, not the leaves themselves.
    merkle::Frontier hashed(hashing_);
    hashed.append(merkle::hashes_in(hashes.view()));
    if (hashed.root() != found.root) {
        distrust_files();
        co_return unexpected(std::string("the hashes needed for the proof are corrupt"));
    }
    co_return ProvenLeaves{.leaves = std::move(hashes), .proof = std::move(found.proof)};
}

Task<Result<merkle::TreeHead>> Ledger::head_at(std::uint64_t size) {
    const auto self = shared_from_this();
    const merkle::TreeHead newest = tree_.head();
    if (size == newest.size) co_return newest;
    if (size == 0) co_return merkle::Frontier(hashing_).head();
    if (size > newest.size)
        co_return unexpected(std::string("the Merkle tree has not reached that size yet"));
    DLOG_CO_TRY_ASSIGN(const Part found, co_await find_part({0, size}, newest));
    co_return merkle::TreeHead{.size = size, .root = found.root};
}

Task<Result<Buffer>> Ledger::leaves(merkle::LeafRange range) {
    const auto self = shared_from_this();
    auto bytes = co_await files_.read_leaves(range);
    if (!bytes) co_return unexpected(words_of(bytes.error()));
    co_return *std::move(bytes);
}

Task<Result<Buffer>> Ledger::tile(merkle::TileId tile) {
    const auto self = shared_from_this();
    if (merkle::tile_hashes(tile.level, tile.index, tree_.size()) < tile.hashes) {
        co_return unexpected(std::string("there is no such tile yet"));
    }
    auto bytes = co_await files_.read(tile);
    if (!bytes) co_return unexpected(words_of(bytes.error()));
    co_return *std::move(bytes);
}

}  // namespace dlog::ledger
