/// Reads the definitions of topics from DLog or Apache Kafka, creates their copies in DLog, and
/// turns copies into ordinary topics.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "port/task.h"
#include "protocol/copy_client.h"
#include "transfer/notes.h"

namespace dlog::transfer {

/// The `client_id` for the source's `ConnectionConfig`. DLog sends such a client the values of a
/// topic with encryption=per-key as they are stored. A copy must have them so.
using protocol::kCopyClientId;

using Settings = std::map<std::string, std::string, std::less<>>;

/// Tables, indexes, constraints, sequences and views are topics with settings, so this defines them
/// too.
struct TopicDefinition {
    /// Change it to make a copy under another name.
    std::string name;
    TopicId id;
    std::int32_t partition_count = 0;
    /// -1 takes the default of the target.
    std::int16_t replication_factor = -1;
    /// The settings of the topic itself, without `mirror.source`. From DLog it has
    /// `mirror.origin`, which names the first topic in a line of copies.
    Settings settings = {};
    /// Values that the topic takes from its brokers, and that decide which records it keeps and
    /// takes. The copy gets those that the target's nodes have otherwise.
    Settings inherited = {};

    /// Its copy needs the keyring: `keyrings.h`.
    [[nodiscard]] bool is_encrypted() const;
    /// Its copy needs the leaves of deleted records: `trees.h`.
    [[nodiscard]] bool is_verified() const;
    /// A materialized view or a continuous query.
    [[nodiscard]] bool is_live() const;
    bool operator==(const TopicDefinition&) const = default;
};

/// Makes `sql.authors` name an author, known or not, for the view and each default. Otherwise the
/// user who creates a copy with these settings would become the author.
void complete_authors(Settings& settings);
/// Makes changes to a copy name the authors in its completed settings, and never delete them: that
/// would adopt the definitions.
void name_authors(const Settings& wanted, std::vector<client::SettingChange>& changes);

/// One JSON object. `parse_definition` takes hostile text.
[[nodiscard]] std::string definition_json(const TopicDefinition& definition);
[[nodiscard]] Result<TopicDefinition> parse_definition(std::string_view json);

/// Returns false for topics that brokers keep for themselves, such as `__consumer_offsets`.
[[nodiscard]] bool is_copied(std::string_view topic);

/// Returns the names of all topics for which `is_copied` holds, sorted.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> list_topics(client::Cluster& cluster,
                                                                       Instant deadline);

/// Returns the definitions in the order of `names`, without topics that do not exist.
[[nodiscard]] port::Task<Result<std::vector<TopicDefinition>>> read_definitions(
    client::Cluster& cluster, std::vector<std::string> names, Instant deadline);

/// Returns the other topics that this one needs in order to work: its companion for constraints,
/// its sequences, the tables of its foreign keys, and the inputs of a live view. Some may not
/// exist.
[[nodiscard]] std::vector<std::string> needed_topics(const TopicDefinition& definition);

/// Puts live views behind the topics that they read. Promote copies in this order. Read the ends of
/// the sources in the opposite order, so that no view is ahead of its inputs. Copies can be created
/// in any order.
void sort_by_dependence(std::vector<TopicDefinition>& definitions);

struct CopyOptions {
    /// Makes a copy of a topic that exists and is no copy of this source: its producers are refused
    /// from then on. Without it, such a topic is an error with the code TOPIC_ALREADY_EXISTS.
    bool converts_existing = false;
    /// Skips `check_view_owner`.
    bool trusts_view_owners = false;
};

/// The source chooses the query and the owner of a live view, and so could act as any user of this
/// cluster. Fails for a live view unless its owner is anonymous and the cluster has no access
/// rules.
[[nodiscard]] port::Task<Result<void>> check_view_owner(client::Cluster& cluster,
                                                        TopicDefinition definition,
                                                        Instant deadline);

struct CreatedCopy {
    bool is_new = false;
    /// A `promote` has begun and not ended. Nothing was changed, and the copy takes no records.
    bool is_being_promoted = false;
    Notes notes = {};
};

/// Creates the topic with `mirror.source` = `source`, or gives the copy that exists the partitions
/// and settings of the definition. Settings that the target refuses are left out and noted, unless
/// they decide what the records mean or how long they stay: then it fails. It is safe to repeat.
[[nodiscard]] port::Task<Result<CreatedCopy>> create_copy(client::Cluster& cluster,
                                                          TopicDefinition definition,
                                                          std::string source, Instant deadline,
                                                          CopyOptions options = {});

/// Returns the topic's `mirror.source`, which is empty if the topic is no copy.
[[nodiscard]] port::Task<Result<std::string>> source_of(client::Cluster& cluster, std::string topic,
                                                        Instant deadline);

/// `promote` first appends this to `mirror.source`, so that a running mirror writes no more.
inline constexpr std::string_view kPromotingEnding = " (being promoted)";

struct Promoted {
    /// False if the topic was no copy. Nothing was done then.
    bool was_copy = false;
    /// The end of each partition before the markers of aborted transactions were appended. Up to
    /// here the topic is the same as its source.
    std::vector<Offset> copied_ends = {};
    /// One for each partition that a transaction was open in.
    std::int32_t aborted_transactions = 0;
    Notes notes = {};
};

/// Stops all writers of the copy, aborts its open transactions, and removes `mirror.source`.
/// Returns when the leaders take producers. It is safe to repeat.
[[nodiscard]] port::Task<Result<Promoted>> promote(client::Cluster& cluster, std::string topic,
                                                   Instant deadline);

/// The topic's own value of a setting, or that of its brokers; empty if there is neither.
[[nodiscard]] std::string setting_of(const TopicDefinition& topic, std::string_view name);
[[nodiscard]] std::optional<std::int64_t> number_of(const TopicDefinition& topic,
                                                    std::string_view name);

}  // namespace dlog::transfer
