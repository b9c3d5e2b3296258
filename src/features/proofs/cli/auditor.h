/// Audits one log externally, relying only on its signatures and hashes.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "merkle/checkpoint.h"
#include "merkle/frontier.h"
#include "port/task.h"

namespace dlog::cli {

/// The state that is saved after each audit and loaded by the next.
struct AuditState {
    std::string checkpoint;  ///< the last signed checkpoint; empty before the first audit
    /// The subtree roots needed to extend the Merkle tree of the records that the auditor has
    /// hashed itself.
    merkle::Frontier hashed{merkle::Hashing::kBlake3};
    /// A bitmask of the groups of old records that remain to be re-read; see `choose_old_blocks`.
    std::uint8_t parts_left = 0;
};

/// Selects the records that an audit reads. It always reads signatures and hashes.
struct AuditReading {
    bool has_records = true;  ///< read all new records and a sample of old ones
    bool has_all_old = false;
    /// A random number that selects the old records to re-read.
    std::uint64_t chance = 0;
};

struct AuditReport {
    std::string origin;
    std::uint64_t size = 0;      ///< tree size, in records
    std::uint64_t old_size = 0;  ///< tree size at the previous audit
    std::uint64_t hashed = 0;    ///< new records read and hashed in this audit
    std::uint64_t deleted = 0;   ///< deleted records, of which only the hashes remain
    std::uint64_t again = 0;     ///< old records that were re-read and re-hashed
    /// An error message for each node that did not respond.
    std::vector<std::string> silent;
};

/// The reason an audit failed.
struct AuditFailure {
    /// True if tampering is proven. Otherwise the audit was inconclusive, for example after a
    /// missing or malformed response.
    bool is_proven = false;
    std::string text;  ///< a message without a trailing period
    /// The signed checkpoints that prove the tampering.
    std::vector<std::string> evidence = {};
};
template <class T>
using Audited = std::expected<T, AuditFailure>;

/// Builds the failure for proven tampering.
[[nodiscard]] inline std::unexpected<AuditFailure> tampered(
    std::string text, std::vector<std::string> evidence = {}) {
    return std::unexpected(
        AuditFailure{.is_proven = true, .text = std::move(text), .evidence = std::move(evidence)});
}

/// Fetches a path such as "checkpoint", relative to the log's URL on one node. Returns the body or
/// an error.
using Fetch = std::function<port::Task<std::expected<std::string, std::string>>(std::string path)>;

/// Verifies that each node's latest checkpoint is consistent with `state` and with the other nodes,
/// then verifies the records selected by `reading`. `state` advances only over what was verified.
[[nodiscard]] port::Task<Audited<AuditReport>> audit_log(std::vector<Fetch> nodes,
                                                         merkle::Trust trust, AuditReading reading,
                                                         AuditState* state);

}  // namespace dlog::cli
