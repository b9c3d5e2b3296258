/// A classic group: its members, the protocols that they have in common, its generation.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "coordination/group/deadlines.h"
#include "coordination/group/input.h"
#include "coordination/group/records.h"

namespace dlog::coordination {

enum class GroupState : std::uint8_t {
    kEmpty,                ///< No members, but possibly committed offsets.
    kPreparingRebalance,   ///< Waits for members to join.
    kCompletingRebalance,  ///< All have joined; waits for the leader's assignment.
    kStable,
};
/// Returns Kafka's name for the state.
[[nodiscard]] std::string_view group_state_name(GroupState state);

struct ClassicProtocol {
    std::string name;
    Buffer metadata;

    bool operator==(const ClassicProtocol& other) const {
        return name == other.name && as_text(metadata.view()) == as_text(other.metadata.view());
    }
};
using ClassicProtocols = std::vector<ClassicProtocol>;
/// Copies the protocols. If a name repeats, only its first protocol is kept.
[[nodiscard]] ClassicProtocols copy_protocols(
    const std::vector<protocol::JoinGroupRequest::JoinGroupRequestProtocol>& protocols);

/// The overhead of length prefixes and integers for each string in a record.
inline constexpr std::size_t kClassicFieldBytes = 16;

/// Returns an upper bound on the size of the protocols in a record.
[[nodiscard]] std::size_t content_bytes(
    const std::vector<protocol::JoinGroupRequest::JoinGroupRequestProtocol>& protocols);

struct ClassicMember {
    std::string id;
    std::optional<std::string> instance_id;  ///< Set for static members (KIP-345).
    std::string client_id;
    std::string client_host;
    Duration rebalance_timeout;
    Duration session_timeout;
    ClassicProtocols protocols;  ///< In order of preference.
    Buffer assignment;
    std::optional<Ticket> joining;  ///< The pending JoinGroup; see set_joining().
    std::optional<Ticket> syncing;  ///< The pending SyncGroup.
    bool has_synced = false;        ///< The member has sent SyncGroup in this generation.
    /// The member has had no JoinGroup response yet, so it cannot send heartbeats.
    bool is_new = false;
    Instant deadline = kNever;      ///< When the member expires.
    std::size_t counted_bytes = 0;  ///< This member's share of the group's content_bytes().

    [[nodiscard]] bool is_static() const { return instance_id.has_value(); }
    /// Returns an empty buffer if the member does not support the protocol.
    [[nodiscard]] Buffer metadata(std::string_view protocol) const;
    [[nodiscard]] bool has_same(
        const std::vector<protocol::JoinGroupRequest::JoinGroupRequestProtocol>& others) const;
};

/// Holds only the group's state. The protocol logic is in classic_groups.h.
class ClassicGroup {
  public:
    using Members = std::map<std::string, ClassicMember, std::less<>>;

    explicit ClassicGroup(std::string group_id) : id(std::move(group_id)) {}

    const std::string id;
    GroupState state = GroupState::kEmpty;
    std::int32_t generation = 0;
    /// Unset if offsets were committed but no member ever joined.
    std::optional<std::string> protocol_type;
    std::optional<std::string> protocol_name;
    std::optional<std::string> leader;
    Timestamp state_since = kNoTimestamp;
    /// Member ids issued with MEMBER_ID_REQUIRED (KIP-394), and their expiry times.
    std::map<std::string, Instant, std::less<>> pending;

    Instant join_at = kNever;  ///< When the join phase ends, even if members are missing.
    Instant sync_at = kNever;  ///< When members that have not synced are removed.
    /// True during the initial rebalance of an empty group, which waits for more members.
    bool is_first = false;
    bool has_newcomer = false;  ///< A member joined since the initial rebalance was last delayed.
    Duration delay_remaining;   ///< How much longer the initial rebalance may be delayed.
    Timetable::Slot slot;

    [[nodiscard]] const Members& members() const { return members_; }
    [[nodiscard]] Members& members() { return members_; }
    [[nodiscard]] ClassicMember* find(std::string_view member_id);
    /// Returns the member id for this instance id, or null.
    [[nodiscard]] const std::string* static_member(std::string_view instance_id) const;
    /// Validates a member's ids as Kafka does: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID or NONE.
    [[nodiscard]] protocol::ErrorCode check_member(
        std::string_view member_id, const std::optional<std::string>& instance_id) const;

    /// The first member sets the protocol type and becomes the leader.
    ClassicMember& add(ClassicMember member, std::string_view type);
    /// The member must have no pending requests. If it was the leader, another member takes over.
    void remove(std::string_view member_id);
    void set_protocols(ClassicMember& member, ClassicProtocols protocols);
    void set_joining(ClassicMember& member, std::optional<Ticket> ticket);
    /// Gives a static member a new member id.
    ClassicMember& rename(const std::string& old_id, const std::string& new_id);

    [[nodiscard]] bool supports(
        std::string_view type,
        const std::vector<protocol::JoinGroupRequest::JoinGroupRequestProtocol>& protocols) const;
    /// Each member votes for its first protocol that all members support. The group must not be
    /// empty.
    [[nodiscard]] std::string elect_protocol() const;
    /// Picks a member that has joined, preferably the current leader. Returns false if none has.
    [[nodiscard]] bool elect_leader();
    [[nodiscard]] std::size_t joining_count() const { return joining_count_; }
    [[nodiscard]] bool have_all_joined() const {
        return joining_count_ == members_.size() && pending.empty();
    }
    [[nodiscard]] bool leads(std::string_view member_id) const { return leader == member_id; }
    /// An upper bound on the size of the members in the group's record, excluding assignments.
    [[nodiscard]] std::size_t content_bytes() const { return content_bytes_; }
    /// Returns the longest rebalance timeout of any member.
    [[nodiscard]] Duration rebalance_timeout() const;
    void enter(GroupState next, Timestamp now);

    /// Returns, for each topic, whether a member may be subscribed to it.
    [[nodiscard]] std::vector<bool> subscribed(const std::vector<std::string_view>& topics) const;

    /// Builds the group's metadata record. The group must be empty or stable.
    [[nodiscard]] GroupRecord record() const;
    /// Rebuilds a group from its metadata record. Tolerates any corrupt field values.
    [[nodiscard]] static std::unique_ptr<ClassicGroup> from_record(std::string group_id,
                                                                   const GroupMetadataValue& value);

  private:
    void count(const ClassicMember& member, int change);
    void count_bytes(ClassicMember& member, std::size_t bytes);

    Members members_;
    std::map<std::string, std::string, std::less<>> static_members_;
    /// The number of members that support each protocol.
    std::map<std::string, std::size_t, std::less<>> supporters_;
    std::size_t joining_count_ = 0;
    std::size_t content_bytes_ = 0;
};

}  // namespace dlog::coordination
