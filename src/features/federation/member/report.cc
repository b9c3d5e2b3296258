#include "federation/member/report.h"

#include <algorithm>

#include "base/hex.h"
#include "base/joined.h"
#include "base/json.h"
#include "base/time_text.h"
#include "federation/chain/actions.h"

namespace dlog::member {

namespace {

using std::to_string;

std::string time_json(std::int64_t time_ms) {
    return time_ms <= 0 ? "null" : json_string(utc_text(Timestamp{time_ms}));
}

std::string name_json(const std::string& name) {
    return name.empty() ? "null" : json_string(name);
}

/// An object with the map's keys, and the values that `json_of` returns.
std::string map_json(const auto& map, auto json_of) {
    const auto member_json = [&](const auto& entry) {
        return json_string(entry.first) + ':' + json_of(entry.second);
    };
    return '{' + joined(map, ",", member_json) + '}';
}

std::int64_t connected_power(const Member& member) {
    const chain::ValidatorSet& validators = member.state()->validators;
    std::int64_t power = 0;
    for (const auto& [key, own_power] : validators.validators) {
        const bool is_self = key == member.config().key.public_key();
        if (is_self || member.peers().find(key) != nullptr) power += own_power;
    }
    return power;
}

std::string_view activity_of(const Member& member) {
    if (member.agreement() == nullptr) return "halted";
    if (member.is_catching_up()) return "catching up";
    if (member.name().empty()) return "observing";
    if (!member.has_joined()) return "joining";
    if (!member.agreement()->is_validator()) return "without voting power";
    return member.is_abstaining() ? "abstaining" : "voting";
}

void add_problems(const Member& member, Now now, std::vector<std::string>& problems) {
    const chain::State& state = *member.state();
    const chain::Charter& charter = *state.charter;
    if (member.agreement() == nullptr) {
        problems.push_back("the federation requires version " + to_string(charter.version) +
                           " of its protocol: upgrade DLog");
        return;
    }
    const bool is_observer = member.name().empty();
    if (is_observer ? member.peers().links().empty()
                    : !state.validators.is_quorum(connected_power(member))) {
        problems.emplace_back(
            is_observer ? "no peer is connected"
                        : "the connected members have at most two thirds of the voting power");
        const std::string rejection = member.last_rejection();
        if (!rejection.empty()) problems.push_back("this process was rejected by " + rejection);
    }
    if (member.has_joined() && member.is_journal_ahead() && !member.has_peer_ahead()) {
        problems.push_back("this member has voted on later blocks, but no peer has block " +
                           to_string(state.height + 1));
    }
    if (member.is_abstaining()) {
        problems.emplace_back(
            "the journal lacks votes of this member, so it abstains until the others have decided "
            "a later block");
    }
    const Duration gap = now.instant - member.decided_at();
    if (gap.ms() > charter.idle_ms + charter.clock_drift_ms + 10 * charter.timeout_ms) {
        problems.push_back("no block was decided for " + to_string(gap.ms() / 1000) + " s");
    }
}

std::string value_json(const cometbft::Vote& vote) {
    return json_string(vote.value ? hex(*vote.value) : "nil");
}

/// A vote in the current round: a block's hash, "nil", or null.
std::string vote_json(const Member& member, const PublicKey& key, cometbft::VoteType type) {
    const auto index = member.state()->validators.find(key);
    if (member.agreement() == nullptr || !index) return "null";
    const bft::Machine& machine = member.agreement()->machine();
    const auto round = machine.rounds().find(machine.round());
    const cometbft::Vote* const vote =
        round == machine.rounds().end() ? nullptr : round->second.tally(type).find(*index);
    return vote == nullptr ? "null" : value_json(*vote);
}

std::string signed_json(const Member& member, const PublicKey& key) {
    if (!member.last_decision()) return "null";
    const auto& [executed, commit] = *member.last_decision();
    return json_bool(std::ranges::any_of(commit.signatures, [&](const auto& entry) {
        return executed->before->validators[entry.validator].key == key;
    }));
}

std::string member_json(const Member& member, const std::string& name) {
    const chain::State& state = *member.state();
    const chain::MemberTerms& terms = state.charter->members.at(name);
    const chain::MemberState& own = state.members.at(name);
    std::int64_t unbonding = 0;
    for (const auto& [time_ms, amount] : own.unbonding) unbonding += amount;
    const bool is_connected = name == member.name() || member.peers().find(terms.key) != nullptr;
    return json_object({{"name", json_string(name)},
                        {"key", json_string(hex(terms.key))},
                        {"address", name_json(member.peers().address_of(terms))},
                        {"connected", json_bool(is_connected)},
                        {"power", to_string(state.validators.power_of(terms.key))},
                        {"in_last_commit", signed_json(member, terms.key)},
                        {"prevote", vote_json(member, terms.key, cometbft::VoteType::kPrevote)},
                        {"precommit", vote_json(member, terms.key, cometbft::VoteType::kPrecommit)},
                        {"outbox_offset", to_string(own.outbox.next_offset)},
                        {"balance", to_string(state.accounts.at(name).balance)},
                        {"bonded", to_string(own.bonded)},
                        {"unbonding", to_string(unbonding)}});
}

std::string proposal_json(const chain::State& state, std::int64_t id,
                          const chain::CharterProposal& proposal) {
    return json_object({{"id", to_string(id)},
                        {"proposer", json_string(proposal.proposer)},
                        {"changes", map_json(proposal.changes, json_string)},
                        {"votes", map_json(proposal.votes, json_bool)},
                        {"support", to_string(chain::support_of(state, proposal))},
                        {"expires", time_json(proposal.expires_ms)},
                        {"effective", time_json(proposal.effective_ms.value_or(0))}});
}

std::string misbehavior_json(const chain::Misbehavior& misbehavior) {
    const auto& [first, second] = misbehavior.evidence;
    const bool is_prevote = first.type == cometbft::VoteType::kPrevote;
    return json_object({{"member", json_string(misbehavior.member)},
                        {"height", to_string(first.height)},
                        {"round", to_string(first.round)},
                        {"type", json_string(is_prevote ? "prevote" : "precommit")},
                        {"values", json_array({value_json(first), value_json(second)})},
                        {"block", to_string(misbehavior.height)},
                        {"slashed", to_string(misbehavior.slashed)}});
}

Round round_of(const Member& member) {
    return member.agreement() == nullptr ? 0 : member.agreement()->machine().round();
}

}  // namespace

std::string status_json(const Member& member, Now now, std::vector<std::string> problems) {
    const chain::State& state = *member.state();
    add_problems(member, now, problems);
    const auto proposer = state.validators.find(state.proposer);
    const auto json_of_member = [&](const auto& one) { return member_json(member, one.first); };
    const auto json_of_proposal = [&](const auto& one) {
        return proposal_json(state, one.first, one.second);
    };
    const bool has_work = state.charter->mechanism == chain::Mechanism::kWork;
    return json_object(
        {{"topic", json_string(state.charter->topic)},
         {"federation", json_string(state.chain_id)},
         {"consensus", json_string(chain::name_of(state.charter->mechanism))},
         {"reported", time_json(now.wall.ms)},
         {"member", name_json(member.name())},
         {"state", json_string(activity_of(member))},
         {"problems", json_array(problems, json_string)},
         {"height", to_string(state.height)},
         {"round", to_string(round_of(member))},
         {"block_hash", json_string(hex(state.last_block))},
         {"block_time", time_json(state.time_ms)},
         {"proposer",
          name_json(proposer ? state.charter->name_of(state.validators[*proposer].key) : "")},
         {"end_offset", to_string(member.stored_state()->end_offset)},
         {"peers", to_string(member.peers().links().size())},
         {"total_power", to_string(state.validators.total_power())},
         {"difficulty", has_work ? to_string(state.work.difficulty) : "null"},
         {"members", json_array(state.charter->members, json_of_member)},
         {"proposals", json_array(state.proposals, json_of_proposal)},
         {"evidence", json_array(state.misbehaviors, misbehavior_json)},
         {"settings", map_json(state.charter->settings, json_string)}});
}

std::string status_metrics(const Member& member, Now now, std::vector<std::string> problems) {
    const chain::State& state = *member.state();
    add_problems(member, now, problems);
    std::string text;
    const auto add = [&](const std::string& suffix, std::string_view help, std::int64_t value) {
        const std::string name = "dlog_federation_" + suffix;
        text += "# HELP " + name + ' ' + std::string(help) + "\n# TYPE " + name + " gauge\n" +
                name + "{topic=\"" + state.charter->topic + "\"} " + to_string(value) + '\n';
    };
    add("height", "The last decided block.", state.height);
    add("round", "The round of the next block.", round_of(member));
    add("block_timestamp_seconds", "The time of the last block.", state.time_ms / 1000);
    add("end_offset", "The end offset of the topic.", member.stored_state()->end_offset);
    add("peers", "The connected members and observers.", std::ssize(member.peers().links()));
    add("power", "The total voting power.", state.validators.total_power());
    add("connected_power", "The voting power of the connected members.", connected_power(member));
    add("evidence_height", "The last block with evidence of conflicting votes.",
        state.misbehaviors.empty() ? 0 : state.misbehaviors.back().height);
    add("problems", "The problems that the status lists.", std::ssize(problems));
    return text;
}

}  // namespace dlog::member
