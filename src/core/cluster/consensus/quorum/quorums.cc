#include "consensus/quorum/quorums.h"

namespace dlog::consensus {

namespace {

std::size_t count_of(const Voters& voters, std::span<const NodeId> nodes) {
    return static_cast<std::size_t>(std::ranges::count_if(
        voters.members, [&](const Voter& one) { return std::ranges::count(nodes, one.node) > 0; }));
}

bool has_quorum(const Voters& voters, std::span<const NodeId> granted) {
    return voters.empty() || count_of(voters, granted) >= voters.election_quorum();
}

}  // namespace

bool is_election_quorum(const Configuration& configuration, std::span<const NodeId> nodes) {
    DLOG_ASSERT(!configuration.voters.empty());
    return has_quorum(configuration.voters, nodes) && has_quorum(configuration.outgoing, nodes);
}

bool is_elected(const Configuration& configuration, const Votes& votes) {
    const auto has_all_records = [&](const Voters& voters) {
        return has_quorum(voters, votes.intact) ||
               count_of(voters, votes.responded) == voters.members.size();
    };
    return is_election_quorum(configuration, votes.granted) &&
           has_all_records(configuration.voters) && has_all_records(configuration.outgoing);
}

}  // namespace dlog::consensus
