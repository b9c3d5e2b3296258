#include "federation/chain/block.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <vector>

#include "base/hex.h"
#include "base/parse_number.h"
#include "federation/chain/actions.h"
#include "federation/chain/election.h"
#include "federation/chain/receipt.h"
#include "federation/chain/testing_federation.h"
#include "record/builder.h"

namespace dlog::chain::testing {

namespace {

using Words = std::vector<std::string>;

std::string key_text(int number) {
    return hex(key_of(number).public_key());
}

/// A chain of blocks without consensus. Each block is also validated and replayed, and each
/// state is encoded and decoded.
struct Chain {
    explicit Chain(Settings settings = {}, int members = 4)
        : genesis(genesis_state(make_genesis(members, std::move(settings))).value()),
          state(std::make_shared<State>(genesis)) {}

    /// Returns the error, or an empty string.
    std::string add(std::vector<Run> runs, std::vector<Transaction> transactions = {},
                    std::int64_t after_ms = 1) {
        Body body{{}, std::move(transactions)};
        std::vector<Buffer> batches;
        for (const Run& run : runs) {
            body.runs.push_back(run.head);
            batches.push_back(run.batches);
        }
        const Origin origin{state->time_ms + after_ms,
                            cometbft::address_of(state->validators[0].key)};
        const auto built = build_block(state, origin, body, batches, scratch);
        if (!built) return built.error();
        const Executed& executed = *blocks.emplace_back(*built);
        CHECK(validate_block(state, executed.block, batches, scratch).has_value());
        const State replayed =
            replay_block(decode_state(encode_state(*state)).value(), executed.block).value().state;
        CHECK(hash_of(encode_state(replayed)) == hash_of(encode_state(*executed.after)));
        state = executed.after;
        for (const std::string& row : values_of(executed.ledger)) {
            const std::size_t name = row.find("\"account\":\"") + 11;
            sums[row.substr(name, row.find('"', name) - name)] +=
                parse_prefix<std::int64_t>(row.substr(row.find("\"amount\":") + 9));
        }
        for (const auto& [name, account] : state->accounts) CHECK(sums[name] == account.balance);
        return {};
    }
    void wait(std::int64_t span_ms) { REQUIRE(add({}, {}, span_ms) == ""); }
    void write(int member, const Words& values) {
        REQUIRE(add({sign_run(*state, member, make_run(state->charter, values))}) == "");
    }

    [[nodiscard]] Transaction make(const std::string& account, Words words,
                                   std::vector<int> signers, Buffer data = {}) const {
        const Action* const action = find_action(words[0]);
        const std::int64_t nonce = action->uses_nonce() ? state->accounts.at(account).nonce : 0;
        Transaction made{
            state->chain_id, account, nonce, words[0], {words.begin() + 1, words.end()}, data};
        for (const int signer : signers) made.sign(key_of(signer));
        return made;
    }
    std::string act(int member, Words words, Buffer data = {}) {
        return add({}, {make(member_name(member), std::move(words), {member}, std::move(data))});
    }
    void pass(Words changes, std::vector<int> voters) {
        const std::string id = std::to_string(state->next_proposal);
        changes.insert(changes.begin(), "propose");
        REQUIRE(act(voters[0], changes) == "");
        for (std::size_t i = 1; i < voters.size(); ++i)
            REQUIRE(act(voters[i], {"vote", id, "yes"}) == "");
    }

    [[nodiscard]] std::int64_t power(int member) const {
        return state->validators.power_of(key_of(member).public_key());
    }
    [[nodiscard]] std::int64_t balance(const std::string& name) const {
        return state->accounts.at(name).balance;
    }
    [[nodiscard]] StoredBlock stored(Height height, const std::vector<int>& signers) const {
        const Executed& executed = *blocks.at(static_cast<std::size_t>(height - 1));
        return StoredBlock::of(executed, make_commit(executed, signers));
    }
    [[nodiscard]] RecordProof prove(Height height, std::int64_t offset) const {
        const Executed& executed = *blocks.at(static_cast<std::size_t>(height - 1));
        return RecordProof::make(executed.records.view(), Offset(executed.before->end_offset),
                                 Offset(offset))
            .value();
    }

    State genesis;
    StatePtr state;
    std::vector<ExecutedPtr> blocks;
    std::map<std::string, std::int64_t> sums;
    record::ReaderScratch scratch;
};

Buffer evidence_of(const State& state, int member, Height height,
                   cometbft::Round second_round = 0) {
    Evidence evidence{{cometbft::VoteType::kPrevote, height, 0, Hash{1}},
                      {cometbft::VoteType::kPrevote, height, second_round}};
    for (cometbft::Vote* const vote : {&evidence.first, &evidence.second}) {
        vote->signature = key_of(member).sign(as_bytes(vote->signed_bytes(state.chain_id)));
    }
    return encode(evidence);
}

TEST_CASE("invalid settings are rejected by name") {
    const auto error_of = [](Settings more) {
        more.merge(Settings(make_genesis(2)->settings));
        const auto charter = make_charter(more);
        return charter ? "" : charter.error();
    };
    CHECK(error_of({{"colour", "red"}}).contains("colour: there is no such setting"));
    CHECK(error_of({{"member.m1.key", key_text(0)}}).contains("another member has this key"));
    CHECK(error_of({{"member.x.weight", "2"}}).contains("member.x.key is missing"));
    CHECK(error_of({{"member.m0.weight", "2"}, {"consensus", "pbft"}}).contains("has no effect"));
    CHECK(error_of({{"rule", "value.a >"}}).contains("invalid setting rule"));
    CHECK(error_of({{"nonce", "a\nrule = false"}}).contains("one line"));
    CHECK(error_of({{"topic", "__consumer_offsets"}}).contains("invalid setting topic"));
    CHECK(parse_settings(settings_text(make_genesis(2)->settings)) == make_genesis(2)->settings);
}

TEST_CASE("a value has exactly one encoding") {
    const Buffer bytes = encode(Settings{{"a", "1"}, {"b", "2"}});
    CHECK(decode<Settings>(bytes).has_value());
    CHECK(!decode<Settings>(bytes.slice(0, bytes.size() - 1)));
    CHECK(!decode<Settings>(concatenate({bytes, encode(false)})));
    const std::string a = "a", b = "b";
    CHECK(!decode<Settings>(encode(std::uint32_t{2}, b, b, a, a)));
    CHECK(!decode<bool>(encode(std::uint8_t{2})));
    CHECK(!decode<std::vector<Hash>>(encode(UINT32_MAX)));
}

TEST_CASE("a run counts once, in order, and only after the run that it names") {
    Chain chain;
    const Run first = sign_run(*chain.state, 1, make_run(chain.state->charter, {"a", "b"}));
    const Run rival = sign_run(*chain.state, 1, make_run(chain.state->charter, {"a"}));
    CHECK(chain.add({first, rival}).contains("does not follow"));
    REQUIRE(chain.add({first}) == "");
    CHECK(chain.add({first}).contains("does not follow"));
    Run second = sign_run(*chain.state, 1, make_run(chain.state->charter, {"b", "c"}, 1));
    second.head.previous = rival.head.id();
    CHECK(chain.add({second}).contains("does not follow"));
    const Executed& executed = *chain.blocks.back();
    CHECK(values_of(extract_runs(executed.block, executed.records.view()).value().at(0)) ==
          Words{"a", "b"});
    CHECK(!extract_runs(executed.block, make_batch({"a", "x"}).view()));
}

TEST_CASE("a member's run is checked as untrusted input") {
    Chain chain(Settings{{"rule", "raw != b'bad'"}});
    const auto error_of = [&](Buffer batches, auto change) {
        Run run = make_run(chain.state->charter, {"abc"});
        run.batches = std::move(batches);
        run.head.digest = merkle::blake3(run.batches.view());
        change(run.head);
        const auto verified = verify_run(sign_run(*chain.state, 0, run), *chain.state->charter,
                                         chain.state->chain_id, chain.scratch);
        return verified ? "" : verified.error();
    };
    const auto keep = [](RunHead&) {};
    CHECK(error_of(make_batch({"abc"}), keep) == "");
    CHECK(error_of(make_batch({"bad"}), keep).contains("violates the rule"));
    CHECK(error_of(make_batch({"abc"}, 5), keep).contains("canonical"));
    CHECK(error_of(make_batch({"abc"}).slice(0, 65), keep).contains("invalid record batch"));
    CHECK(error_of(make_batch({"abc"}), [](RunHead& head) {
              ++head.record_count;
          }).contains("misstates"));
    CHECK(
        error_of(make_batch({"abc"}), [](RunHead& head) { ++head.digest[0]; }).contains("digest"));
    record::BatchBuilder bomb({.compression = codec::Compression::kZstd, .level = {}});
    bomb.append(Timestamp{1}, {}, as_bytes(std::string(50 << 20, 'x')));
    CHECK(error_of(bomb.build().value(), [](RunHead& head) {
              head.size = kRunSizeMax;
          }).contains("invalid record batch"));
    Run forged = sign_run(*chain.state, 0, make_run(chain.state->charter, {"abc"}));
    forged.head.member = "m1";
    CHECK(!verify_run(forged, *chain.state->charter, chain.state->chain_id, chain.scratch));
}

TEST_CASE("an outbox's batch is divided around rejected records and at the limit of a run") {
    Chain chain(Settings{{"rule", "raw != b'bad'"}});
    const std::string large(3 << 20, 'x');
    const Buffer batch = make_batch({"a", "bad", large, std::string(5 << 20, 'y'), large, "z"}, 10);
    Words forwarded;
    std::vector<std::int64_t> rejected;
    int runs = 0;
    for (Offset from(10); from < Offset(16); ++runs) {
        RunBuilder builder(chain.state->charter, chain.scratch);
        REQUIRE(builder.add(batch.view(), from).has_value());
        const Run run = sign_run(*chain.state, 0, builder.finish());
        CHECK(verify_run(run, *chain.state->charter, chain.state->chain_id, chain.scratch)
                  .has_value());
        for (const std::string& value : values_of(run.batches)) forwarded.push_back(value);
        for (const auto& one : builder.rejected()) rejected.push_back(one.offset.value);
        from = Offset(run.head.outbox.next_offset);
    }
    CHECK((forwarded == Words{"a", large, large, "z"}));
    CHECK(rejected == std::vector<std::int64_t>{11, 13});
    CHECK(runs == 2);
}

TEST_CASE("records that clients cannot read are rejected, and a rejected record stays rejected") {
    Chain chain;
    record::BatchBuilder outbox({});
    const std::vector<record::RecordHeader> many(2'000'000, {ByteView(), std::nullopt});
    const record::RecordHeader binary[] = {{as_bytes("\xff"), std::nullopt}};
    outbox.append(Timestamp{1}, {}, as_bytes("binary"), binary);
    outbox.append(Timestamp{INT64_MAX / 2}, {}, as_bytes("late"));
    outbox.append(Timestamp{1}, {}, as_bytes("bad"));
    outbox.append(Timestamp{1}, {}, as_bytes("many"), many);
    const Buffer batch = outbox.build().value();
    RunBuilder first(make_genesis(4, {{"rule", "raw != b'bad'"}}), chain.scratch);
    REQUIRE(first.add(batch.view(), Offset{0}).value());
    Words kept;
    RunBuilder::Skipped skipped;
    for (const auto& one : first.rejected()) {
        kept.push_back(values_of(one.batch).at(0));
        record::Record record;
        REQUIRE(record::BatchReader::open(one.batch.view(), chain.scratch)->next(record).value());
        skipped.insert(RunBuilder::origin_of(record).value());
    }
    CHECK(kept == Words{"binary", "late", "bad", ""});
    RunBuilder second(chain.state->charter, chain.scratch, &skipped);
    REQUIRE(second.add(batch.view(), Offset{0}).value());
    CHECK(second.rejected().empty());
    CHECK((second.finish().head.record_count == 0 && second.finish().head.outbox.next_offset == 4));
}

TEST_CASE("a run ends after a large rejected record, however well it compresses") {
    Chain chain;
    const std::string large(9 << 20, 'x');
    const Buffer batch = make_batch({large, large, "z"}, 0);
    RunBuilder builder(chain.state->charter, chain.scratch);
    CHECK_FALSE(builder.add(batch.view(), Offset{0}).value());
    CHECK(builder.rejected().size() == 1);
    CHECK(builder.finish().head.outbox.next_offset == 1);
}

TEST_CASE("a transaction needs m of n signatures, and cannot be replayed") {
    Chain chain(Settings{{"rule", "raw != b'bad'"}});
    REQUIRE(chain.act(0, {"open", "desk", "2", key_text(10), key_text(11), key_text(12)}) == "");
    REQUIRE(chain.act(0, {"transfer", "m0/desk", "50"}) == "");
    const auto pay = [&](std::vector<int> signers) {
        return chain.make("m0/desk", {"transfer", "m1", "20"}, signers);
    };
    CHECK(chain.add({}, {pay({10})}).contains("requires 2 signatures"));
    CHECK(chain.add({}, {pay({10, 0})}).contains("may not sign"));
    Transaction altered = pay({10, 11});
    altered.arguments[1] = "50";
    CHECK(chain.add({}, {altered}).contains("is invalid"));
    const Transaction valid = Transaction::from_json(pay({10, 12}).to_json()).value();
    CHECK(chain.add({}, {valid}) == "");
    CHECK(chain.add({}, {valid}).contains("nonce"));
    CHECK(chain.balance("m1") == 1020);
    CHECK(chain.add({}, {chain.make("m0/desk", {"transfer", "m1", "31"}, {10, 11})})
              .contains("only 30"));
    CHECK(chain.add({}, {chain.make("m0/desk", {"transfer", "m1", "-1"}, {10, 11})})
              .contains("integer from 1"));
    CHECK(chain.add({}, {chain.make("m0/desk", {"propose", "public=true"}, {10, 11})})
              .contains("member's account"));
    CHECK(chain.add({}, {chain.make("m0/desk", {"append", "bad"}, {10, 11})})
              .contains("violates the rule"));
    CHECK(chain.add({}, {chain.make("m0/desk", {"append", "good"}, {10, 11})}) == "");
    CHECK(values_of(chain.blocks.back()->records) == Words{"good"});
    REQUIRE(chain.act(1, {"signers", "1", key_text(13)}) == "");
    CHECK(chain.act(1, {"transfer", "m0", "1"}).contains("may not sign"));
}

TEST_CASE("a proposal needs more than two thirds of the weight, and waits out its time lock") {
    Chain chain({{"member.m0.weight", "3"},
                 {"governance.delay.ms", "1000"},
                 {"governance.period.ms", "5000"}});
    chain.pass({"member.m4.key=" + key_text(4), "member.m3="}, {0, 1});
    chain.wait(2000);
    CHECK(!chain.state->proposals.at(1).effective_ms);
    REQUIRE(chain.act(2, {"vote", "1", "yes"}) == "");
    chain.wait(900);
    REQUIRE(chain.act(2, {"vote", "1", "no"}) == "");
    REQUIRE(chain.act(2, {"vote", "1", "yes"}) == "");
    chain.wait(999);
    CHECK(chain.power(4) == 0);
    const Run stale = sign_run(*chain.state, 1, make_run(chain.state->charter, {"a"}));
    chain.wait(1);
    CHECK(std::tuple(chain.power(4), chain.power(3), chain.balance("m4")) ==
          std::tuple(1, 0, 1000));
    CHECK(chain.add({stale}).contains("another charter"));
    CHECK(chain.act(3, {"propose", "public=true"}).contains("member's account"));
    CHECK(chain.act(0, {"propose", "consensus=work"}).contains("cannot be changed"));
    CHECK(chain.act(0, {"propose", "member="}).contains("1 to 64 members"));
    chain.pass({"public=true"}, {0});
    chain.wait(5000);
    CHECK((chain.state->proposals.empty() && !chain.state->charter->is_public));
}

TEST_CASE("stake is voting power, unbonds slowly, and is slashed for conflicting votes") {
    Settings settings = {{"consensus", "stake"}, {"stake.unbonding.ms", "1000"}};
    for (int i = 0; i < 4; ++i) settings["member." + member_name(i) + ".stake"] = "100";
    Chain chain(settings);
    REQUIRE(chain.act(0, {"bond", "400"}) == "");
    REQUIRE(chain.act(1, {"unbond", "60"}) == "");
    REQUIRE(chain.act(2, {"unbond", "30"}) == "");
    CHECK(std::tuple(chain.power(0), chain.power(1), chain.balance("m1")) ==
          std::tuple(500, 40, 1000));
    const auto report = [&](const std::string& name, Buffer data) {
        return chain.add({}, {chain.make(name, {"evidence"}, {}, data)});
    };
    CHECK(report("m1", evidence_of(*chain.state, 2, 1)).contains("not signed by m1"));
    CHECK(report("m1", evidence_of(*chain.state, 1, 1, 1)).contains("not a pair"));
    CHECK(report("m1", evidence_of(*chain.state, 1, 1)) == "");
    CHECK(report("m1", evidence_of(*chain.state, 1, 2)).contains("already punished"));
    chain.wait(1000);
    CHECK(std::tuple(chain.power(1), chain.balance("m1"), chain.balance("m2")) ==
          std::tuple(0, 1000, 1030));
    CHECK(chain.state->misbehaviors.at(0).slashed == 100);
    int turns = 0;
    for (State state = *chain.state; state.height < 1000; ++state.height)
        turns += first_proposer(state) == 0;
    CHECK(turns == doctest::Approx(1000.0 * 500 / 670).epsilon(0.02));
}

TEST_CASE("work earns voting power, and the difficulty follows the hash rate") {
    Chain chain({{"consensus", "work"},
                 {"work.window", "16"},
                 {"work.difficulty", "16"},
                 {"work.interval.ms", "100"}});
    CHECK(chain.power(3) == 4);
    const auto mine = [&](int member, std::int64_t after_ms) {
        const Puzzle puzzle(chain.state->work, key_of(member).public_key());
        std::int64_t nonce = 0;
        for (; !puzzle.is_solved_by(nonce); ++nonce) {
            if (nonce == 0) CHECK(chain.act(member, {"work", "0"}).contains("does not solve"));
        }
        REQUIRE(
            chain.add({},
                      {chain.make(member_name(member), {"work", std::to_string(nonce)}, {member})},
                      after_ms) == "");
    };
    for (int i = 0; i < 17; ++i) mine(i % 2, 50);
    CHECK(std::tuple(chain.state->work.difficulty, chain.power(0), chain.power(3)) ==
          std::tuple(32, 8, 0));
    for (int i = 0; i < 16; ++i) mine(3, 100'000);
    CHECK(std::tuple(chain.state->work.difficulty, chain.power(3), chain.balance("m3")) ==
          std::tuple(8, 16, 1016));
}

TEST_CASE("a storage challenge pays once, and only for the challenged record") {
    Chain chain(Settings{{"storage.interval.ms", "1000"}});
    for (int i = 0; i < 11; ++i) chain.write(0, {"a", "b", "c"});
    chain.wait(1000);
    struct Nodes final : merkle::NodeSource {
        explicit Nodes(const Chain& of) : chain(of) {}
        std::optional<Hash> find(merkle::NodeId node) const override {
            return chain.stored(static_cast<Height>((node.index + 1) << node.level), {})
                .history_node(node.level);
        }
        const Chain& chain;
    };
    const auto show = [&](int member, std::int64_t offset) {
        const auto index = static_cast<std::uint64_t>(offset / 3);
        const auto path =
            merkle::make_proof(merkle::Hashing::kBlake3, Nodes(chain), {index, index + 1}, 11);
        const StorageProof shown{chain.prove(offset / 3 + 1, offset),
                                 chain.blocks[index]->block.header.app_hash, index, *path};
        return chain.act(member, {"storage"}, encode(shown));
    };
    for (int member = 0; member < 4; ++member) {
        const std::int64_t offset = challenged_offset(chain.state->challenge, member_name(member));
        CHECK(show(member, (offset + 1) % 33).contains("does not show"));
        CHECK(show(member, offset) == "");
        CHECK(show(member, offset).contains("no challenge is open"));
        CHECK(chain.balance(member_name(member)) == 1010);
    }
}

TEST_CASE("a reader pays for each downloaded MiB once, and for no more than the topic has") {
    Chain chain(Settings{{"bandwidth.price", "5"}});
    chain.write(0, {std::string(3 << 20, 'x')});
    CHECK(chain.act(1, {"bandwidth", "m2", "0", "2"}) == "");
    CHECK(chain.act(1, {"bandwidth", "m2", "0", "2"}).contains("the start"));
    CHECK(chain.act(1, {"bandwidth", "m2", "2", "4"}).contains("the end"));
    CHECK(std::tuple(chain.balance("m1"), chain.balance("m2")) == std::tuple(990, 1010));
}

TEST_CASE("a receipt leads from the genesis through changes of the validators to a record") {
    Chain chain(Settings{{"governance.delay.ms", "0"}});
    chain.pass({"member.m0=", "member.m1=", "member.m4.key=" + key_text(4),
                "member.m5.key=" + key_text(5)},
               {0, 1, 2});
    chain.write(4, {"a", "b", "c"});
    const Receipt receipt{{chain.stored(3, {0, 1, 2}).light, chain.stored(4, {2, 4, 5}).light},
                          chain.prove(4, 1)};
    const auto error_of = [&](auto change) {
        Receipt changed = Receipt::parse(receipt.to_text()).value();
        change(changed);
        const auto proven = verify_receipt(changed, chain.genesis);
        return proven ? std::string(as_text(*proven->content.record.value)) : proven.error();
    };
    CHECK(error_of([](Receipt&) {}) == "b");
    CHECK(error_of([](Receipt& r) {
              r.blocks.erase(r.blocks.begin());
          }).contains("trusted validators"));
    CHECK(error_of([](Receipt& r) {
              r.blocks[1].commit.signatures.pop_back();
          }).contains("two thirds"));
    CHECK(error_of([](Receipt& r) {
              r.blocks[1].commit.signatures[1] = r.blocks[1].commit.signatures[0];
          }).contains("malformed"));
    CHECK(error_of([](Receipt& r) {
              r.blocks[0].next_validators.reset();
          }).contains("next validators"));
    CHECK(!verify_receipt(receipt, Chain(Settings{{"nonce", "2"}}).genesis));
    const Buffer bytes = encode(receipt);
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        Buffer changed = Buffer::copy_of(bytes.view());
        changed.mutable_data()[at] ^= 1;
        const auto decoded = decode<Receipt>(changed);
        if (!decoded) continue;
        // Only the tree's size is not signed, and it does not change which record is proven.
        const bool is_size = decoded->record.size != receipt.record.size;
        CHECK_MESSAGE((is_size || !verify_receipt(*decoded, chain.genesis)), at);
    }
}

}  // namespace

}  // namespace dlog::chain::testing
