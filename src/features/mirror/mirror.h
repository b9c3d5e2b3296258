/// Copies the topics of one cluster to another, with their settings and their groups' offsets.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"
#include "mirror/clusters.h"
#include "mirror/group_offset_sync.h"
#include "mirror/partition_copy.h"
#include "mirror/rounds.h"
#include "mirror/status.h"
#include "mirror/topic_pairs.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "transfer/requests.h"
#include "transfer/topics.h"

namespace dlog::mirror {

struct MirrorConfig {
    Selection topics = {};
    Selection groups = {};
    /// Copies tables in rounds (rounds.h) if the source has snapshots.
    bool uses_snapshots = true;
    /// Further topics that are copied in rounds.
    std::optional<Selection> snapshot_topics = {};
    /// Copies users, ACLs, roles, quotas, group settings and signing keys.
    bool copies_users = false;
    /// Skips `transfer::check_view_owner`, so views are copied whoever their owners are.
    /// `copies_users` implies it.
    bool trusts_view_owners = false;
    /// Stops after copying the records that the source had at the start.
    bool is_once = false;
    /// The polling interval for topics, settings and groups.
    Duration interval = seconds(5);
};

/// Belongs to one core, and runs once. It may be killed at any time: the next mirror resumes from
/// the state of the target cluster.
class Mirror {
  public:
    /// `sites` must outlive the mirror.
    Mirror(Sites& sites, MirrorConfig config);

    /// Returns after `stop`, or with `is_once` when it has caught up. Errors are reported through
    /// `status`.
    [[nodiscard]] port::Task<void> run();
    /// Also close the clusters, or `run` waits for the in-flight requests.
    void stop();
    /// Warns if the records that were copied last need schemas that are not copied. Call it after
    /// `stop`, before closing the source. With `is_once`, `run` calls it.
    [[nodiscard]] port::Task<void> check_schemas_at_end(Instant deadline);
    [[nodiscard]] Status status() const;
    /// Returns a time before which the source committed no record of a selected topic that the
    /// target lacks. Returns nothing while a topic is not copied, or has not caught up once.
    [[nodiscard]] std::optional<Instant> synced_at() const;
    [[nodiscard]] const MirrorConfig& config() const { return config_; }

  private:
    struct Topic {
        TopicPair pair;
        /// The topic definition that was last applied to the mirror topic.
        std::optional<transfer::TopicDefinition> applied = {};
        std::string keyring_version = {};
        TopicId copy_id = {};
        std::vector<std::shared_ptr<PartitionCopy>> partitions = {};
        std::optional<Error> error = {};
        std::int64_t failure_count = 0;  ///< Of consecutive updates.
        bool is_initial = false;         ///< The first survey found it.
        bool is_in_rounds = false;
        /// An earlier mirror may have copied it in rounds.
        bool may_have_served_cut = true;
        /// The mirror topic was hidden at the last survey, or has been created hidden since.
        bool is_hidden = false;
        /// It was hidden at the last update, and so lacks some settings of `applied`.
        bool was_hidden = false;

        void forget_copy();
    };
    enum class Duty : std::uint8_t { kTopics, kGroups, kUsers };

    /// Runs the task periodically. With `is_once`, it retries until the task succeeds or times out.
    port::Task<void> attend(port::Gate::Hold hold, Duty duty);
    [[nodiscard]] bool is_worth_retrying(Duty duty) const;
    port::Task<Result<void>> update_topics();
    void take_survey(Survey found);
    port::Task<void> update_topic(Topic* topic, std::optional<transfer::TopicDefinition> known);
    port::Task<Result<std::vector<transfer::TopicDefinition>>> read_definitions(
        std::vector<std::string> names);
    port::Task<Result<void>> set_up_copy(Topic* topic, transfer::TopicDefinition definition,
                                         std::string mirror_source);
    port::Task<Result<void>> update_copy(Topic* topic, transfer::TopicDefinition definition);
    port::Task<Result<void>> update_keyring(Topic* topic, std::string mirror_source);
    [[nodiscard]] std::string address_of(const Topic& topic, TopicId id) const;
    [[nodiscard]] bool needs_rounds(const Topic& topic) const;
    [[nodiscard]] Rounds::Work list_round_work() const;
    port::Task<Result<void>> create_served_cuts(std::int16_t replication_factor);
    port::Task<Result<void>> remove_served_cuts();
    port::Task<void> update_source_ends();
    port::Task<Result<void>> update_groups();
    port::Task<Result<void>> update_users();
    port::Task<void> watch_schemas(port::Gate::Hold hold);
    /// Returns the reason if the check has failed.
    port::Task<std::optional<std::string>> check_schemas(Instant deadline);
    void say_once(const std::string& sentence);

    Sites& sites_;
    const MirrorConfig config_;
    Link link_;
    GroupCopy groups_;
    port::StopSignal stopping_;
    port::Gate duties_;
    port::Gate copies_;
    Rounds rounds_;
    std::string source_cluster_;
    std::set<std::string> tables_;  ///< See `tables_among`.
    /// These three are those of the last `Survey`.
    bool is_by_id_ = false;
    std::set<TopicId> source_ids_;
    std::vector<Orphan> orphans_;
    bool has_set_up_topics_ = false;
    /// The start of the last survey after which all topics were set up without an error.
    std::optional<Instant> surveyed_at_;
    std::map<std::string, Topic> topics_;
    std::vector<std::string> survey_problems_;
    std::map<Duty, Error> errors_;
    Instant users_due_ = {};
    transfer::MissingSchemas missing_schemas_;
    /// The end offsets of each mirror topic at the last check for missing schemas.
    std::map<std::string, std::vector<Offset>> schemas_checked_;
    bool lacks_schemas_ = false;
    std::set<std::string> said_;
};

}  // namespace dlog::mirror
