#include "registry/confluent/decide.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/split.h"

namespace dlog::confluent {
namespace {

using access::Operation;

/// A toy schema language: a schema is a set of letters, and reads the data of its subsets.
Analysis analyze_letters(const Query& query) {
    const auto sources = decode_query(encode_query(query));
    REQUIRE(sources.has_value());
    const auto letters = [](std::string text) {
        std::erase(text, ' ');
        std::ranges::sort(text);
        return text;
    };
    std::string text = query.source.schema->text;
    std::erase(text, ' ');
    if (text.contains('!')) return {.problems = {"unexpected !"}};
    if (!query.writer) return {{}, text, letters(text), "compiled", "serialized " + text};
    if (std::ranges::includes(letters(text), letters(query.writer->schema->text))) return {};
    return {.problems = {"a letter is missing"}};
}

struct Registry {
    void append(const EncodedRecord& record) {
        log.push_back(record);
        const auto decoded = decode_record(record.key, record.value);
        REQUIRE(decoded.has_value());
        CHECK(state.apply(*decoded));
    }

    Result<Decision> run(std::string_view method, std::string_view target, std::string_view body) {
        const auto halves = split_at(target, '?');
        const auto segments = split_at(halves[0], '/');
        Parameters parameters;
        for (const auto pair : split_at(halves.size() > 1 ? halves[1] : "", '&')) {
            parameters.emplace_back(split_at(pair, '=')[0], split_at(pair, '=')[1]);
        }
        auto request = parse_request(method, {segments.begin(), segments.end()}, parameters, body);
        if (!request) return std::unexpected(request.error());
        request->user = user;
        request->is_enforced = is_enforced;
        for (Analyses analyses;;) {
            auto decision = decide(state, *request, may, analyses);
            if (decision || decision.error().code != Code::kPending) return decision;
            const std::vector<Query> missing = analyses.take_missing();
            REQUIRE(!missing.empty());
            for (const Query& query : missing) {
                const auto analysis = decode_analysis(encode_analysis(analyze_letters(query)));
                analyses.add(query, std::make_shared<Analysis>(analysis.value()));
            }
        }
    }

    /// Returns the body, or the error code.
    std::string call(std::string_view method, std::string_view target, std::string_view body = "") {
        const auto decision = run(method, target, body);
        if (!decision) return "error " + std::to_string(static_cast<int>(decision.error().code));
        for (const Record& record : decision->records) append(encode_record(record));
        return decision->make_body ? decision->make_body() : decision->body;
    }
    std::string get(std::string_view target) { return call("GET", target); }
    std::string add(const std::string& subject, const std::string& text, std::string more = "") {
        return call("POST", "subjects/" + subject + "/versions",
                    R"({"schema":")" + text + '"' + more + '}');
    }
    std::string level(const std::string& subject, const std::string& name) {
        return call("PUT", "config" + subject, R"({"compatibility":")" + name + R"("})");
    }
    std::string mode(const std::string& subject, const std::string& name) {
        return call("PUT", "mode" + subject, R"({"mode":")" + name + R"("})");
    }

    /// Returns a registry that has only the latest record of each key, and no tombstones.
    [[nodiscard]] Registry compacted() const {
        std::map<std::string, const EncodedRecord*> latest;
        for (const EncodedRecord& record : log) latest[record.key] = &record;
        Registry copy;
        for (const EncodedRecord& record : log) {
            if (latest[record.key] == &record && record.value) copy.append(record);
        }
        return copy;
    }

    State state = {};
    std::vector<EncodedRecord> log = {};
    Authorizer may = [](auto...) { return true; };
    std::string user = "User:ann";
    bool is_enforced = false;
};

std::string id(int number) {
    return R"({"id":)" + std::to_string(number) + '}';
}

std::string reference_to(const std::string& subject, int version = 1) {
    return R"(,"references":[{"name":")" + subject + R"(","subject":")" + subject +
           R"(","version":)" + std::to_string(version) + "}]";
}

TEST_CASE("a schema has one id in all subjects, and registering it again writes nothing") {
    Registry registry;
    CHECK(registry.add("s", "a") == id(1));
    CHECK(registry.add("s", "ab") == id(2));
    CHECK(registry.add("t", "a b") == id(2));
    CHECK(registry.add("s", " a") == id(1));
    CHECK(registry.log.size() == 3);
    CHECK(registry.get("subjects") == R"(["s","t"])");
    CHECK(registry.get("subjects?offset=1&limit=5") == R"(["t"])");
    CHECK(registry.get("subjects/s/versions") == "[1,2]");
    CHECK(registry.get("subjects/s/versions/latest/schema") == "ab");
    CHECK(registry.get("schemas/ids/2/subjects") == R"(["s","t"])");
    CHECK(registry.get("schemas/guids/" + registry.state.find_id(2)->schema->guid).contains("ab"));
    CHECK(registry.call("POST", "subjects/s", R"({"schema":"ba"})") == "error 40403");
    CHECK(registry.call("POST", "subjects/s?normalize=true", R"({"schema":"ba"})").contains("ab"));
    CHECK(registry.get("subjects/u/versions/1") == "error 40401");
    CHECK(registry.get("subjects/s/versions/3") == "error 40402");
    CHECK(registry.get("schemas/ids/3") == "error 40403");
}

TEST_CASE("each compatibility level checks its directions and its versions") {
    // The subject has the versions "ab" and "bc".
    const std::map<std::string, std::vector<std::string>> accepted = {
        {"NONE", {"abc", "b", "bcd", "c", "cb"}},
        {"BACKWARD", {"abc", "bcd", "cb"}},
        {"BACKWARD_TRANSITIVE", {"abc"}},
        {"FORWARD", {"b", "c", "cb"}},
        {"FORWARD_TRANSITIVE", {"b"}},
        {"FULL", {"cb"}},
        {"FULL_TRANSITIVE", {}}};
    for (const auto& [level, expected] : accepted) {
        for (const std::string& text : accepted.at("NONE")) {
            CAPTURE(level);
            CAPTURE(text);
            Registry registry;
            registry.level("", "NONE");
            registry.add("s", "ab");
            registry.add("s", "bc");
            registry.level("/s", level);
            const bool is_accepted = std::ranges::count(expected, text) > 0;
            const std::string body = R"({"schema":" )" + text + R"("})";
            CHECK(registry.call("POST", "compatibility/subjects/s/versions", body)
                      .contains(is_accepted ? "true" : "false"));
            CHECK(registry.add("s", ' ' + text) == (is_accepted ? id(3) : "error 409"));
        }
    }
}

TEST_CASE("a soft deletion keeps the id readable, and must precede a permanent one") {
    Registry registry;
    registry.add("s", "a");
    registry.add("s", "ab");
    CHECK(registry.call("DELETE", "subjects/s/versions/2?permanent=true") == "error 40407");
    CHECK(registry.call("DELETE", "subjects/s/versions/latest") == "2");
    CHECK(registry.call("DELETE", "subjects/s/versions/2") == "error 40406");
    CHECK(registry.get("schemas/ids/2/schema") == "ab");
    CHECK(registry.add("s", "ab") == id(2));
    CHECK(registry.get("subjects/s/versions") == "[1,3]");
    CHECK(registry.call("DELETE", "subjects/s?permanent=true") == "error 40405");
    CHECK(registry.call("DELETE", "subjects/s") == "[1,3]");
    CHECK(registry.call("DELETE", "subjects/s") == "error 40404");
    CHECK(registry.get("subjects") == "[]");
    CHECK(registry.get("subjects?deleted=true") == R"(["s"])");
    CHECK(registry.call("DELETE", "subjects/s?permanent=true") == "[1,2,3]");
    CHECK(registry.get("schemas/ids/2") == "error 40403");
    CHECK(registry.state.size_bytes() == 0);
    // Records with the old ids must not be decoded with a new schema.
    CHECK(registry.compacted().add("t", "x") == id(3));
}

TEST_CASE("a referenced version outlives the schemas that refer to it") {
    Registry registry;
    CHECK(registry.add("user", "u", reference_to("used")) == "error 42201");
    registry.add("used", "a");
    CHECK(registry.add("user", "u", reference_to("used", -1)) == id(2));
    CHECK(registry.add("user", "u", reference_to("used")) == id(2));
    CHECK(registry.get("subjects/used/versions/1/referencedby") == "[2]");
    CHECK(registry.call("DELETE", "subjects/used") == "error 42206");
    registry.call("DELETE", "subjects/user");
    CHECK(registry.call("DELETE", "subjects/used") == "[1]");
    CHECK(registry.add("other", "o", reference_to("used")) == "error 42201");
    CHECK(registry.call("DELETE", "subjects/used?permanent=true") == "error 42206");
}

TEST_CASE("the references that one request follows are bounded") {
    State state;
    std::vector<Reference> earlier;
    for (std::int32_t number = 1; number <= 200; ++number) {
        state.apply(
            VersionRecord{"s", number, number, make_schema({.text = "a", .references = earlier})});
        earlier.push_back({std::to_string(number), "s", number});
    }
    Registry registry{.state = std::move(state)};
    CHECK(registry.add("s", "ab") == id(201));
    registry.level("", "FULL_TRANSITIVE");
    CHECK(registry.add("s", "ba") == "error 42209");
}

TEST_CASE("an import keeps ids and versions, and a read-only subject still finds its schemas") {
    Registry registry;
    CHECK(registry.add("s", "a", R"(,"id":70)") == "error 42205");
    registry.mode("", "IMPORT");
    CHECK(registry.add("s", "a") == "error 42205");
    CHECK(registry.add("s", "a", R"(,"id":70,"version":4)") == id(70));
    CHECK(registry.add("s", "x", R"(,"id":60,"version":2)") == id(60));
    CHECK(registry.add("t", "b", R"(,"id":70)") == "error 42205");
    CHECK(registry.add("s", "c", R"(,"id":71,"version":4)") == "error 42207");
    registry.mode("", "READWRITE");
    CHECK(registry.mode("", "IMPORT") == "error 42205");
    CHECK(registry.add("s", "ab") == id(71));
    CHECK(registry.get("subjects/s/versions") == "[2,4,5]");
    registry.mode("/s", "READWRITE");
    registry.mode("", "READONLY_OVERRIDE");
    CHECK(registry.add("s", "ab") == id(71));
    CHECK(registry.add("s", "abc") == "error 42205");
    CHECK(registry.call("DELETE", "subjects/s") == "error 42205");
}

TEST_CASE("a tenant cannot read, change or take the ids of another's subjects") {
    Registry registry;
    registry.add("secret-value", "s");
    registry.add("mine.shared", "x", reference_to("secret-value"));
    registry.may = [](Operation, access::ResourceType type, std::string_view name) {
        return type == access::ResourceType::kTopic && (name == "own" || name.starts_with("mine."));
    };
    const std::string schema = R"({"schema":"s"})";
    for (const std::string subject : {"secret-value", "absent", "own-value-value"}) {
        CHECK(registry.get("subjects/" + subject + "/versions") == "error 40301");
        CHECK(registry.get("config/" + subject) == "error 40301");
        CHECK(registry.call("POST", "subjects/" + subject, schema) == "error 40301");
        CHECK(registry.call("DELETE", "subjects/" + subject) == "error 40301");
        CHECK(registry.add(subject, "s") == "error 40301");
        CHECK(registry.add("own-value", "o", reference_to(subject)) == "error 40301");
        CHECK(registry.level('/' + subject, "NONE") == "error 40301");
        CHECK(registry.mode('/' + subject, "READONLY") == "error 40301");
    }
    CHECK(registry.add("own-value", "o", reference_to("mine.shared")) == "error 40301");
    CHECK(registry.get("schemas/ids/1") == "error 40301");
    CHECK(registry.get("subjects") == R"(["mine.shared"])");
    CHECK(!registry.get("schemas").contains(R"("id":1)"));
    CHECK(registry.level("", "NONE") == "error 40301");
    CHECK(registry.add("own-key", "s") == id(1));
    CHECK(registry.get("schemas/ids/1/subjects") == R"(["own-key"])");
    registry.mode("/own-value", "IMPORT");
    CHECK(registry.add("own-value", "o", R"(,"id":2147483647)") == "error 40301");
}

TEST_CASE("a tenant cannot confirm a guessed schema by its id or GUID") {
    Registry registry;
    CHECK(registry.add("secret-value", "s") == id(1));
    const std::string by_guid = "schemas/guids/" + registry.state.find_id(1)->schema->guid;
    registry.user = "User:acme..*";
    registry.may = [](Operation, access::ResourceType, std::string_view name) {
        return name.starts_with("acme..");
    };
    CHECK(registry.get(by_guid) == "error 40403");
    CHECK(registry.add("acme..a-value", "s") == id(2));
    CHECK(registry.add("acme..b-value", "s") == id(2));
    CHECK(registry.get(by_guid) == registry.get("schemas/ids/2"));
}

TEST_CASE("a tenant cannot fill the registry with versions or with settings") {
    Registry registry;
    registry.may = [](Operation, access::ResourceType type, std::string_view) {
        return type == access::ResourceType::kTopic;
    };
    registry.add("s", "a");
    registry.level("/s", "NONE");
    registry.mode("/s", "READWRITE");
    CHECK(registry.compacted().state.size_bytes_of("User:ann") == registry.state.size_bytes());
    const SchemaPtr large = make_schema({.text = std::string(kSchemaBytesMax, 'a')});
    for (std::int32_t number = 1; number <= 32; ++number)
        registry.state.apply(VersionRecord{"large", number, 2, large, true, "User:ann"});
    CHECK(registry.add("t", "b") == "error 42209");
    CHECK(registry.level("/t", "NONE") == "error 42209");
    CHECK(registry.mode("/t", "READONLY") == "error 42209");
    registry.user = "User:bob";
    CHECK(registry.add("t", "b") == id(3));
    registry.call("DELETE", "subjects/t/versions/1");
    CHECK(registry.state.size_bytes_of("User:bob") > 0);
    registry.call("DELETE", "subjects/large?permanent=true");
    registry.user = "User:ann";
    CHECK(registry.add("u", "b") == id(3));
}

TEST_CASE("a writer cannot loosen the validation or the rule set that binds it") {
    const std::string rules = R"(,"ruleSet":{"domainRules":[
        {"kind":"TRANSFORM","mode":"WRITEREAD","name":"n","type":"ENCRYPT"}]})";
    Registry registry;
    registry.add("encrypted", "a", rules);
    registry.may = [](Operation operation, auto...) {
        return operation != Operation::kAlterConfigs;
    };
    CHECK(registry.add("encrypted", "a") == id(1));
    CHECK(registry.add("encrypted", "ab", R"(,"ruleSet":{})") == "error 40301");
    CHECK(registry.add("s-value", "a", rules) == "error 40301");
    CHECK(registry.add("s-value", "a") == id(2));
    registry.is_enforced = true;
    CHECK(registry.add("s-value", "a") == id(2));
    CHECK(registry.add("s-value", "ab") == "error 40301");
}

TEST_CASE("a new version inherits rules and metadata, and unsupported ones are rejected") {
    const std::string rule =
        R"({"kind":"TRANSFORM","mode":"WRITEREAD","name":"n","type":"ENCRYPT"})";
    Registry registry;
    registry.add(
        "s", "a",
        R"(,"metadata":{"properties":{"k":"v"}},"ruleSet":{"domainRules":[)" + rule + "]}");
    CHECK(registry.add("s", "a") == id(1));
    CHECK(registry.add("s", "ab") == id(2));
    CHECK(registry.get("subjects/s/metadata?key=k&value=v").contains(rule));
    CHECK(registry.state.find_id(2)->schema->has_write_rules());
    CHECK(registry.add("s", "ab", R"(,"ruleSet":{})") == id(3));
    CHECK(!registry.state.find_id(3)->schema->has_write_rules());
    for (const std::string rules : {R"({"enableAt":"SERVER"})", R"({"domainRules":[{}]})",
                                    R"({"domainRule":[]})", R"({"domainRules":7})"}) {
        CHECK(registry.add("t", "a", R"(,"ruleSet":)" + rules) == "error 42210");
    }
    CHECK(registry.call("PUT", "config", R"({"overrideRuleSet":{"a":1}})") == "error 42205");
}

TEST_CASE("the records of Confluent's registry are understood, and written in its format") {
    const std::string key = R"({"keytype":"SCHEMA","subject":"s","version":1,"magic":1})";
    Registry registry;
    registry.append({R"({"keytype":"NOOP","magic":0})", std::nullopt});
    registry.append({key, R"({"subject":"s","version":1,"id":9,"schema":"a b","deleted":false})"});
    registry.append(
        {R"({"keytype":"CONFIG","subject":null,"magic":0})", R"({"compatibilityLevel":"FULL"})"});
    CHECK(registry.get("config") == R"({"compatibilityLevel":"FULL"})");
    CHECK(registry.add("s", "ab") == id(9));
    registry.call("DELETE", "subjects/s/versions/1");
    CHECK(registry.log.back().key == key);
    CHECK(registry.call("POST", "subjects/s?deleted=true", R"({"schema":"ab"})").contains("a b"));
    registry.append(
        {R"({"keytype":"CLEAR_SUBJECT","subject":"s","magic":0})", R"({"subject":"s"})"});
    CHECK(registry.state.ids().empty());
    registry.append({R"({"keytype":"CONFIG","subject":"s","magic":0})",
                     R"({"defaultRuleSet":{"domainRules":[]}})"});
    CHECK(registry.add("s", "a") == "error 42205");
    CHECK(!decode_record(R"({"keytype":"SCHEMA","subject":":.other:s","version":1,"magic":1})",
                         R"({"id":1,"schema":"a"})"));
    registry.add("t", "a");
    CHECK(!registry.state.apply(VersionRecord{"u", 1, 10, make_schema({.text = "other"})}));
}

TEST_CASE("invalid and oversized requests are rejected") {
    Registry registry;
    CHECK(registry.add("s", "!") == "error 42201");
    CHECK(registry.add("s", "a", R"(,"schemaType":"XML")") == "error 42201");
    CHECK(registry.add("s", std::string(kSchemaBytesMax + 1, 'a')) == "error 42209");
    CHECK(registry.add("s", "a", R"(,"metadata":)" + std::string(100'000, '[')) == "error 400");
    CHECK(registry.add("s", "a", R"(,"id":4294967297)") == "error 400");
    for (const std::string subject : {"a\nb", "\xff", ":.context:s", "*", ""}) {
        CHECK(registry.add(subject, "a") == "error 42208");
    }
    CHECK(registry.get("subjects/s/versions/0") == "error 42202");
    CHECK(registry.level("", "SIDEWAYS") == "error 42203");
    CHECK(registry.mode("", "OFF") == "error 42204");
    CHECK(registry.call("PUT", "subjects") == "error 405");
    CHECK(registry.log.empty());
    for (int version = 1; version <= 8; ++version) {
        const SchemaPtr large = make_schema({.text = std::string(kSchemaBytesMax, 'a')});
        registry.state.apply(VersionRecord{"s", version, 1, large, true});
    }
    CHECK(registry.add("s", "b") == "error 42209");
    CHECK(registry.add("t", "b") == id(2));
}

TEST_CASE("after random changes, the compacted log gives the same registry") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        Random random(seed);
        const auto one_of = [&](std::vector<std::string> all) {
            return all[random.below(all.size())];
        };
        Registry registry;
        registry.level("", "NONE");
        for (int step = 0; step < 60; ++step) {
            const std::string subject = one_of({"s", "t"});
            if (random.below(2) == 0) registry.add(subject, one_of({"a", "b", "c", "d"}));
            if (random.below(8) == 0) registry.level('/' + subject, one_of({"FULL", "NONE"}));
            registry.call("DELETE",
                          "subjects/" + subject +
                              one_of({"", "/versions/1", "/versions/2", "/versions/latest"}) +
                              one_of({"", "?permanent=true", "?permanent=true"}));
            if (step % 10 != 9) continue;
            Registry copy = registry.compacted();
            CAPTURE(seed);
            for (const auto* const target : {"schemas", "schemas?deleted=true", "config/s"}) {
                CHECK(copy.get(target) == registry.get(target));
            }
            CHECK(copy.state.max_id() == registry.state.max_id());
        }
    }
}

}  // namespace
}  // namespace dlog::confluent
