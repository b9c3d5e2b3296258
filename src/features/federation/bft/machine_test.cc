#include "federation/bft/machine.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>
#include <vector>

#include "base/random.h"
#include "base/testing_environment.h"

namespace dlog::bft {

namespace {

using cometbft::kNoRound;
using enum VoteType;

constexpr Hash kA = {1};
constexpr Hash kB = {2};

/// The machine checks no signatures, so the validators need no keys.
ValidatorSet with_powers(const std::vector<std::int64_t>& powers) {
    ValidatorSet set;
    for (const std::int64_t power : powers) set.validators.push_back({{}, power});
    return set;
}

/// Validator 3 of four, which first proposes in round 3.
struct Scenario {
    Scenario() : machine({with_powers({1, 1, 1, 1}), 0, 3}) {
        for (const Hash& value : {kA, kB}) step(Available{value});
        step(Start{});
    }

    Effects step(const Input& input) { return machine.step(now, input); }
    Effects vote(VoteType type, Round round, Choice value, std::vector<ValidatorIndex> from) {
        std::vector<Vote> votes;
        for (const ValidatorIndex index : from) votes.push_back({type, 1, round, value, index});
        return step(Voted{votes});
    }
    void lock_on_a_and_enter_round_1() {
        step(Proposed{0, kNoRound, kA});
        REQUIRE(vote(kPrevote, 0, kA, {0, 1, 2}).casts.at(0).value == kA);
        vote(kPrecommit, 0, {}, {0, 1, 2});
        REQUIRE(machine.round() == 1);
    }

    Instant now;
    Machine machine;
};

TEST_CASE("a quorum of precommits decides a block only once it is available (line 49)") {
    Scenario s;
    const Hash unknown = {9};
    s.vote(kPrecommit, 0, unknown, {0, 1, 2});
    CHECK(!s.machine.decided_round());
    CHECK(s.machine.needs(unknown));
    s.step(Available{unknown});
    CHECK(s.machine.decided_round() == 0);
}

TEST_CASE(
    "a locked validator rejects a new block (line 23), but follows a later quorum (line 29)") {
    Scenario s;
    s.lock_on_a_and_enter_round_1();
    CHECK(s.step(Proposed{1, kNoRound, kB}).casts.at(0).value == std::nullopt);
    s.vote(kPrecommit, 1, {}, {0, 1, 2});
    CHECK(s.step(Proposed{2, 1, kB}).casts.empty());
    CHECK(s.vote(kPrevote, 1, kB, {0, 1, 2}).casts.at(0).value == kB);
}

TEST_CASE("a proposer proposes its valid value again (line 15)") {
    Scenario s;
    s.lock_on_a_and_enter_round_1();
    const auto proposed = s.vote(kPrevote, 3, {}, {0, 1}).propose;
    CHECK(std::tuple(proposed->round, proposed->valid_round, proposed->value) ==
          std::tuple(3, 0, kA));
}

TEST_CASE("one validator's votes in future rounds neither move the round nor use memory") {
    Scenario s;
    for (Round round = 2; round < 100'000; ++round) s.vote(kPrevote, round, kA, {0});
    s.vote(kPrevote, INT32_MAX, kA, {0});
    CHECK(s.machine.round() == 0);
    CHECK(s.machine.rounds().size() == 1);
    s.vote(kPrevote, 7, kA, {1});
    CHECK(s.machine.round() == 7);
}

TEST_CASE("a validator in a later round counts towards the timeouts of this one") {
    Scenario s;
    s.vote(kPrecommit, 0, {}, {1, 3});
    s.vote(kPrevote, 1, {}, {2});
    s.now = s.now + milliseconds(250);
    s.step(Tick{});
    CHECK(s.machine.round() == 1);
}

TEST_CASE("a quorum overrides a conflicting vote that came first, and exposes its signer") {
    Scenario s;
    s.vote(kPrecommit, 0, kB, {0});
    CHECK(s.vote(kPrecommit, 0, kA, {0}).equivocations.size() == 1);
    s.vote(kPrecommit, 0, kA, {1, 2});
    CHECK(!s.machine.decided_round());
    s.vote(kPrecommit, 0, kA, {0, 1, 2});
    CHECK(s.machine.decided_round() == 0);
}

/// One height under an adversary that controls the network and just under a third of the power.
/// It loses most messages, restarts correct validators, and tells each whatever confirms its own
/// view. Then the faulty validators fall silent, and the correct ones exchange what they have.
class AdversarialRun {
  public:
    explicit AdversarialRun(std::uint64_t seed) : random_(seed) {
        std::vector<std::int64_t> powers(random_.chance(3, 4) ? 4 : 4 + random_.below(4), 1);
        if (random_.chance(1, 4))
            std::ranges::generate(powers, [&] { return random_.between(2, 3); });
        validators_ = with_powers(powers);
        first_proposer_ = static_cast<ValidatorIndex>(random_.below(powers.size()));
        std::int64_t faulty_power = 0;
        for (ValidatorIndex i = 0; i < powers.size(); ++i) {
            if (3 * (faulty_power + powers[i]) < validators_.total_power()) {
                faulty_power += powers[i];
                faulty_.push_back(i);
            } else {
                correct_.push_back({i});
            }
        }
        for (Correct& one : correct_) restart(one);
    }

    /// Returns the violated property, or an empty string.
    std::string run() {
        for (int i = 0; i < 600 && violation_.empty(); ++i) misbehave();
        for (int i = 0; i < 400 && violation_.empty() && !have_all_decided(); ++i) exchange();
        if (violation_.empty() && !have_all_decided()) violation_ = "termination";
        return violation_;
    }

  private:
    struct Correct {
        ValidatorIndex index = 0;
        std::unique_ptr<Machine> machine = nullptr;
        /// The durable state.
        std::vector<Vote> votes = {};
        std::vector<Vote> lock = {};
        Round proposed_round = kNoRound;
    };

    void restart(Correct& one) {
        one.machine = std::make_unique<Machine>(Config{validators_, first_proposer_, one.index},
                                                one.votes, one.proposed_round);
        for (const Vote& vote : std::vector(one.votes)) feed(one, Voted{{&vote, 1}});
        if (!one.lock.empty()) give(one, one.lock);
        feed(one, Start{});
    }

    void feed(Correct& one, const Input& input) {
        const Effects effects = one.machine->step(now_, input);
        std::vector<Vote> cast;
        for (const auto& [type, round, value] : effects.casts) {
            const auto is_same_step = [&](const Vote& v) {
                return v.round == round && v.type == type;
            };
            if (std::ranges::any_of(one.votes, is_same_step)) violation_ = "one vote per step";
            one.votes.push_back(cast.emplace_back(Vote{type, 1, round, value, one.index}));
            if (type == kPrecommit && value)
                one.lock = one.machine->rounds().at(round).prevotes.certificate();
        }
        if (const auto& propose = effects.propose) {
            if (propose->round <= one.proposed_round) violation_ = "one proposal per round";
            one.proposed_round = propose->round;
            const Hash fresh = {3, one.index, static_cast<std::uint8_t>(propose->round)};
            proposals_[propose->round] = {propose->round, propose->valid_round,
                                          propose->value.value_or(fresh)};
            give(one, proposals_[propose->round]);
        }
        for (const Vote& vote : cast) feed(one, Voted{{&vote, 1}});
        if (const auto round = one.machine->decided_round()) {
            const Choice value = one.machine->rounds().at(*round).precommits.block();
            if (decided_ && decided_ != value) violation_ = "agreement";
            decided_ = value;
        }
    }

    void give(Correct& one, const Proposed proposal) {
        if (!one.machine->is_near(proposal.round)) return;
        feed(one, Available{proposal.value});
        feed(one, proposal);
    }
    void give(Correct& one, const std::vector<Vote> votes) {
        for (const Vote& vote : votes) {
            if (vote.value) feed(one, Available{*vote.value});
        }
        if (!votes.empty()) feed(one, Voted{votes});
    }

    void misbehave() {
        Correct& one = correct_[random_.below(correct_.size())];
        const Round round = one.machine->round();
        const std::uint64_t kind = random_.below(100);
        if (kind < 2 && !one.machine->decided_round()) return restart(one);
        if (kind < 14) {
            if (one.machine->deadline() != kNever) now_ = std::max(now_, one.machine->deadline());
            return feed(one, Tick{});
        }
        if (kind < 30 && std::ranges::count(faulty_, one.machine->proposer_of(round)) > 0) {
            const auto valid_round = static_cast<Round>(random_.between(kNoRound, round - 1));
            return give(one, Proposed{round, valid_round, random_.chance(1, 2) ? kA : kB});
        }
        if (kind < 30 && proposals_.contains(round)) return give(one, proposals_[round]);
        const Correct& other = correct_[random_.below(correct_.size())];
        if (other.votes.empty()) return;
        const std::size_t age = random_.below(std::min<std::size_t>(other.votes.size(), 3));
        Vote vote = other.votes[other.votes.size() - 1 - age];
        if (kind < 75) return give(one, {vote});
        vote.validator = faulty_[random_.below(faulty_.size())];
        if (random_.chance(1, 3)) vote.value.reset();
        give(one, {vote});
    }

    void exchange() {
        now_ = now_ + milliseconds(500);
        for (Correct& one : correct_) {
            for (const Correct& other : correct_) {
                for (const auto& [round, state] : std::map(other.machine->rounds())) {
                    give(one, state.prevotes.votes());
                    give(one, state.precommits.votes());
                    if (state.proposal) give(one, *state.proposal);
                }
            }
            feed(one, Tick{});
        }
    }

    [[nodiscard]] bool have_all_decided() const {
        return std::ranges::all_of(
            correct_, [](const Correct& one) { return one.machine->decided_round().has_value(); });
    }

    Random random_;
    ValidatorSet validators_;
    ValidatorIndex first_proposer_ = 0;
    std::vector<ValidatorIndex> faulty_;
    std::vector<Correct> correct_;
    std::map<Round, Proposed> proposals_;
    Instant now_;
    Choice decided_;
    std::string violation_;
};

TEST_CASE("simulation: correct validators agree and terminate, whatever less than a third does") {
    const std::uint64_t seeds = number_from_environment("DLOG_SEEDS", 2000);
    for (std::uint64_t seed = 0; seed < seeds; ++seed) {
        const std::string violation = AdversarialRun(seed).run();
        REQUIRE_MESSAGE(violation.empty(), "seed ", seed, " violates ", violation);
    }
}

}  // namespace

}  // namespace dlog::bft
