// Estimates the memory of each group.
#include "coordination/group/coordinator_state.h"

namespace dlog::coordination {

namespace {

/// Share groups and streams groups bound their members and topologies themselves.
constexpr std::size_t kManagedBytes = 64 << 10;

std::size_t memory_of(const ClassicGroup& group) {
    std::size_t bytes = group.content_bytes() + group.protocol_type.value_or("").size();
    for (const auto& [id, member] : group.members())
        bytes += kEntityBytes + member.assignment.size();
    for (const auto& [id, deadline] : group.pending) bytes += kItemBytes + id.size();
    return bytes;
}

std::size_t memory_of(const ConsumerGroup& group) {
    std::size_t bytes = 0;
    for (const auto& [id, member] : group.members()) {
        const ConsumerMember::Profile& profile = member.profile;
        bytes += kEntityBytes + 2 * id.size() + profile.client_id.size();
        for (const auto* const text : {&profile.instance_id, &profile.rack_id, &profile.pattern})
            if (*text) bytes += (*text)->size();
        for (const std::string& topic : profile.topics) bytes += sizeof(std::string) + topic.size();
        for (const auto& [topic, held] : member.progress.assigned)
            bytes += kItemBytes * held.size();
        if (!profile.classic) continue;
        for (const ClassicProtocol& one : profile.classic->protocols)
            bytes += kItemBytes + one.name.size() + one.metadata.size();
    }
    return bytes;
}

std::size_t memory_of(const Offsets::Topics& topics) {
    std::size_t bytes = 0;
    for (const auto& [topic, partitions] : topics) {
        bytes += kItemBytes + topic.size();
        for (const auto& [partition, offset] : partitions)
            bytes += kItemBytes + offset.metadata.size();
    }
    return bytes;
}

std::size_t memory_of(const PendingOffsets::Producers& producers) {
    std::size_t bytes = 0;
    for (const auto& [producer, partitions] : producers) {
        for (const auto& [key, pending] : partitions)
            bytes += kItemBytes + key.first.size() + pending.offset.metadata.size();
    }
    return bytes;
}

}  // namespace

void Coordinator::measure_memory(const MemoryAccounts& accounts) const {
    const auto add = [&](const auto& groups, auto measure) {
        for (const auto& [id, group] : groups)
            if (std::size_t* const sum = accounts(id))
                *sum += kEntityBytes + id.size() + measure(group);
    };
    add(state_->classic.groups(), [](const auto& group) { return memory_of(*group); });
    add(state_->consumer.groups(), [](const auto& group) { return memory_of(*group); });
    add(state_->managed,
        [](const auto& group) { return kManagedBytes * (1 + group->member_count()); });
    add(state_->offsets.groups(), [](const auto& topics) { return memory_of(topics); });
    add(state_->pending.groups(), [](const auto& producers) { return memory_of(producers); });
}

}  // namespace dlog::coordination
