#include "proofs/cli/file_audit.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "base/result.h"
#include "merkle/frontier.h"
#include "merkle/tiles.h"
#include "proofs/node/ledger/tree_files.h"

namespace dlog::cli {

namespace {

using merkle::Hash;

constexpr std::uint64_t kEdgeBytesMax = 4096;

/// Compares the stored Merkle tree files with the hashes computed from the records.
class HashCheck {
  public:
    HashCheck(const std::string& dir, merkle::Hashing hashing) : hashing_(hashing) {
        for (std::uint8_t level = 0; level < merkle::kTileLevels; ++level) {
            levels_.emplace_back(dir + "/" + name_of(level));
        }
        const auto bytes = read_whole(dir + "/edge.tree", kEdgeBytesMax);
        if (!bytes) return;
        edge_ = ledger::decode_edge(*bytes);
        if (!edge_) corrupt_.insert("edge.tree");
    }

    /// Checks `leaves`, which start at index `size`, and the interior `nodes` that they complete.
    void add(std::uint64_t size, std::span<const Hash> leaves,
             std::span<const merkle::NewNode> nodes) {
        check(0, size, leaves);
        for (const merkle::NewNode& node : nodes) {
            const auto level = static_cast<std::uint8_t>(node.id.level / merkle::kTileHeight);
            check(level, node.id.index, {&node.hash, 1});
        }
    }

    /// Compares the root of the tree stored in edge.tree with the computed `head`, if both trees
    /// have the same size.
    void check_edge(const merkle::TreeHead& head) {
        if (edge_ && edge_->size() == head.size && edge_->root() != head.root) {
            corrupt_.insert("edge.tree");
        }
    }
    [[nodiscard]] std::optional<std::uint64_t> edge_size() const {
        return edge_ ? std::optional(edge_->size()) : std::nullopt;
    }

    /// Returns the index of the first mismatching leaf in leaves.tree.
    [[nodiscard]] std::optional<std::uint64_t> first_different() const { return first_different_; }
    /// Whether the stored hashes in leaves.tree produce this tree head, regardless of the records.
    [[nodiscard]] bool has_tree(const merkle::TreeHead& head) const {
        merkle::Frontier tree(hashing_);
        while (tree.size() < head.size) {
            const auto piece = levels_[0].read(
                tree.size(), std::min<std::uint64_t>(head.size - tree.size(), 32'768));
            if (piece.empty()) return false;
            tree.append(piece);
        }
        return tree.root() == head.root;
    }

    [[nodiscard]] std::vector<std::string> corrupt() const {
        return {corrupt_.begin(), corrupt_.end()};
    }

  private:
    static std::string name_of(std::uint8_t level) {
        return level == 0 ? "leaves.tree" : "nodes-" + std::to_string(level) + ".tree";
    }

    /// Compares only the hashes within the tree size recorded in edge.tree. Later ones may never
    /// have been fsynced.
    void check(std::uint8_t level, std::uint64_t first, std::span<const Hash> hashes) {
        const std::uint64_t size = edge_ ? edge_->size() : 0;
        const std::uint64_t end = size >> (level * merkle::kTileHeight);
        if (first >= end) return;
        const std::uint64_t count = std::min<std::uint64_t>(hashes.size(), end - first);
        const std::vector<Hash> stored = levels_[level].read(first, count);
        const auto wanted = hashes.first(count);
        if (std::ranges::equal(stored, wanted)) return;
        corrupt_.insert(name_of(level));
        if (level > 0 || first_different_) return;
        const auto at = std::ranges::mismatch(stored, wanted).in1 - stored.begin();
        first_different_ = first + static_cast<std::uint64_t>(at);
    }

    merkle::Hashing hashing_;
    std::vector<HashFile> levels_;
    std::optional<merkle::Frontier> edge_;
    std::set<std::string> corrupt_;
    std::optional<std::uint64_t> first_different_;
};

std::unexpected<AuditFailure> differs(const KnownTree& tree, const HashCheck& hashes) {
    std::string text = "the records are not those that were signed: the Merkle root differs at " +
                       std::to_string(tree.head.size) + " records from that of " + tree.source;
    if (const auto first = hashes.first_different(); first && hashes.has_tree(tree.head)) {
        text += "; the first modified record is at offset " + std::to_string(*first);
    }
    return tampered(std::move(text), {tree.note});
}

/// Builds the Merkle tree incrementally, and checks it at every size for which there is evidence.
class Comparison {
  public:
    Comparison(const std::string& dir, Evidence evidence)
        : hashes_(dir, evidence.hashing), evidence_(std::move(evidence)), tree_(evidence_.hashing) {
        std::ranges::sort(evidence_.trees, {},
                          [](const KnownTree& tree) { return tree.head.size; });
        std::ranges::sort(evidence_.records, {}, &KnownRecord::index);
    }

    Audited<void> add(std::span<const Hash> leaves) {
        while (!leaves.empty()) {
            std::uint64_t end = tree_.size() + leaves.size();
            if (next_tree_ < evidence_.trees.size()) {
                end = std::min(end, evidence_.trees[next_tree_].head.size);
            }
            if (const auto edge = hashes_.edge_size(); edge && *edge > tree_.size()) {
                end = std::min(end, *edge);
            }
            const std::span<const Hash> part = leaves.first(end - tree_.size());
            DLOG_TRY(check_records(part));
            std::vector<merkle::NewNode> nodes;
            const std::uint64_t size = tree_.size();
            tree_.append(part, &nodes);
            hashes_.add(size, part, nodes);
            hashes_.check_edge(tree_.head());
            DLOG_TRY(check_trees());
            leaves = leaves.subspan(part.size());
        }
        return {};
    }

    /// Completes the comparison at the end of the log.
    Audited<FileReport> finish() {
        if (next_tree_ < evidence_.trees.size()) {
            const KnownTree& missing = evidence_.trees.back();
            return tampered("the log has " + std::to_string(tree_.size()) + " records, but had " +
                                std::to_string(missing.head.size) + " when " + missing.source +
                                " was signed: records are lost, or these files are older",
                            {missing.note});
        }
        FileReport report{.size = tree_.size(), .root = tree_.root()};
        if (!evidence_.trees.empty()) report.signed_size = evidence_.trees.back().head.size;
        report.corrupt_hashes = hashes_.corrupt();
        return report;
    }

    /// Checks the signed tree heads up to the current size. Also called before the first record,
    /// because empty trees are signed too.
    Audited<void> check_trees() {
        for (; next_tree_ < evidence_.trees.size(); ++next_tree_) {
            const KnownTree& tree = evidence_.trees[next_tree_];
            if (tree.head.size > tree_.size()) break;
            if (tree.head.root != tree_.root()) return differs(tree, hashes_);
        }
        return {};
    }

  private:
    Audited<void> check_records(std::span<const Hash> leaves) {
        for (; next_record_ < evidence_.records.size(); ++next_record_) {
            const KnownRecord& record = evidence_.records[next_record_];
            if (record.index >= tree_.size() + leaves.size()) break;
            if (record.leaf == leaves[record.index - tree_.size()]) continue;
            return tampered("the record at offset " + std::to_string(record.index) +
                            " does not match what " + record.source + " proves");
        }
        return {};
    }

    HashCheck hashes_;
    Evidence evidence_;
    std::size_t next_tree_ = 0;
    std::size_t next_record_ = 0;
    merkle::Frontier tree_;
};

}  // namespace

Audited<FileReport> audit_files(const std::string& dir, StoredLeaves leaves, Evidence evidence,
                                const OnProgress& on_progress) {
    Comparison comparison(dir, std::move(evidence));
    DLOG_TRY(comparison.check_trees());
    std::uint64_t hashed = 0;
    std::uint64_t deleted = 0;
    std::uint64_t remote = 0;
    while (true) {
        DLOG_TRY_ASSIGN(const StoredLeaves::Piece piece, leaves.next());
        if (piece.leaves.empty()) break;
        using enum StoredLeaves::Piece::Records;
        std::uint64_t& absent = piece.records == kRemote ? remote : deleted;
        (piece.records == kLocal ? hashed : absent) += piece.leaves.size();
        DLOG_TRY(comparison.add(piece.leaves));
        on_progress(hashed + deleted + remote, leaves.read_bytes());
    }
    DLOG_TRY_ASSIGN(FileReport report, comparison.finish());
    report.hashed = hashed;
    report.deleted = deleted;
    report.remote = remote;
    return report;
}

}  // namespace dlog::cli
