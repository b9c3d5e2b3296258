#include "federation/member/member.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>

#include "base/hex.h"
#include "base/testing_environment.h"
#include "federation/chain/election.h"
#include "federation/chain/testing_federation.h"
#include "federation/member/report.h"
#include "federation/member/testing_network.h"

namespace dlog::member::testing {

namespace {

using chain::testing::key_of;
using chain::testing::make_genesis;
using cometbft::Vote;
using cometbft::VoteType;

bool has_warned(const Process& process, std::string_view text) {
    return std::ranges::any_of(process.warnings,
                               [&](const std::string& one) { return one.contains(text); });
}

void converge(Network& network) {
    const bool has_converged = network.run_until([&] { return network.has_converged(); });
    REQUIRE_MESSAGE(network.violation == "", "violates ", network.violation);
    REQUIRE_MESSAGE(has_converged, "violates progress");
}

void write_and_converge(Network& network, Process& process) {
    network.write(process);
    converge(network);
}

/// Changes the voting power a little, so that the faulty members keep less than a third.
void compete(Network& network, Process& process) {
    const chain::State& state = *process.member->state();
    if (state.charter->mechanism == chain::Mechanism::kStake)
        network.submit(process, {"bond", "1"});
    if (state.charter->mechanism != chain::Mechanism::kWork) return;
    const chain::Puzzle puzzle(state.work, key_of(process.key).public_key());
    std::int64_t nonce = 0;
    while (!puzzle.is_solved_by(nonce)) ++nonce;
    network.submit(process, {"work", std::to_string(nonce)});
}

void disturb(Network& network) {
    Random& random = network.random;
    Process& process = network[random.below(network.processes.size())];
    const std::uint64_t kind = random.below(100);
    if (process.member == nullptr) {
        network.start(process, process.fault == Fault::kTwin);
    } else if (kind < 8 || (kind < 30 && process.fault == Fault::kTwin)) {
        network.crash(process);
    } else if (kind < 9) {
        for (Process& one : network.processes) network.crash(one);
        network.start_all();
    } else if (kind < 17) {
        network.cut(process, network[random.below(network.processes.size())]);
    } else if (kind < 22) {
        network.heal();
    } else if (kind < 26) {
        network.latency_max = milliseconds(random.chance(1, 3) ? 400 : 20);
        process.write_latency = milliseconds(random.chance(1, 3) ? 150 : 2);
    } else if (kind < 40) {
        compete(network, process);
    } else {
        network.write(process);
    }
    network.run_for(milliseconds(random.between(0, 250)));
}

/// Returns the hash of all messages.
Hash simulate(std::uint64_t seed, const std::string& mechanism, Fault fault) {
    const int members = seed % 4 == 3 ? 7 : 4;
    Network network(seed, make_genesis(members, {{"consensus", mechanism},
                                                 {"work.difficulty", "4"},
                                                 {"block.timeout.ms", "300"},
                                                 {"clock.drift.ms", "1000"}}));
    for (int i = 0; i < (members - 1) / 3; ++i) {
        Process& faulty =
            network[(seed + static_cast<std::uint64_t>(i)) % static_cast<std::uint64_t>(members)];
        faulty.fault = fault;
        if (fault == Fault::kTwin) network.add(faulty.key).fault = fault;
    }
    for (Process& process : network.processes)
        process.clock_skew = milliseconds(network.random.between(-400, 400));
    network.start_all();
    for (int i = 0; i < 120; ++i) disturb(network);
    network.heal();
    network.latency_max = milliseconds(20);
    network.start_all();
    for (Process& process : network.processes) network.write(process);
    converge(network);
    for (const Process& process : network.processes) {
        for (const chain::Misbehavior& misbehavior : process.member->state()->misbehaviors) {
            CHECK(network[static_cast<std::size_t>(misbehavior.member[1] - '0')].fault !=
                  Fault::kNone);
        }
        if (process.fault == Fault::kNone)
            CHECK_MESSAGE(!has_warned(process, "journal lacks"), "violates durable votes");
    }
    return network.trace;
}

TEST_CASE(
    "simulation: each mechanism agrees and progresses with faulty members, crashes and "
    "partitions") {
    const auto first = static_cast<int>(number_from_environment("DLOG_SEED", 0));
    const auto rounds = static_cast<int>(number_from_environment("DLOG_ROUNDS", 1));
    auto seed = static_cast<std::uint64_t>(first);
    for (int round = 0; round < rounds; ++round) {
        for (const std::string mechanism : {"tendermint", "pbft", "stake", "work"}) {
            for (const Fault fault : {Fault::kNone, Fault::kEquivocate, Fault::kWithhold,
                                      Fault::kReplay, Fault::kTwin}) {
                INFO(mechanism, ", fault ", std::to_underlying(fault) + 0,
                     ", DLOG_SEED=", first + 20 * round);
                simulate(seed++, mechanism, fault);
            }
        }
    }
}

TEST_CASE("a seed replays exactly") {
    CHECK(simulate(1, "stake", Fault::kEquivocate) == simulate(1, "stake", Fault::kEquivocate));
}

TEST_CASE("a member that equivocates is exposed, and loses its stake") {
    Network network(1, make_genesis(4, {{"consensus", "stake"}}));
    network[2].fault = Fault::kEquivocate;
    network.latency_max = milliseconds(200);
    network.start_all();
    const auto is_slashed = [&] {
        return network[0].member->state()->members.at("m2").bonded == 0;
    };
    REQUIRE(network.run_until(is_slashed));
    CHECK(network[0].member->state()->validators.size() == 3);
    write_and_converge(network, network[0]);
}

TEST_CASE("PBFT keeps its leader until that fails or withholds records") {
    Network network(1, make_genesis(4, {{"consensus", "pbft"}}));
    network.start_all();
    for (int i = 0; i < 2; ++i) write_and_converge(network, network[0]);
    const auto leader = [&](Process& witness) -> Process& {
        return *std::ranges::find_if(network.processes, [&](const Process& one) {
            return cometbft::address_of(key_of(one.key).public_key()) ==
                   witness.member->state()->proposer;
        });
    };
    Process& first = leader(network[0]);
    Process& other = network[static_cast<std::size_t>(first.key + 1) % 4];
    for (int i = 0; i < 5; ++i) write_and_converge(network, other);
    CHECK(&leader(other) == &first);
    SUBCASE("it fails") {
        network.crash(first);
    }
    SUBCASE("it proposes only empty blocks") {
        network.filter = [&](const Process&, const Process& to, const Message& message) {
            return &to != &first || !std::holds_alternative<chain::Run>(message);
        };
    }
    write_and_converge(network, other);
    CHECK(&leader(other) != &first);
}

TEST_CASE("members without a direct link agree through the others") {
    Network network(1, make_genesis(4));
    network.cut(network[0], network[1]);
    network.cut(network[2], network[3]);
    network.start_all();
    for (int i = 0; i < 8; ++i)
        write_and_converge(network, network[static_cast<std::size_t>(i % 4)]);
}

TEST_CASE("a locked block survives the restart of all members") {
    Network network(1, make_genesis(4));
    network.filter = [](const Process&, const Process&, const Message& message) {
        const auto* const votes = std::get_if<Votes>(&message);
        return votes == nullptr || votes->votes[0].type == VoteType::kPrevote;
    };
    network.write(network[0]);
    network.start_all();
    network.run_for(seconds(5));
    for (Process& process : network.processes) network.crash(process);
    network.filter = {};
    network.start_all();
    converge(network);
}

TEST_CASE("a member restored from an old backup signs nothing twice, and votes again later") {
    Network network(1, make_genesis(4));
    network.start_all();
    write_and_converge(network, network[0]);
    const Disk backup = network[3].disk;
    bool is_noticed_by_peers = true;
    SUBCASE("the backup is several blocks old") {
        for (int i = 0; i < 5; ++i) write_and_converge(network, network[0]);
    }
    SUBCASE("only its votes at this height are lost") {}
    SUBCASE("no peer has its votes") {
        is_noticed_by_peers = false;
    }
    // Member 3 sees no proposal and prevotes nil. After the restore it would prevote for the block.
    network.filter = [&](const Process& from, const Process& to, const Message& message) {
        const auto* const votes = std::get_if<Votes>(&message);
        if (from.key == 3) return is_noticed_by_peers;
        if (to.key == 3)
            return !std::holds_alternative<cometbft::Proposal>(message) && votes == nullptr;
        return votes == nullptr || votes->votes[0].type == VoteType::kPrevote;
    };
    network.write(network[0]);
    network.run_for(seconds(3));
    network.crash(network[3]);
    network.restore(network[3], backup, !is_noticed_by_peers);
    network.filter = [](const Process&, const Process&, const Message& message) {
        const auto* const votes = std::get_if<Votes>(&message);
        return votes == nullptr || votes->votes[0].type == VoteType::kPrevote;
    };
    network.start(network[3]);
    network.run_for(seconds(3));
    CHECK_MESSAGE(network[3].member->is_abstaining(), "violates abstention");
    network.crash(network[3]);
    network.start(network[3]);
    CHECK(network[3].member->is_abstaining());
    network.filter = {};
    converge(network);
    REQUIRE(network.run_until([&] { return !network[3].member->is_abstaining(); }));
    network.crash(network[1]);
    write_and_converge(network, network[3]);
}

TEST_CASE("forged and malformed messages cost the sender its link, and change nothing") {
    Network network(1, make_genesis(4));
    network[3].fault = Fault::kReplay;
    network.start_all();
    write_and_converge(network, network[0]);
    const chain::State state = *network[0].member->state();
    const auto index_of = [&](int member) {
        return *state.validators.find(key_of(member).public_key());
    };
    Vote vote{VoteType::kPrecommit, state.height + 1, 0, Hash{1}, index_of(1)};
    vote.signature = key_of(3).sign(as_bytes(vote.signed_bytes(state.chain_id)));
    const chain::Run run =
        chain::testing::sign_run(state, 3, chain::testing::make_run(state.charter, {"x"}));
    record::ReaderScratch scratch;
    const auto block =
        *chain::build_block(network[0].member->state(), {state.time_ms + 1, state.proposer},
                            {{run.head}, {}}, {&run.batches, 1}, scratch);
    std::string reason;
    Buffer bytes;
    const auto send = [&](std::string expected, const Message& message) {
        reason = std::move(expected);
        bytes = encode_message(message);
    };
    SUBCASE("a vote") {
        send("invalid signature", Votes{{vote}});
    }
    SUBCASE("a repeated validator") {
        send("malformed votes", Votes{{vote, vote}});
    }
    SUBCASE("a proposal") {
        send("invalid signature", cometbft::Proposal{state.height + 1});
    }
    SUBCASE("a run") {
        send("digest", chain::Run{run.head, chain::testing::make_batch({"y"})});
    }
    SUBCASE("a minority's block") {
        send("two thirds",
             Decided{block->block, chain::testing::make_commit(*block, {2, 3}), {run.batches}});
    }
    SUBCASE("other records") {
        send("do not match", Decided{block->block,
                                     chain::testing::make_commit(*block, {1, 2, 3}),
                                     {chain::testing::make_batch({"y"})}});
    }
    SUBCASE("garbage") {
        reason = "malformed message";
        bytes = Buffer::copy_of(as_bytes("\x0a\xff\xff\xff\xff"));
    }
    network.inject(network[3], network[0], bytes);
    network.run_for(milliseconds(100));
    CHECK(has_warned(network[0], reason));
    CHECK(network[0].member->peers().find(key_of(3).public_key()) == nullptr);
    CHECK(network[0].member->state()->height == state.height);
    write_and_converge(network, network[0]);
}

TEST_CASE("a flood of future rounds and heights is not stored, and stops nobody") {
    Network network(1, make_genesis(4));
    network[3].fault = Fault::kReplay;
    network.start_all();
    write_and_converge(network, network[0]);
    const chain::State state = *network[0].member->state();
    for (int i = 0; i < 3000; ++i) {
        Vote vote{VoteType::kPrevote,
                  state.height + 1 + i % 3 * i % 7,
                  i + 2,
                  {},
                  *state.validators.find(key_of(3).public_key())};
        // Beyond its budget, a link's votes are dropped before their signatures are checked.
        if (i < 2000) vote.signature = key_of(3).sign(as_bytes(vote.signed_bytes(state.chain_id)));
        network.inject(network[3], network[0], encode_message(Votes{{vote}}));
    }
    network.inject(network[3], network[0], encode_message(Status{INT64_MAX}));
    network.run_for(milliseconds(25));
    const Member& member = *network[0].member;
    CHECK(member.agreement()->machine().rounds().size() <= 2);
    CHECK(member.peers().find(key_of(3).public_key())->early.size() <= 32);
    write_and_converge(network, network[0]);
}

TEST_CASE("a new member joins from one address, and a removed one gets nothing more") {
    chain::Settings settings = {{"governance.delay.ms", "1000"}, {"block.idle.ms", "1000"}};
    for (int i = 0; i < 4; ++i) settings["member.m" + std::to_string(i) + ".address"] = "";
    Network network(1, make_genesis(4, settings));
    Process& newcomer = network.add(4);
    for (Process& process : network.processes) process.seeds = {"m0:1"};
    network.start_all();
    network.write(network[1]);
    network.run_for(seconds(5));
    CHECK((newcomer.height() == 0 && has_warned(newcomer, "closed its link")));
    REQUIRE(network.submit(network[0], {"propose", "member.m4.key=" + hex(key_of(4).public_key()),
                                        "member.m3="}) == "");
    network.run_for(seconds(2));
    for (const std::size_t voter : {1, 2})
        REQUIRE(network.submit(network[voter], {"vote", "1", "yes"}) == "");
    REQUIRE(network.run_until([&] { return newcomer.member->name() == "m4"; }));
    network[3].fault = Fault::kWithhold;
    network.run_for(seconds(2));
    CHECK(network[3].member->name() == "");
    const Height removed_at = network[3].height();
    network.crash(network[0]);
    write_and_converge(network, newcomer);
    CHECK((network[3].height() == removed_at && newcomer.height() > removed_at));
}

TEST_CASE(
    "a member learns of its removal, even if its own precommit completes the others' quorum") {
    for (std::size_t slow = 0; slow < 2; ++slow) {
        Network network(1, make_genesis(2, {{"governance.delay.ms", "0"}}));
        network[slow].write_latency = milliseconds(200);
        network.start_all();
        REQUIRE(network.submit(network[1], {"propose", "member.m0="}) == "");
        network.run_for(seconds(5));
        REQUIRE(network.submit(network[0], {"vote", "1", "yes"}) == "");
        CHECK(network.run_until([&] { return network[0].member->name().empty(); }));
    }
}

TEST_CASE("a member cannot take over the link between two others by announcing one's address") {
    Network network(1, make_genesis(4, {{"member.m3.address", ""}}));
    network[3].fault = Fault::kWithhold;
    network.start_all();
    write_and_converge(network, network[0]);
    const auto links_of_0 = [&] {
        return network[0].member->peers().select(
            [](const Link& link) { return link.key != key_of(3).public_key(); });
    };
    const auto before = links_of_0();
    for (const std::string victim : {"m1:1", "m2:1"}) {
        network.crash(network[3]);
        // Both processes have this address, and the simulator connects to those that are up.
        network[3].address = victim;
        network.start(network[3]);
        network.run_for(seconds(3));
        network.crash(network[3]);
        network.run_for(seconds(3));
        CHECK(links_of_0() == before);
    }
}

TEST_CASE("a second process with a member's key is told why it gets no link") {
    auto [low, high] = std::pair(key_of(0).public_key(), key_of(1).public_key());
    if (high < low) std::swap(low, high);
    for (const bool is_first_alive : {false, true}) {
        NetworkEffects effects;
        Random random(1);
        Peers peers({.self = low, .chain_id = "t"}, make_genesis(2), effects, random);
        Instant now;
        peers.connect(now, 1, high, {"first:1", high});
        REQUIRE(peers.greet(now, 1, {.chain_id = "t"}));
        for (LinkId id = 2; id < 10; ++id) {
            now = now + milliseconds(100);
            if (is_first_alive) peers.find(1)->heard_at = now;
            peers.connect(now, id, high, {});
            REQUIRE(!peers.greet(now, id, {.chain_id = "t"}));
        }
        CHECK(effects.closes.front().reason.empty());
        CHECK(effects.closes.back().reason.contains("in use elsewhere") == is_first_alive);
    }
}

TEST_CASE("members that have all lost the latest blocks say so, and continue when forced") {
    Network network(1, make_genesis(4));
    network.start_all();
    for (int i = 0; i < 4; ++i) write_and_converge(network, network[0]);
    network.run_for(seconds(1));
    Network restored(2, make_genesis(4));
    for (std::size_t i = 0; i < 4; ++i) {
        restored[i].disk = network[i].disk;
        restored[i].disk.blocks.resize(1);
        restored[i].clock_skew = seconds(100);
    }
    restored[0].outbox = network[0].outbox;
    restored.start_all();
    restored.run_for(seconds(30));
    CHECK(
        status_json(*restored[0].member, {restored.now(), {}}, {}).contains("no peer has block 2"));
    for (Process& process : restored.processes) restored.crash(process);
    for (Process& process : restored.processes) restored.start(process, true);
    converge(restored);
}

TEST_CASE("members halt at a version that they lack, once its time lock ends") {
    Network network(1, make_genesis(1, {{"governance.delay.ms", "30000"}}));
    network.start_all();
    REQUIRE(network.submit(network[0], {"propose", "version=2"}) == "");
    write_and_converge(network, network[0]);
    REQUIRE(network.run_until([&] { return network[0].member->agreement() == nullptr; }));
    CHECK(network.now() >= Instant() + seconds(30));
    CHECK(network.submit(network[0], {"transfer", "m0", "1"}).contains("later version"));
}

TEST_CASE("observers that have linked only to each other find the members again") {
    Network network(1, make_genesis(1, {{"public", "true"}, {"block.idle.ms", "1000"}}));
    network.start_all();
    for (int key = 1; key < 20; ++key) network.start(network.add(key));
    write_and_converge(network, network[0]);
    network.crash(network[0]);
    network.run_for(seconds(60));
    network.start(network[0]);
    write_and_converge(network, network[0]);
}

TEST_CASE("many observers that know one address converge") {
    chain::Settings settings = {{"public", "true"}, {"block.idle.ms", "600000"}};
    Network network(1, make_genesis(4, settings));
    network.start_all();
    const auto observers = static_cast<int>(number_from_environment("DLOG_OBSERVERS", 150));
    for (int key = 4; key < 4 + observers; ++key) {
        network.start(network.add(key, {"m0:1"}));
        network.run_for(milliseconds(2));
    }
    write_and_converge(network, network[1]);
    write_and_converge(network, network[2]);
    for (const Process& process : network.processes) {
        CHECK(process.member->peers().links().size() <=
              Peers::kInboundObserversMax + 2 * Peers::kObserverDials);
    }
}

}  // namespace

}  // namespace dlog::member::testing
