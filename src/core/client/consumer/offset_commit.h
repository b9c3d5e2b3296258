/// The fields that OffsetCommit and TxnOffsetCommit share.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/admin/groups.h"

namespace dlog::client {

/// Fills in the group, the committing member and the offsets. Consecutive offsets of one topic
/// share an entry.
template <class Request>
void set_commit(Request& request, std::string group, const Committer& committer,
                std::vector<CommittedOffset> offsets) {
    request.group_id = std::move(group);
    request.member_id = committer.member_id;
    request.group_instance_id = committer.instance_id;
    request.generation_id_or_member_epoch = committer.generation;
    for (CommittedOffset& one : offsets) {
        if (request.topics.empty() || request.topics.back().name != one.topic) {
            request.topics.emplace_back().name = std::move(one.topic);
        }
        request.topics.back().partitions.push_back({.partition_index = one.partition,
                                                    .committed_offset = one.offset.value,
                                                    .committed_metadata = std::move(one.metadata)});
    }
}

}  // namespace dlog::client
