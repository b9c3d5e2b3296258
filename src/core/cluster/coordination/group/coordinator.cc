#include "coordination/group/coordinator.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/hex.h"
#include "coordination/group/coordinator_state.h"
#include "coordination/group/decoded_record.h"
#include "coordination/group/records.h"

namespace dlog::coordination {

namespace {

using protocol::ErrorCode;

/// Omits the group id, which the response already has and which could make the string too long.
constexpr std::string_view kUnknownGroup = "The group does not exist.";

/// An empty filter matches everything. The comparison is case-insensitive.
bool passes(const std::vector<std::string>& filter, std::string_view value) {
    return filter.empty() || std::ranges::any_of(filter, [&](const std::string& each) {
               return equal_ignoring_case(each, value);
           });
}

}  // namespace

std::string make_member_id(std::string_view prefix, Random& random) {
    // A member id must fit the two-byte length prefix of a record string.
    constexpr std::size_t kPrefixBytesMax = 32'000;
    const std::uint64_t high = (random.next() & ~0xf000ULL) | 0x4000;
    const std::uint64_t low = (random.next() & ~(0xc000ULL << 48)) | (0x8000ULL << 48);
    std::string uuid = hex(high, 16) + hex(low, 16);
    for (const std::size_t at : {20U, 16U, 12U, 8U, 0U}) uuid.insert(at, 1, '-');
    return std::string(prefix.substr(0, kPrefixBytesMax)) + uuid;
}

Coordinator::Coordinator(GroupSettings settings, std::uint64_t seed)
    : state_(std::make_unique<State>(std::move(settings), seed)) {}
Coordinator::~Coordinator() = default;

std::expected<void, std::string> Coordinator::replay(ByteView key, bool is_tombstone,
                                                     ByteView value,
                                                     std::optional<ProducerId> producer) {
    auto record = decode_record(key, is_tombstone ? std::nullopt : std::optional(value));
    if (!record) return std::unexpected(std::move(record.error()));
    using OffsetCommit = Decoded<OffsetCommitKey, OffsetCommitValue>;
    if (auto* const offset = std::get_if<OffsetCommit>(&*record);
        producer && offset != nullptr && offset->value) {
        state_->replay_pending(*offset, *producer);
        return {};
    }
    std::visit([this](auto& each) { state_->fold(each); }, *record);
    return {};
}

void Coordinator::replay_end(ProducerId producer, bool is_commit) {
    state_->end_transaction(producer, is_commit);
}

void Coordinator::State::fold(Decoded<OffsetCommitKey, OffsetCommitValue>& record) {
    const OffsetCommitKey& key = record.key;
    if (record.value) {
        offsets.put(key.group, key.topic, key.partition, offset_from_record(*record.value));
        pending.outdate(key.group, key.topic, key.partition);
    } else {
        offsets.remove(key.group, key.topic, key.partition);
        pending.remove(key.group, key.topic, key.partition);
    }
}

void Coordinator::State::replay_pending(Decoded<OffsetCommitKey, OffsetCommitValue>& record,
                                        ProducerId producer) {
    const OffsetCommitKey& key = record.key;
    pending.put(producer, key.group, key.topic, key.partition, offset_from_record(*record.value));
}

void Coordinator::State::fold(Decoded<GroupMetadataKey, GroupMetadataValue>& record) {
    if (record.value) {
        classic.put(ClassicGroup::from_record(std::move(record.key.group), *record.value));
    } else if (ClassicGroup* const group = classic.find(record.key.group)) {
        classic.erase(*group);
    }
}

Effects Coordinator::begin(const Now& now) {
    DLOG_ASSERT(state_->next_expiry == kNever);
    Effects effects;
    Step step{now, state_->settings, state_->random, effects, state_->offsets};
    state_->resolve_type_conflicts();
    // A group that only has committed offsets has no metadata record.
    const auto create_unless_known = [&](const std::string& group_id) {
        const bool is_known = state_->classic.find(group_id) != nullptr ||
                              state_->consumer.find(group_id) != nullptr ||
                              state_->managed.contains(group_id);
        if (!is_known) state_->classic.create(group_id);
    };
    for (const auto& [group_id, topics] : state_->offsets.groups()) create_unless_known(group_id);
    for (const std::string& group_id : state_->pending.group_ids()) create_unless_known(group_id);
    state_->classic.begin_sessions(step);
    state_->consumer.begin_sessions(step);
    for (const auto& [group_id, group] : state_->managed) group->begin(step);
    state_->next_expiry = step.after(state_->settings.offsets_check_interval);
    effects.wake_at = std::min(state_->timetable.earliest(), state_->next_expiry);
    return effects;
}

Effects Coordinator::step(const Now& now, const Input& input) {
    Effects effects;
    Step step{now, state_->settings, state_->random, effects, state_->offsets};
    std::visit([&](const auto& each) { state_->handle(step, each); }, input);
    effects.wake_at = std::min(state_->timetable.earliest(), state_->next_expiry);
    return effects;
}

void Coordinator::set_settings(const GroupSettings& settings) {
    state_->settings = settings;
}

GroupCounts Coordinator::counts() const {
    GroupCounts counts{
        .groups = state_->classic.groups().size() + state_->consumer.groups().size() +
                  state_->managed.size(),
        .offsets = state_->offsets.count(),
        .rebalances = state_->classic.completed_rebalances() + state_->consumer.rebalances()};
    for (const auto& [group_id, group] : state_->classic.groups()) {
        counts.members += group->members().size();
    }
    for (const auto& [group_id, group] : state_->consumer.groups()) {
        counts.members += group->members().size();
    }
    for (const auto& [group_id, group] : state_->managed) counts.members += group->member_count();
    return counts;
}

std::vector<GroupOverview> Coordinator::outlines() const {
    std::vector<GroupOverview> all;
    const Offsets& offsets = state_->offsets;
    for (const auto& [id, group] : state_->classic.groups()) {
        all.push_back(
            {id, group_state_name(group->state), group->members().size(), offsets.find(id)});
    }
    for (const auto& [id, group] : state_->consumer.groups()) {
        all.push_back({id, group->state(), group->members().size(), offsets.find(id)});
    }
    for (const auto& [id, group] : state_->managed) {
        all.push_back({id, group->state(), group->member_count(), offsets.find(id)});
    }
    return all;
}

/// Only corrupt records give a group two types. Of a classic and a consumer group, the one with
/// members is kept. Either replaces a managed group.
void Coordinator::State::resolve_type_conflicts() {
    std::vector<std::string> twins;
    for (const auto& [group_id, group] : consumer.groups()) {
        if (classic.find(group_id) != nullptr) twins.push_back(group_id);
    }
    for (const std::string& group_id : twins) {
        ConsumerGroup& group = *consumer.find(group_id);
        if (group.members().empty()) {
            consumer.erase(group);
        } else {
            classic.erase(*classic.find(group_id));
        }
    }
    std::erase_if(managed, [&](const auto& entry) {
        return classic.find(entry.first) != nullptr || consumer.find(entry.first) != nullptr;
    });
}

void Coordinator::State::handle(Step& step, const Tick&) {
    const Instant now = step.now.instant;
    while (const auto group_id = timetable.due(now)) {
        if (ClassicGroup* const group = classic.find(*group_id)) {
            classic.expire_sessions(step, *group);
            continue;
        }
        if (ManagedGroup* const group = find_managed(*group_id)) {
            group->check_deadlines(step);
            continue;
        }
        ConsumerGroup* const group = consumer.find(*group_id);
        DLOG_ASSERT(group != nullptr, *group_id);
        consumer.expire_sessions(step, *group);
        downgrade_if_due(step, *group_id);
    }
    if (next_expiry <= now) expire_offsets(step);
}

void Coordinator::State::handle(Step& step, const Join& join) {
    if (!yield_to_consumers(step, join.request.group_id)) {
        protocol::JoinGroupResponse rejection;
        rejection.error_code = ErrorCode::kInconsistentGroupProtocol;
        rejection.generation_id = -1;
        rejection.protocol_name = "";
        return step.reply(join.ticket, std::move(rejection));
    }
    ConsumerGroup* const group = consumer.find(join.request.group_id);
    if (group != nullptr && !group->members().empty()) {
        consumer.join(step, *group, join);
        // A static member may have switched from the consumer protocol to the classic one.
        return downgrade_if_due(step, join.request.group_id);
    }
    // An empty consumer group is converted to a classic group.
    if (group != nullptr) timetable.forget(group->id, group->slot);
    classic.join(step, join);
    if (group == nullptr || classic.find(group->id) == nullptr) return;
    group->add_tombstones(step.effects);
    consumer.erase(*group);
}

void Coordinator::State::handle(Step& step, const Leave& leave) {
    ConsumerGroup* const group = consumer.find(leave.request.group_id);
    if (group == nullptr) return classic.leave(step, leave);
    consumer.leave(step, *group, leave);
    downgrade_if_due(step, leave.request.group_id);
}

void Coordinator::State::handle(Step& step, const Sync& sync) {
    ConsumerGroup* const group = consumer.find(sync.request.group_id);
    if (group != nullptr) return consumer.sync(step, *group, sync);
    classic.sync(step, sync);
}

void Coordinator::State::handle(Step& step, const Heartbeat& beat) {
    ConsumerGroup* const group = consumer.find(beat.request.group_id);
    if (group != nullptr) return consumer.beat(step, *group, beat);
    classic.beat(step, beat);
}

void Coordinator::State::handle(Step& step, const ConsumerHeartbeat& beat) {
    const auto& request = beat.request;
    protocol::ConsumerGroupHeartbeatResponse rejection;
    if (auto found = ConsumerGroups::check(step.settings, request)) {
        rejection.error_code = found->code;
        rejection.error_message = std::move(found->message);
        return step.reply(beat.ticket, std::move(rejection));
    }
    const bool joins = request.member_epoch == kJoiningEpoch;
    const bool is_managed = joins && !yield_to_consumers(step, request.group_id);
    ClassicGroup* const group = classic.find(request.group_id);
    if (is_managed || (group != nullptr && !(joins && upgrade(step, *group, request)))) {
        rejection.error_code = ErrorCode::kGroupIdNotFound;
        rejection.error_message = "The group is not a consumer group.";
        return step.reply(beat.ticket, std::move(rejection));
    }
    consumer.beat(step, beat);
    downgrade_if_due(step, request.group_id);
}

void Coordinator::State::handle(Step& step, const Describe& describe) {
    std::vector<Buffer> backing;
    if (const ClassicGroup* const group = classic.find(describe.group_id)) {
        auto found = ClassicGroups::describe(*group, backing);
        return step.reply(describe.ticket, std::move(found), std::move(backing));
    }
    protocol::DescribeGroupsResponse::DescribedGroup unknown;
    unknown.group_id = describe.group_id;
    unknown.group_state = "Dead";
    unknown.error_code = ErrorCode::kGroupIdNotFound;
    unknown.error_message = kUnknownGroup;
    step.reply(describe.ticket, std::move(unknown));
}

void Coordinator::State::handle(Step& step, const List& list) {
    protocol::ListGroupsResponse response;
    const auto add = [&](std::string_view type, const std::string& group_id, std::string_view state,
                         std::string_view protocol_type) {
        if (!passes(list.request.types_filter, type)) return;
        if (!passes(list.request.states_filter, state)) return;
        auto& out = response.groups.emplace_back();
        out.group_id = group_id;
        out.protocol_type = protocol_type;
        out.group_state = state;
        out.group_type = type;
    };
    for (const auto& [group_id, group] : classic.groups()) {
        const std::string_view protocol_type =
            group->protocol_type ? std::string_view(*group->protocol_type) : std::string_view();
        add("classic", group_id, group_state_name(group->state), protocol_type);
    }
    for (const auto& [group_id, group] : consumer.groups()) {
        add("consumer", group_id, group->state(), "consumer");
    }
    for (const auto& [group_id, group] : managed) {
        add(group->type(), group_id, group->state(), group->type());
    }
    step.reply(list.ticket, std::move(response));
}

void Coordinator::State::handle(Step& step, const Delete& remove) {
    protocol::DeleteGroupsResponse::DeletableGroupResult result;
    result.group_id = remove.group_id;
    ClassicGroup* const group = classic.find(remove.group_id);
    ConsumerGroup* const consumer_group = consumer.find(remove.group_id);
    const ManagedGroup* const managed_group = find_managed(remove.group_id);
    if (group == nullptr && consumer_group == nullptr && managed_group == nullptr) {
        result.error_code = ErrorCode::kGroupIdNotFound;
        result.error_message = kUnknownGroup;
    } else if ((group != nullptr && group->state != GroupState::kEmpty) ||
               (consumer_group != nullptr && !consumer_group->members().empty()) ||
               (managed_group != nullptr && managed_group->member_count() > 0)) {
        result.error_code = ErrorCode::kNonEmptyGroup;
        result.error_message = "The group still has members.";
    } else {
        offsets.remove_group(remove.group_id, step.effects);
        pending.remove_group(remove.group_id, step.effects);
        if (group != nullptr) {
            step.effects.records.push_back(tombstone(GroupMetadataKey{.group = result.group_id}));
            classic.erase(*group);
        } else if (managed_group != nullptr) {
            managed_group->add_tombstones(step.effects);
            managed.erase(result.group_id);
        } else {
            consumer_group->add_tombstones(step.effects);
            consumer.erase(*consumer_group);
        }
    }
    step.reply(remove.ticket, std::move(result));
}

void Coordinator::State::handle(Step& step, const ConsumerDescribe& describe) {
    if (const ConsumerGroup* const group = consumer.find(describe.group_id)) {
        return step.reply(describe.ticket, ConsumerGroups::describe(step, *group));
    }
    protocol::ConsumerGroupDescribeResponse::DescribedGroup response;
    response.group_id = describe.group_id;
    response.error_code = ErrorCode::kGroupIdNotFound;
    response.error_message = classic.find(describe.group_id) == nullptr
                                 ? kUnknownGroup
                                 : "The group is not a consumer group.";
    step.reply(describe.ticket, std::move(response));
}

}  // namespace dlog::coordination
