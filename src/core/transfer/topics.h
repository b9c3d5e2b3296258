/// Reads topic definitions from DLog or Apache Kafka, creates copies (mirror or restored topics) in
/// DLog, and promotes copies to ordinary topics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "port/task.h"
#include "protocol/copy_client.h"
#include "transfer/results.h"

namespace dlog::transfer {

/// Clients that copy topics must use the `client_id` below. DLog then does not decrypt the values
/// of a topic with encryption=per-key, so the copy stores them encrypted.
using protocol::kCopyClientId;

using Settings = std::map<std::string, std::string, std::less<>>;

/// The part of a definition that only a cluster with a catalog (catalog.h) has.
struct CatalogFields {
    /// The commit timestamp of the definition.
    HybridTime time = {};
    bool is_visible = true;
    /// The name at creation, which `mirror.origin` and signed checkpoints keep.
    std::string first_name = {};
    std::string owner = {};
    /// By partition; see `TopicDefinition::truncated_end`.
    std::vector<Offset> start_offsets = {};
    bool operator==(const CatalogFields&) const = default;
};

/// A topic's name, partitions and settings. It also defines tables, indexes, constraints, sequences
/// and views, since these are topics with settings.
struct TopicDefinition {
    /// Change this to create the copy under another name.
    std::string name;
    TopicId id;
    std::int32_t partition_count = 0;
    /// -1 uses the target's default.
    std::int16_t replication_factor = -1;
    /// The topic-level settings, without `mirror.source`. For a DLog source they include
    /// `mirror.origin`, which names the first topic in a chain of copies.
    Settings settings = {};
    /// Broker defaults that determine which records the topic accepts and retains. The copy sets
    /// them explicitly where the target's defaults differ.
    Settings inherited = {};
    std::optional<CatalogFields> catalog = {};

    /// Returns the name by which the topic's records are read at its source.
    [[nodiscard]] std::string address() const;
    /// TRUNCATE has removed the partition's records before this offset.
    [[nodiscard]] Offset truncated_end(std::int32_t partition) const;
    /// A table, a sequence or a view of any kind.
    [[nodiscard]] bool is_table() const;
    /// If true, a copy also needs the keyring (see `keyrings.h`).
    [[nodiscard]] bool is_encrypted() const;
    /// If true, a copy also needs the Merkle leaves of deleted records (see `merkle_trees.h`).
    [[nodiscard]] bool is_verified() const;
    /// A materialized view or a continuous query.
    [[nodiscard]] bool is_live() const;
    [[nodiscard]] bool is_pipeline() const;
    /// True for a live view, function or trigger, which runs with its owner's privileges.
    [[nodiscard]] bool runs_as_owner() const { return is_live() || is_pipeline(); }
    bool operator==(const TopicDefinition&) const = default;
};

/// Ensures that `sql.authors` has an entry, even if the author is unknown, for the view and each
/// column default. Otherwise the user who creates the copy would become their author.
void complete_authors(Settings& settings);
/// Adds the `sql.authors` of `wanted` to a non-empty list of changes, and drops any deletion of it.
/// Otherwise the caller would become the author of the definitions.
void name_authors(const Settings& wanted, std::vector<client::SettingChange>& changes);

/// Returns one JSON object. `parse_definition` accepts untrusted input.
[[nodiscard]] std::string definition_json(const TopicDefinition& definition);
[[nodiscard]] Result<TopicDefinition> parse_definition(std::string_view json);

/// Returns the names of all topics with `SystemTopic::is_copied`, sorted.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> list_topics(client::Cluster& cluster,
                                                                       Instant deadline);

/// Returns the definitions in the order of `names`, without topics that do not exist.
[[nodiscard]] port::Task<Result<std::vector<TopicDefinition>>> read_definitions(
    client::Cluster& cluster, std::vector<std::string> names, Instant deadline);

/// Returns the topics that this one depends on: its conflict table, its sequences, the tables that
/// its foreign keys reference, and the inputs of a live view. Some may not exist.
[[nodiscard]] std::vector<std::string> needed_topics(const TopicDefinition& definition);

/// Sorts live views after the topics that they read. Promote copies in this order. Read the
/// sources' end offsets in the reverse order, so that no view is ahead of its inputs. Copies can be
/// created in any order.
void sort_by_dependence(std::vector<TopicDefinition>& definitions);

struct CopyOptions {
    /// Converts an existing topic that is not a copy of this source into one, after which it
    /// rejects producers. If false, such a topic fails with TOPIC_ALREADY_EXISTS.
    bool converts_existing = false;
    /// Skips `check_view_owner`.
    bool trusts_view_owners = false;
    /// Creates a hidden copy (`create_hidden_copy`), whether or not a topic has its name.
    bool creates_hidden = false;
    /// Never creates the copy, and leaves its definition to `alter_copies`.
    bool keeps_definition = false;
};

/// Fails for a materialized view or continuous query, unless its owner is anonymous and the cluster
/// has no ACLs. The source cluster chooses both query and owner, and so could act as any user of
/// this cluster.
[[nodiscard]] port::Task<Result<void>> check_view_owner(client::Cluster& cluster,
                                                        TopicDefinition definition,
                                                        Instant deadline);

/// Makes the topic's copy a log of its own, for a cluster that may also have the original.
void forget_origin(TopicDefinition& topic);

struct CreatedCopy {
    bool is_new = false;
    /// A `promote` has started but not finished. Nothing was changed, and the copy accepts no
    /// records.
    bool is_being_promoted = false;
    TopicId hidden_id = {};  ///< Set if the copy was created hidden.
    Notes notes = {};
};

/// Creates the topic with `mirror.source` = `source`, or updates the partitions and settings of the
/// existing copy. Settings that the target rejects are skipped with a note, unless they determine
/// how records are interpreted or retained; then the call fails. Safe to retry.
[[nodiscard]] port::Task<Result<CreatedCopy>> create_copy(client::Cluster& cluster,
                                                          TopicDefinition definition,
                                                          std::string source, Instant deadline,
                                                          CopyOptions options = {});

/// Returns the topic's `mirror.source`, which is empty for an ordinary topic.
[[nodiscard]] port::Task<Result<std::string>> source_of(client::Cluster& cluster, std::string topic,
                                                        Instant deadline);

struct Promoted {
    /// False if the topic was already an ordinary topic, in which case nothing was done.
    bool was_copy = false;
    /// Each partition's end offset before abort markers were appended. Up to here the topic matches
    /// its source.
    std::vector<Offset> copied_ends = {};
    /// A transaction counts once for each partition in which it was open.
    std::int32_t aborted_transactions = 0;
    Notes notes = {};
};

/// Fences all writers of the copy, aborts its open transactions, and removes `mirror.source`.
/// Returns once the leaders accept producers. Safe to retry.
[[nodiscard]] port::Task<Result<Promoted>> promote(client::Cluster& cluster, std::string topic,
                                                   Instant deadline);

/// Returns the topic-level value of a setting, else the broker default, else an empty string.
[[nodiscard]] std::string setting_of(const TopicDefinition& topic, std::string_view name);
[[nodiscard]] std::optional<std::int64_t> number_of(const TopicDefinition& topic,
                                                    std::string_view name);

}  // namespace dlog::transfer
