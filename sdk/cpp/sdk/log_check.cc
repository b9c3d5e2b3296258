#include "sdk/log_check.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/proofs.h"
#include "integrity/leaves/batch_leaves.h"
#include "merkle/consistency_proof.h"
#include "merkle/frontier.h"
#include "merkle/key_chain.h"
#include "port/clock.h"

namespace dlog::sdk {

using port::Task;

namespace {

/// The size limit for the hashes in one response: four times what a broker sends.
constexpr std::size_t kHashBytesMax = 1 << 20;

client::Error corrupt(std::string reason) {
    return {.kind = client::ErrorKind::kCorrupt, .detail = std::move(reason)};
}

client::Error refused(std::string reason) {
    return {.kind = client::ErrorKind::kRefused, .detail = std::move(reason)};
}

/// The hashes that a log has proven so far. Trusts signatures, not the node that sends them.
class ProvenLog {
  public:
    explicit ProvenLog(merkle::Trust trust) : trust_(std::move(trust)) {}
    /// Continues from a previously verified checkpoint.
    ProvenLog(merkle::Trust trust, merkle::SignedCheckpoint known)
        : trust_(std::move(trust)), newest_(std::move(known)) {}

    [[nodiscard]] const std::optional<merkle::SignedCheckpoint>& newest() const { return newest_; }
    /// If true, the hashes cover the encrypted values, not the values that clients read.
    [[nodiscard]] bool is_encrypted() const { return is_encrypted_; }
    [[nodiscard]] std::int64_t size() const {
        return newest_ ? static_cast<std::int64_t>(newest_->checkpoint.tree.size) : 0;
    }
    /// Returns the hash of the record at `offset`, or nullptr if the last response did not have it.
    [[nodiscard]] const merkle::Hash* find(Offset offset) const {
        const std::int64_t index = offset.value - first_.value;
        if (index < 0 || std::cmp_greater_equal(index, leaves_.size())) return nullptr;
        return &leaves_[static_cast<std::size_t>(index)];
    }

    /// Verifies a response and stores its hashes.
    [[nodiscard]] merkle::Result<void> take(const protocol::ProveLeavesResponse& answer) {
        DLOG_TRY_ASSIGN(const merkle::KeyChain keys, merkle::KeyChain::parse(as_text(answer.keys)));
        const bool is_trusting = trust_.logs.empty() && trust_.retired.empty();
        if (is_trusting) trust_.logs = merkle::trust_in(keys).logs;
        merkle::trust_successors(trust_, keys);
        DLOG_TRY_ASSIGN(const merkle::Growth growth, merkle::parse_growth(as_text(answer.growth)));
        if (newest_) {
            DLOG_TRY_ASSIGN(newest_, merkle::verify_growth(newest_->checkpoint, growth, trust_));
        } else {
            DLOG_TRY_ASSIGN(newest_, merkle::open_checkpoint(growth.checkpoint, trust_));
        }
        if (answer.hashes.size() > kHashBytesMax) return merkle::malformed("too many hashes");
        std::vector<merkle::Hash> leaves = merkle::hashes_in(answer.hashes);
        const auto first = static_cast<std::uint64_t>(answer.first_offset);
        if (first >= merkle::kLeavesMax) return merkle::malformed("no record has this offset");
        // The returned hashes form a Merkle subtree, so compute its root and verify that.
        merkle::Frontier block(merkle::Hashing::kBlake3);
        block.append(leaves);
        DLOG_TRY(merkle::verify_part(block.hashing(), {first, first + leaves.size()}, block.root(),
                                     newest_->checkpoint.tree, merkle::hashes_in(answer.proof)));
        is_encrypted_ = answer.is_encrypted;
        first_ = Offset{answer.first_offset};
        leaves_ = std::move(leaves);
        return {};
    }

  private:
    merkle::Trust trust_;
    std::optional<merkle::SignedCheckpoint> newest_;
    bool is_encrypted_ = false;
    Offset first_{0};
    std::vector<merkle::Hash> leaves_;  ///< Verified hashes, starting at `first_`.
};

/// Fetches and verifies the hash of the record at `offset` from the partition leader.
Task<client::Result<void>> learn(client::Cluster* cluster, const LogPart* part, Offset offset,
                                 ProvenLog* log, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto answer,
                       co_await client::prove_leaves(*cluster, part->topic, part->partition, offset,
                                                     log->size(), deadline));
    if (const auto taken = log->take(answer.message); !taken) {
        co_return unexpected(corrupt(taken.error().reason));
    }
    // One key signs for all logs of a cluster. A log's name is CLUSTER/TOPIC/PARTITION/ID.
    const std::string& name = log->newest()->checkpoint.origin;
    const std::string& topic = part->first_name.empty() ? part->topic : part->first_name;
    if (!name.contains("/" + topic + "/" + std::to_string(part->partition) + "/")) {
        co_return unexpected(corrupt("the response is for another log, " + printable(name)));
    }
    if (log->find(offset) == nullptr) {
        co_return unexpected(corrupt("the response lacks the requested record's hash"));
    }
    co_return client::Result<void>();
}

/// The progress of a check, and the buffers reused for each batch.
struct Reading {
    merkle::LeafHasher hasher;
    record::ReaderScratch scratch;
    Offset next;  ///< The offset after the last compared record.
    std::int64_t records = 0;
};

/// Compares the records of a fetch that lie within the part.
Task<client::Result<void>> compare(client::Cluster* cluster, const LogPart* part,
                                   const client::Fetched* fetched, ProvenLog* log,
                                   Reading* reading) {
    reading->next = std::max(reading->next, fetched->from);
    for (const ByteView batch : fetched->batches) {
        const auto leaves = leaves::hash_batch(batch, reading->hasher, reading->scratch);
        if (!leaves) co_return unexpected(corrupt(leaves.error()));
        for (const leaves::RecordLeaf& record : *leaves) {
            // Count a duplicate record only once, so that it cannot hide a missing one.
            if (record.offset < reading->next || record.offset >= part->end) continue;
            if (log->find(record.offset) == nullptr)
                DLOG_CO_TRY(
                    co_await learn(cluster, part, record.offset, log, cluster->default_deadline()));
            if (*log->find(record.offset) != record.leaf) {
                co_return unexpected(
                    corrupt("the record at offset " + std::to_string(record.offset.value) +
                            " is not the one that was signed: it has been modified"));
            }
            reading->next = record.offset + 1;
            ++reading->records;
        }
    }
    co_return client::Result<void>();
}

/// Skips to the log start offset if retention has deleted the next records.
Task<client::Result<void>> pass_deleted(client::Cluster* cluster, const LogPart* part,
                                        client::Fetcher* fetcher, const client::Fetched* failed) {
    if (failed->error->code != protocol::ErrorCode::kOffsetOutOfRange) {
        co_return unexpected(*failed->error);
    }
    DLOG_CO_TRY_ASSIGN(
        const auto starts,
        co_await client::list_offsets(*cluster, part->topic, {part->partition},
                                      client::kEarliestOffset, cluster->default_deadline()));
    if (starts.empty() || starts[0].offset <= failed->from) co_return unexpected(*failed->error);
    fetcher->seek(part->topic, part->partition, starts[0].offset);
    co_return client::Result<void>();
}

/// Reads to the end of the range. Fails if there is no progress within the request timeout.
Task<client::Result<void>> read_all(client::Cluster* cluster, const LogPart* part,
                                    client::Fetcher* fetcher, ProvenLog* log, Reading* reading) {
    Offset reached = part->first;
    Instant deadline = cluster->default_deadline();
    while (reached < part->end) {
        DLOG_CO_TRY_ASSIGN(const std::vector<client::Fetched> answers,
                           co_await fetcher->poll(deadline));
        for (const client::Fetched& fetched : answers) {
            auto step = fetched.error ? pass_deleted(cluster, part, fetcher, &fetched)
                                      : compare(cluster, part, &fetched, log, reading);
            DLOG_CO_TRY(co_await std::move(step));
        }
        const Offset position = fetcher->position(part->topic, part->partition);
        if (position > reached) {
            reached = position;
            deadline = cluster->default_deadline();
        } else if (cluster->ports().clock.now() >= deadline) {
            co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut,
                                               .detail = "no records received from offset " +
                                                         std::to_string(reached.value) + " on"});
        }
    }
    co_return client::Result<void>();
}

}  // namespace

Task<client::Result<CheckedLog>> check_log(client::Cluster& cluster, LogPart part,
                                           merkle::Trust trust) {
    ProvenLog log(std::move(trust));
    if (part.end != kNoOffset && part.end <= part.first) {
        co_return unexpected(refused("the offset range is empty"));
    }
    DLOG_CO_TRY(co_await learn(&cluster, &part, part.first, &log, cluster.default_deadline()));
    if (log.is_encrypted()) {
        co_return unexpected(
            refused("the topic is encrypted, and the signatures cover the encrypted values: use "
                    "`dlog audit`"));
    }
    if (part.end == kNoOffset) part.end = Offset{log.size()};
    if (part.end.value > log.size()) {
        co_return unexpected(refused("the log has " + std::to_string(log.size()) +
                                     " records so far, but the range ends at " +
                                     std::to_string(part.end.value)));
    }
    client::Fetcher fetcher(cluster, {});
    fetcher.assign(part.topic, part.partition, part.first);
    Reading reading;
    const auto done = co_await read_all(&cluster, &part, &fetcher, &log, &reading);
    co_await fetcher.close();
    if (!done) co_return unexpected(done.error());
    co_return CheckedLog{.log = *log.newest(),
                         .records = reading.records,
                         .missing = part.end.since(part.first) - reading.records};
}

Task<client::Result<void>> check_record(client::Cluster& cluster, LogPart part,
                                        const merkle::ProvenRecord* proven, merkle::Trust trust,
                                        Instant deadline) {
    const Offset offset = proven->content.record.offset;
    const merkle::Hash leaf = merkle::leaf_of(proven->content.record);
    // The responding node must not choose the key. If the caller gave none, use the receipt's key.
    if (trust.logs.empty()) trust.logs.push_back(proven->log.log_key);
    ProvenLog log(std::move(trust), proven->log);
    part.first = offset;
    DLOG_CO_TRY(co_await learn(&cluster, &part, offset, &log, deadline));
    if (*log.find(offset) != leaf) {
        co_return unexpected(corrupt("the log has a different record at offset " +
                                     std::to_string(offset.value) + " than the receipt"));
    }
    co_return client::Result<void>();
}

}  // namespace dlog::sdk
