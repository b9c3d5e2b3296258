/// One simulated run of a seed, and what came of it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dlog::simtest {

/// Ways to break the node that the checkers must notice.
enum class Canary : std::uint8_t {
    kNone,
    kAcknowledgesBeforeFlush,  ///< its syncs return at once and are done later
    kKeysCollide,              ///< compaction takes different keys for one
    kDropsTombstones,          ///< compaction removes them without delay, against the rules
    kStartGoesBack,            ///< clients are told of a log's first start for ever
    kStaleEnd,                 ///< and of its first end
    kKeepsRevoked,             ///< members say that they gave up partitions, and keep them
    kEpochsGoBack,             ///< members hear an epoch again that is gone by
    kCommitsLess,              ///< members commit less than they believe
    kLosesMiddle,              ///< a loss of power takes a batch and not what is behind it
    kCommitsAlone,             ///< a leader takes what it sends for stored by who is to get it
    kOutlivesLock,             ///< a commit does not confirm its locks once its records are written
};

struct RunOptions {
    std::uint64_t seed = 0;
    bool is_traced = false;
    Canary canary = Canary::kNone;
    bool is_encrypted = false;
};

struct RunResult {
    std::uint64_t hash = 0;
    std::uint64_t effects = 0;
    std::vector<std::string> failures;
    std::string last_lines;  ///< of the log, when something failed
    std::uint64_t acknowledged_records = 0;
    std::uint64_t seen_records = 0;
    std::uint64_t crashes = 0;
    std::uint64_t corrupt_rejections = 0;
    std::uint64_t compacted_records = 0;  ///< removed by compaction
    std::uint64_t commits = 0;            ///< of groups
    std::uint64_t migrations = 0;         ///< of groups, from one protocol to the other
    std::uint64_t transactions = 0;       ///< committed by applications
    std::uint64_t cut_checks = 0;         ///< of transactions against cuts
    std::uint64_t snapshots = 0;          ///< read and checked by clients
    std::uint64_t increments = 0;         ///< of counters, by conditional writes
    std::uint64_t receipts = 0;           ///< of records in verified topics
    std::uint64_t sql_commits = 0;
    std::uint64_t leases = 0;        ///< granted
    std::uint64_t remote_reads = 0;  ///< checked reads below a local log start offset
    std::uint64_t installs = 0;      ///< replicas that began after the log start offset
};

/// One core's partitions alone: replication and storage without broker and network.
[[nodiscard]] RunResult run_partitions(const RunOptions& options);
/// Partitions that are replicated over several nodes, without broker.
[[nodiscard]] RunResult run_cluster(const RunOptions& options);
/// A whole node with clients on another machine.
[[nodiscard]] RunResult run_node(const RunOptions& options);
/// A cluster of three or five whole nodes with clients on another machine.
[[nodiscard]] RunResult run_brokers(const RunOptions& options);
/// Like `run_brokers`, with SQL sessions, leases and splits in place of most Kafka clients.
[[nodiscard]] RunResult run_sql(const RunOptions& options);
/// Four whole nodes with tiered topics and a faulty object store.
[[nodiscard]] RunResult run_tiers(const RunOptions& options);

}  // namespace dlog::simtest
