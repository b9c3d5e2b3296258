/// A consumer group (KIP-848): its members, with their target and current assignments.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "coordination/group/assignors.h"
#include "coordination/group/classic_group.h"
#include "coordination/group/deadlines.h"
#include "coordination/group/input.h"
#include "coordination/group/records.h"
#include "coordination/group/settings.h"

namespace dlog::coordination {

/// Special member epochs, used in heartbeats and records.
inline constexpr std::int32_t kJoiningEpoch = 0;
inline constexpr std::int32_t kLeavingEpoch = -1;
/// A static member leaves temporarily and expects to return within its session timeout.
inline constexpr std::int32_t kStaticLeavingEpoch = -2;

/// A member's reconciliation state. The values match Kafka's records.
enum class MemberState : std::int8_t {
    kStable = 0,                ///< It owns its full assignment for its epoch.
    kUnrevokedPartitions = 1,   ///< It has not yet acknowledged a revocation.
    kUnreleasedPartitions = 2,  ///< It waits for other members to revoke partitions.
};

/// Maps each partition to the epoch of its assignment. Commits from earlier epochs are rejected.
using HeldPartitions = std::map<TopicId, std::map<std::int32_t, std::int32_t>>;

/// The additional fields of a member that uses the classic protocol.
struct ClassicProfile {
    std::int32_t session_timeout_ms = 0;
    ClassicProtocols protocols;  ///< Not empty. The member is instructed to use the first.
    bool operator==(const ClassicProfile&) const = default;
};

struct ConsumerMember {
    /// The metadata that the member reports.
    struct Profile {
        std::optional<std::string> instance_id;  ///< Set for static members.
        std::optional<std::string> rack_id;
        std::string client_id;
        std::string client_host;
        std::vector<std::string> topics;  ///< Sorted and unique. The topics need not exist.
        /// Also subscribes to all topics that match this regular expression.
        std::optional<std::string> pattern;
        std::int32_t rebalance_timeout_ms = -1;
        std::optional<std::string> assignor;
        std::optional<ClassicProfile> classic;
        bool operator==(const Profile&) const = default;
    };
    /// The member's current assignment and reconciliation state.
    struct Progress {
        std::int32_t epoch = kJoiningEpoch;
        std::int32_t previous_epoch = -1;
        MemberState state = MemberState::kStable;
        HeldPartitions assigned;
        HeldPartitions revoking;  ///< Pending revocation; not yet available to other members.
        bool operator==(const Progress&) const = default;
    };

    std::string id;
    Profile profile;
    Progress progress;
    PartitionSet target;

    Instant session_ends = kNever;
    /// The deadline for revoking partitions or, for a classic member, for joining or syncing.
    Instant revocation_ends = kNever;
    /// False only during log replay, until the member's metadata record is read.
    bool has_profile = false;

    [[nodiscard]] bool is_classic() const { return profile.classic.has_value(); }
};

class ConsumerGroup {
  public:
    using Members = std::map<std::string, ConsumerMember, std::less<>>;

    explicit ConsumerGroup(std::string group_id) : id(std::move(group_id)) {}

    const std::string id;
    /// The group epoch. It increases whenever a new target assignment is needed.
    std::int32_t epoch = 0;
    /// The group epoch of the target assignment. The assignment is stale if this differs from
    /// `epoch`.
    std::int32_t target_epoch = 0;
    /// The hash of the subscribed topics' metadata at the start of `epoch`.
    std::uint64_t metadata_hash = 0;
    /// The last Topics::version() that was checked for changes.
    std::optional<std::uint64_t> topics_version;
    /// A subscribed topic has partitioning=range, so the assignment also depends on the offsets.
    bool has_hash_ranges = false;
    /// For each subscription regex, the sorted names of the matching topics, as of topic metadata
    /// version `patterns_version` or later.
    std::map<std::string, std::vector<std::string>, std::less<>> patterns;
    std::optional<std::uint64_t> patterns_version;
    /// Patterns are not re-evaluated before this time, to avoid matching on every topic change.
    Instant patterns_fixed_until;
    Timetable::Slot slot;

    /// Returns true if the topics have changed and the refresh interval has passed.
    [[nodiscard]] bool are_patterns_due(const Now& now) const {
        return patterns_version != now.topics.version() && now.instant >= patterns_fixed_until;
    }

    [[nodiscard]] const Members& members() const { return members_; }
    [[nodiscard]] Members& members() { return members_; }
    [[nodiscard]] ConsumerMember* find(std::string_view member_id);
    [[nodiscard]] ConsumerMember* static_member(std::string_view instance_id);
    /// Returns the member with this id, creating it if needed.
    ConsumerMember& get(const std::string& member_id);
    void remove(const std::string& member_id);
    /// Changes the member's id. `new_id` must be unused.
    ConsumerMember& rename(ConsumerMember& member, const std::string& new_id);
    void set_profile(ConsumerMember& member, ConsumerMember::Profile profile);
    void set_progress(ConsumerMember& member, ConsumerMember::Progress progress);
    [[nodiscard]] std::size_t classic_count() const { return classic_count_; }
    /// Returns true if all classic members but `except` (may be null) share one of the protocols.
    [[nodiscard]] bool has_common_protocol(const ClassicProtocols& protocols,
                                           const ConsumerMember* except) const;
    /// Returns true if no member owns the partition or is still revoking it.
    [[nodiscard]] bool is_free(TopicId topic, std::int32_t partition) const {
        return !holders_.contains({topic, partition});
    }

    /// "Empty", "Assigning", "Reconciling" or "Stable", as Kafka names them.
    [[nodiscard]] std::string_view state() const;
    [[nodiscard]] bool is_reconciled(const ConsumerMember& member) const {
        return member.progress.state == MemberState::kStable &&
               member.progress.epoch == target_epoch;
    }
    /// Returns the member's subscribed topics, by name or by pattern, sorted. They need not exist.
    [[nodiscard]] std::vector<std::string_view> topics_of(const ConsumerMember& member) const;
    /// Returns, for each topic, whether a member is subscribed to it.
    [[nodiscard]] std::vector<bool> subscribed(const std::vector<std::string_view>& topics) const;

    [[nodiscard]] GroupRecord epoch_record() const;
    [[nodiscard]] GroupRecord target_epoch_record(Timestamp now) const;
    [[nodiscard]] GroupRecord profile_record(const ConsumerMember& member) const;
    [[nodiscard]] GroupRecord target_record(const ConsumerMember& member) const;
    [[nodiscard]] GroupRecord progress_record(const ConsumerMember& member) const;
    /// `pattern` must be a key of `patterns`.
    [[nodiscard]] GroupRecord pattern_record(const std::string& pattern, const Now& now,
                                             const GroupSettings& settings) const;
    void add_tombstones(const std::string& member_id, Effects& effects) const;
    /// Adds tombstones for the whole group, which must have no members.
    void add_tombstones(Effects& effects) const;

  private:
    struct Partition {
        TopicId topic;
        std::int32_t number = 0;
        bool operator==(const Partition&) const = default;
    };
    struct PartitionHash {
        std::size_t operator()(const Partition& partition) const {
            return IdHash()(partition.topic) ^
                   mix_bits(static_cast<std::uint64_t>(partition.number));
        }
    };
    void count(const HeldPartitions& partitions, int change);

    Members members_;
    std::map<std::string, std::string, std::less<>> static_members_;
    /// The number of members that hold each partition. More than one indicates corrupt records.
    std::unordered_map<Partition, int, PartitionHash> holders_;
    std::size_t classic_count_ = 0;
};

// Converts a member metadata record to a profile, dropping invalid fields.
[[nodiscard]] ConsumerMember::Profile profile_from_record(ConsumerGroupMemberMetadataValue&& value);
[[nodiscard]] ConsumerMember::Progress progress_from_record(
    const ConsumerGroupCurrentMemberAssignmentValue& value);
[[nodiscard]] PartitionSet target_from_record(
    const ConsumerGroupTargetAssignmentMemberValue& value);

/// Maps an empty string to nullopt. Clients and Kafka's records use it to mean "not set".
[[nodiscard]] std::optional<std::string> without_empty(std::optional<std::string> text);

/// Sorts the names and removes duplicates.
[[nodiscard]] std::vector<std::string> topic_list(std::vector<std::string> names);

}  // namespace dlog::coordination
