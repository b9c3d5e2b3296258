// The machine against a model of the broker, which commits a transaction atomically or not at all,
// and checks its conditions. The seeded faults are crashes, lost commits, lost responses, handlers
// that are slow, throw, hang or end the process, output that the broker rejects, and SQL updates.
#include "sdk/hosting/shard.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>

#include "base/key_partition.h"
#include "base/random.h"
#include "base/testing_environment.h"
#include "sdk/hosting/testing_bank.h"

namespace dlog::hosting {

namespace {

constexpr std::int32_t kModelShards = 2;

std::int32_t shard_of(const std::string& key) {
    return partition_for_key(as_bytes(key), kModelShards);
}

std::string header_of(const Output& output, std::string_view name) {
    const auto found = std::ranges::find(output.headers, name, [](auto& h) { return h.first; });
    return found == output.headers.end() ? "" : found->second.value_or("");
}

/// The topics of the type "t", and one driver for each shard, in a random interleaving.
struct Model {
    struct Driver {
        FailureHistory history;
        std::optional<Shard> shard;
        std::size_t offset = 0;
        bool is_new = true;
        std::vector<std::pair<std::int64_t, std::shared_ptr<Attempt>>> attempts;
    };

    explicit Model(sdk::Behavior actor, std::uint64_t seed = 0)
        : behavior(std::move(actor)),
          random(seed),
          settings{.type = "t",
                   .shards = kModelShards,
                   .supervision = behavior.supervision,
                   .initial = initial_state(behavior).value(),
                   .actors_max = 3,
                   .idle_ms = 500} {}

    bool happens(std::uint64_t weight = 10) { return random.chance(weight * fault_percent, 1000); }
    Json row(const std::string& key) {
        return rows.contains(key) ? Json::parse(rows[key].json).value() : Json();
    }
    void send(const std::string& key, std::string value, Headers headers = {}, int shift = 0) {
        mailbox[(shard_of(key) + shift) % kModelShards].push_back(
            {"t", -1, key, std::move(value), std::move(headers)});
    }

    void crash(Driver& driver) {
        driver.shard.reset();
        driver.history = {};
        driver.is_new = true;
    }

    void start(std::int32_t number, Driver& driver) {
        Progress stored = progress[number];
        stored.starts += std::exchange(driver.is_new, false) && stored.status == "running" ? 1 : 0;
        driver.offset = stored.next_offset;
        driver.attempts.clear();
        settings.shard = number;
        driver.shard.emplace(settings, stored, driver.history, std::ssize(mailbox[number]));
        const Commit commit = driver.shard->prepare(now).value();
        driver.shard->committed(commit, apply(number, commit));
    }

    std::vector<std::int64_t> apply(std::int32_t number, const Commit& commit) {
        progress[number] = load_progress({.json = encode_progress(commit.progress)}).value();
        for (const auto& [owner, output] : commit.outputs) {
            (output.topic == "t" ? mailbox[shard_of(*output.key)] : topics[output.topic])
                .push_back(output);
        }
        std::vector<std::int64_t> offsets;
        for (const auto& [key, write] : commit.rows) {
            offsets.push_back(++last_offset);
            rows.erase(key);
            if (write.value) rows[key] = {last_offset, *write.value};
        }
        return offsets;
    }

    /// Returns false if a handler has ended the process.
    bool work(Driver& driver) {
        for (std::int64_t turns = random.between(1, 19); turns > 0; --turns) {
            if (const auto attempt = driver.shard->next_attempt(now)) {
                if (attempt->message.contains("Kill")) return crash(driver), false;
                if (!attempt->message.contains("Hang"))
                    driver.attempts.emplace_back(now + (happens(30) ? 300 : 0), attempt);
            }
            std::erase_if(driver.attempts, [&](const auto& entry) {
                if (entry.first > now) return false;
                run_attempt(behavior, *entry.second);
                return driver.shard->finish(now, *entry.second), true;
            });
        }
        return true;
    }

    /// Returns false if the driver has to start again.
    bool write(std::int32_t number, Driver& driver, const Commit& commit) {
        for (const auto& [key, write] : commit.rows) {
            if (write.expected != (rows.contains(key) ? rows[key].version : -1)) return false;
        }
        if (happens()) return false;
        for (const auto& [owner, output] : commit.outputs) {
            if (output.value != "Invalid") continue;
            REQUIRE(driver.history.blame(commit, "a rule", {"out"}, false));
            return false;
        }
        driver.shard->committed(commit, apply(number, commit));
        return !happens();
    }

    void feed(std::int32_t number, Driver& driver) {
        Shard& shard = *driver.shard;
        for (auto left = random.below(12);
             left > 0 && shard.has_capacity() && driver.offset < mailbox[number].size(); --left) {
            const Output& record = mailbox[number][driver.offset];
            const auto offset = static_cast<std::int64_t>(driver.offset++);
            shard.receive(open_envelope("t", {.id = "t/" + std::to_string(offset),
                                              .key = record.key,
                                              .value = record.value,
                                              .offset = offset,
                                              .headers = record.headers}));
        }
        shard.tick(now);
        if (const std::size_t limit = shard.scan_limit(now)) {
            DueKeys due;
            for (const auto& [key, stored] : rows) {
                const auto time = row(key)["actor_due"].as<std::int64_t>();
                if (time && shard_of(key) == number) due.emplace_back(key, *time);
            }
            std::ranges::sort(due, {}, [](const auto& each) { return each.second; });
            shard.scanned(now, due, limit);
        }
        shard.load(now, shard.missing(), rows);
    }

    void step() {
        now += random.between(0, 39);
        const auto number = static_cast<std::int32_t>(random.below(kModelShards));
        Driver& driver = drivers[number];
        if (happens(3)) crash(driver);
        if (!driver.shard) start(number, driver);
        feed(number, driver);
        if (!work(driver)) return;
        const std::optional<Commit> commit = driver.shard->prepare(now);
        if (!commit || (random.chance(3, 10) && !work(driver))) return;
        if (!write(number, driver, *commit)) driver.shard.reset();
    }

    void settle() {
        fault_percent = 0;
        const auto has_due = [](const auto& each) {
            return each.second.json.contains("actor_due");
        };
        for (int steps = 0; steps < 20'000; ++steps) {
            step();
            if (progress[0].next_offset == std::ssize(mailbox[0]) &&
                progress[1].next_offset == std::ssize(mailbox[1]) &&
                std::ranges::none_of(rows, has_due)) {
                return;
            }
        }
        FAIL("the shards do not finish");
    }

    void play(const std::string& key, const std::string& type, const std::string& body = "{}") {
        send(key, "{\"" + type + "\":" + body + '}');
        settle();
    }
    /// Returns "KEY=VALUE " for each actor that has this member of actor_runtime.
    std::string runtime(std::string_view member) {
        std::string all;
        for (const auto& [key, stored] : rows) {
            const Json value = row(key)["actor_runtime"][member];
            if (!value.is_null()) all += key + '=' + value.text() + ' ';
        }
        return all;
    }
    std::string last_dead_letter() {
        const Output& letter = topics["t.dead"].at(topics["t.dead"].size() - 1);
        return letter.key.value_or("") + ' ' + header_of(letter, "actor-error-code");
    }

    const sdk::Behavior behavior;
    Random random;
    Settings settings;
    std::int64_t now = 1'000'000;
    std::uint64_t fault_percent = 0;
    std::array<std::vector<Output>, kModelShards> mailbox;
    std::array<Progress, kModelShards> progress;
    std::array<Driver, kModelShards> drivers;
    std::map<std::string, std::vector<Output>> topics;
    Rows rows;
    std::int64_t last_offset = 0;
};

using Numbers = std::vector<std::int64_t>;

struct SentOrder {
    std::string key;
    std::string kind;
    bool is_misplaced = false;
};

void check_bank(Model& model, const std::vector<SentOrder>& sent, std::int64_t deposits) {
    std::map<std::int64_t, Json> replies;
    for (const Output& reply : model.topics["t.replies"])
        REQUIRE(replies.emplace(std::stoi(*reply.key), Json::parse(*reply.value).value()).second);
    REQUIRE(replies.size() == sent.size());
    std::multiset<std::string> done, failed, emitted, dead;
    std::map<std::string, Numbers> done_by_key;
    for (const auto& [number, reply] : replies) {
        const bool is_bad = std::string_view("Throw Hang Kill Invalid").contains(sent[number].kind);
        if (reply["error"]["code"].text() == R"("rejected")") continue;
        REQUIRE(reply["ok"].is_null() == is_bad);
        (is_bad ? failed : done).insert(std::to_string(number));
        if (!is_bad) done_by_key[sent[number].key].push_back(number);
    }
    for (const Output& each : model.topics["out"]) emitted.insert(*each.value);
    for (const Output& each : model.topics["t.dead"]) dead.insert(header_of(each, "actor-request"));
    CHECK(emitted == done);
    CHECK(dead == failed);
    std::int64_t surplus = 0;
    for (const auto& [key, row] : model.rows) {
        const auto account = model.row(key).as<testing::Account>().value();
        surplus += account.balance - testing::Account::kOpening;
        Numbers seen = account.seen;
        CHECK(std::ranges::is_permutation(seen, done_by_key[key]));
        std::erase_if(seen, [&](std::int64_t number) { return sent[number].is_misplaced; });
        CHECK(std::ranges::is_sorted(seen));
    }
    CHECK(surplus == deposits);
}

void run_model_bank(std::uint64_t seed) {
    CAPTURE(seed);
    const Supervision policy{.attempts = 6,
                             .backoff = TimeSpan::milliseconds(20),
                             .timeout = TimeSpan::seconds(1),
                             .stall = TimeSpan::seconds(1'000'000)};
    Model model(ActorDefinition<testing::Account>().supervise(policy).behavior(), seed);
    model.settings.queue_length_max = seed % 2 == 0 ? 256 : 3;
    model.settings.entry_bytes_max = 1000;
    model.fault_percent = model.random.chance(1, 2) ? 1 : 5;
    const auto any_key = [&] { return std::string(1, "abcdefgh"[model.random.below(8)]); };
    constexpr const char* kKinds[] = {"Later", "Later", "Later", "Later", "Flaky",   "Flaky",
                                      "Flaky", "Large", "Throw", "Hang",  "Invalid", "Kill"};
    std::vector<SentOrder> sent;
    std::int64_t deposits = 0;
    for (std::int64_t number = 0; number < 80; ++number) {
        const std::uint64_t choice = model.random.below(50);
        const auto [key, kind, is_misplaced] = sent.emplace_back(
            any_key(), choice < std::size(kKinds) ? kKinds[choice] : "Pay", model.happens(20));
        const testing::Order order{kind, number, any_key(), model.random.between(0, 59),
                                   std::string(kind == "Large" ? 2000 : 0, 'x')};
        model.send(key, sdk::encode_message(order).text,
                   {{"actor-request", std::to_string(number)}}, is_misplaced ? 1 : 0);
        if (Json row = model.row(key); model.happens(30) && !row.is_null()) {
            row.set("balance", Json::from(row["balance"].as<int>().value() + 7).value());
            model.rows[key] = {++model.last_offset, row.text()};
            deposits += 7;
        }
        for (std::uint64_t steps = model.random.below(3); steps > 0; --steps) model.step();
    }
    model.settle();
    check_bank(model, sent, deposits);
}

struct Relative {
    using Handles = Messages<ActorMessage>;
    std::int64_t hooks = 0;

    void on_restart(std::string_view /*error*/, ActorContext& /*context*/) { ++hooks; }
    void on(const ActorMessage& message, ActorContext& context) {
        if (message.type == "Throw") throw std::runtime_error("boom");
        if (message.type == "Set")
            context.set_timer("alarm", TimeSpan::seconds(30), ActorMessage{"Throw", Json()});
        if (message.type == "Cancel") context.cancel_timer("alarm");
        if (message.type == "Delete") context.delete_self();
        if (message.type != "Spawn") return;
        const auto children = message.body.as<std::vector<std::string>>().value();
        for (const std::string& child : children) context.spawn("t", child);
    }
};

sdk::Behavior family(Supervision policy = {}) {
    policy.attempts = 1;
    return ActorDefinition<Relative>().supervise(policy).behavior();
}

}  // namespace

TEST_CASE("under faults each message has one effect, in order, and money is conserved") {
    const std::uint64_t seeds = number_from_environment("DLOG_SEEDS", 12);
    for (std::uint64_t seed = 0; seed < seeds; ++seed) run_model_bank(seed);
}

TEST_CASE("a supervisor restarts the children that its strategy names") {
    using enum RestartStrategy;
    for (const auto& [strategy, restarted] :
         {std::pair(kOneForOne, "b=1 "), std::pair(kOneForAll, "a=1 b=1 c=1 "),
          std::pair(kRestForOne, "b=1 c=1 ")}) {
        Model model(family({.strategy = strategy}));
        model.play("root", "Spawn", R"(["a","b","c"])");
        model.play("b", "Throw");
        for (const char* key : {"a", "b", "c", "a", "b", "c"}) model.play(key, "Ping");
        CHECK(model.runtime("restarts") == restarted);
        CHECK(model.row("c")["hooks"].text() == (strategy == kOneForOne ? "0" : "1"));
    }
}

TEST_CASE("failures within the period escalate to the root, which stops until it is restarted") {
    Model model(family({.intensity = 1, .period = TimeSpan::seconds(1000)}));
    model.play("root", "Spawn", R"(["mid"])");
    model.play("mid", "Spawn", R"(["a","b"])");
    model.play("a", "Throw");
    model.now += 1'000'000;
    model.play("a", "Throw");
    CHECK(model.runtime("restarts") == "a=2 ");
    model.play("a", "Throw");
    CHECK(model.runtime("stopped") + model.runtime("restarts") == "a=4 b=1 mid=1 ");
    for (const char* type : {"Throw", "Throw", "Ping"}) model.play("a", type);
    CHECK(model.runtime("stopped") == "a=true b=true mid=true root=true ");
    CHECK(model.last_dead_letter() == "a stopped");
    model.play("root", "$Restart");
    CHECK(model.runtime("stopped") == "");
}

TEST_CASE("supervision ignores strangers, survives cycles and forgets deleted children") {
    Model model(family());
    model.play("a", "Spawn", R"(["b"])");
    model.play("b", "Spawn", R"(["a"])");
    model.play("a", "$Restart");
    CHECK(model.runtime("restarts") == "a=1 b=1 ");
    model.play("a", "$Restart", R"({"origin":"t/forged","hops":996})");
    CHECK(model.runtime("restarts") + model.last_dead_letter() == "a=3 b=3 a undecodable");
    model.send("a", R"({"$Stop":{}})", {{"actor-sender", "t/stranger"}});
    model.send("c", R"({"$Spawn":{}})", {{"actor-sender", "t_state/a"}});
    model.play("b", "Delete");
    CHECK(model.runtime("stopped") + model.runtime("children") == "");
    CHECK_FALSE(model.rows.contains("b"));
    CHECK(model.last_dead_letter() == "c undecodable");
}

TEST_CASE("idle actors leave memory, and their timers still fire unless they are cancelled") {
    Model model(family());
    for (int n = 0; n < 50; ++n) model.send("k" + std::to_string(n), R"({"Set":{}})");
    model.send("k0", R"({"Cancel":{}})");
    for (int n = 0; n < 400; ++n) model.step();
    for (const Model::Driver& driver : model.drivers) CHECK(driver.shard->active_count() == 0);
    CHECK(model.topics["t.dead"].empty());
    model.settle();
    CHECK(model.topics["t.dead"].size() == 49);
}

TEST_CASE("a flood to an actor that hangs delays its shard only for the stall") {
    Model model(family({.timeout = TimeSpan::seconds(1), .stall = TimeSpan::seconds(2)}));
    for (int n = 0; n < 400; ++n) model.send("a", R"({"Hang":{}})");
    while (model.now < 1'010'000) model.step();
    CHECK(model.progress[shard_of("a")].next_offset == 400);
    const auto queued = model.row("a")["actor_runtime"]["queue"].as<std::vector<Json>>().value();
    CHECK(model.topics["t.dead"].size() + queued.size() == 400);
}

TEST_CASE("a damaged row is never written, and is read again for the next message") {
    Model model(family());
    for (const char* runtime : {"3", R"({"attempts":"x"})", R"({"children":["no address"]})",
                                R"({"queue":[{"id":"i","message":"{}","reply_to":"other"}]})",
                                R"({"timers":{"t":{"due":1}}})"}) {
        const std::string json = std::string(R"({"actor_runtime":)") + runtime + '}';
        model.rows["a"] = {++model.last_offset, json};
        model.play("a", "Ping");
        CHECK(model.rows["a"].json == json);
    }
    model.rows["a"] = {++model.last_offset, R"({"hooks":2,"other":1.50})"};
    model.play("a", "Ping");
    CHECK(model.rows["a"].json == R"({"hooks":2,"other":1.50,"actor_version":1})");
    CHECK(model.topics["t.dead"].size() == 5);
}

}  // namespace dlog::hosting
