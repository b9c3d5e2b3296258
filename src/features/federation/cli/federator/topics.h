/// The topics of a federation in one member's cluster, and access to their only partition.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/copies.h"
#include "federation/chain/charter.h"

namespace dlog::federator {

using client::Result;
using port::Task;

struct Topics {
    std::string records;

    [[nodiscard]] std::string outbox() const { return records + ".out"; }
    [[nodiscard]] std::string rejected() const { return records + ".rejected"; }
    [[nodiscard]] std::string ledger() const { return records + ".ledger"; }
    /// Has the genesis at offset 0, and each block at its height.
    [[nodiscard]] std::string blocks() const { return records + ".blocks"; }
    [[nodiscard]] std::string journal() const { return records + ".journal"; }
    [[nodiscard]] std::string status() const { return records + ".status"; }
};

/// An error that a retry cannot fix.
[[nodiscard]] std::unexpected<client::Error> fatal(std::string detail);
[[nodiscard]] bool is_fatal(const client::Error& error);

/// The `mirror.source` that keeps producers out of all topics but the outbox.
[[nodiscard]] std::string mirror_source_for(const std::string& chain_id);

enum class Occasion : std::uint8_t { kStart, kRestore, kCheck };

/// Creates the missing topics, except the outbox. A restore or a mirror's failover clears their
/// `mirror.source`, which is an error unless `occasion` is `kRestore`. Then this sets it again on
/// all but the topic of blocks, so that a start that is interrupted before `set_mirror_source`
/// still needs `kRestore`. `kCheck` creates no topic of the chain: the next start would take an
/// empty one for a new member's.
[[nodiscard]] Task<Result<void>> set_up_topics(client::Cluster& cluster, chain::CharterPtr genesis,
                                               Occasion occasion);
/// Resets the settings by which the topics could lose or rewrite records. Fails if a topic has lost
/// its first records, or if the records end before `end`.
[[nodiscard]] Task<Result<void>> repair_topics(client::Cluster& cluster, Topics topics, Offset end);
/// Sets a topic's `mirror.source`.
[[nodiscard]] Task<Result<void>> set_mirror_source(client::Cluster& cluster, std::string topic,
                                                   std::string source);
/// Creates the outbox if it is missing. Otherwise resets the settings by which it could lose
/// records, and its rule, which lets a producer learn of a violation at once. Unless
/// `is_member`, the rule rejects everything.
[[nodiscard]] Task<Result<void>> set_up_outbox(client::Cluster& cluster, chain::CharterPtr charter,
                                               bool is_member);

/// Like `set_up_outbox`, but leaves an existing outbox as it is.
[[nodiscard]] Task<Result<void>> create_outbox(client::Cluster& cluster, chain::CharterPtr charter,
                                               bool is_member);

/// The offset for a time, such as `client::kLatestOffset`, as a read_committed consumer sees it.
[[nodiscard]] Task<Result<Offset>> offset_at(client::Cluster& cluster, std::string topic,
                                             Timestamp time);
/// Returns whole batches from the one with offset `from` on: about `bytes_max`, and at least one.
[[nodiscard]] Task<Result<Buffer>> read_batches(client::Cluster& cluster, std::string topic,
                                                Offset from, std::size_t bytes_max);
/// Returns the batches of [from, to), which must be batch boundaries.
[[nodiscard]] Task<Result<Buffer>> read_range(client::Cluster& cluster, std::string topic,
                                              Offset from, Offset to);
/// The values of the records in `batches` from offset `from` on. Fails at a gap.
[[nodiscard]] Result<std::vector<Buffer>> values_in(const Buffer& batches, Offset from);
/// One batch with these values, starting at offset 0.
[[nodiscard]] Buffer batch_of(const std::vector<Buffer>& values, Timestamp time);

/// Checks that the topic has exactly these batches at their offsets, as far as they are
/// within `range`. Returns the batches beyond it.
[[nodiscard]] Task<Result<Buffer>> compare(client::Cluster& cluster, std::string topic,
                                           Buffer batches, client::CopyRange range);

/// Appends at the given offsets. Batches that are already there are compared instead. Fails
/// fatally if they differ, or if `from` is outside of the topic. After other errors, call it again.
[[nodiscard]] Task<Result<void>> append_exactly(client::Cluster& cluster,
                                                std::vector<client::CopyAppend> appends);
/// Appends whole batches wherever the topic ends. After an error they may be there or not.
[[nodiscard]] Task<Result<void>> append_at_end(client::Cluster& cluster, std::string topic,
                                               std::string source, Buffer batches);
[[nodiscard]] Task<Result<client::CopyRange>> range_of(client::Cluster& cluster, std::string topic,
                                                       std::string source);

}  // namespace dlog::federator
