#include "serde/jsonschema/schema.h"

#include <doctest/doctest.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/joined.h"
#include "serde/jsonschema/value.h"

namespace dlog::jsonschema {
namespace {

namespace fs = std::filesystem;

const fs::path kDebianSuite = "/usr/share/json-schema-test-suite";

Schema schema_of(std::string_view text, std::span<const Reference> references = {}) {
    const auto compiled = compile(text, references);
    REQUIRE_MESSAGE(compiled, (compiled ? "" : compiled.error()));
    return Schema::load(compiled->program).value();
}

std::string compile_error(std::string_view text) {
    const auto compiled = compile(text, {});
    return compiled ? "" : compiled.error();
}

std::string error_of(std::string_view schema, std::string_view instance) {
    return schema_of(schema).find_error(instance).value_or("");
}

std::string text_of(const JsonValue& value) {
    std::string text;
    append_json(text, value);
    return text;
}

std::string file_text(const fs::path& path) {
    return (std::ostringstream() << std::ifstream(path).rdbuf()).str();
}

/// Runs one draft of the official suite.
struct Suite {
    Suite(const fs::path& root, const std::string& draft, const std::string& uri) {
        std::vector<std::pair<std::string, std::string>> files;
        for (const auto& file : fs::recursive_directory_iterator(root / "remotes"))
            if (file.is_regular_file())
                files.emplace_back(
                    "http://localhost:1234/" + fs::relative(file, root / "remotes").string(),
                    file_text(file));
        for (const auto& file : fs::directory_iterator(root / "tests" / draft)) {
            if (!file.is_regular_file()) continue;
            const JsonValue groups = parse_strict_json(file_text(file)).value();
            for (const JsonValue& group : groups.children) run(group, uri, files);
        }
    }

    void run(const JsonValue& group, const std::string& uri,
             const std::vector<std::pair<std::string, std::string>>& files) {
        std::string text = text_of(*group.find("schema"));
        if (text.starts_with("{\"") && !group.find("schema")->find("$schema"))
            text.insert(1, R"("$schema":"http://json-schema.org/)" + uri + "/schema\",");
        std::vector<Reference> remotes;
        for (const auto& [name, content] : files)
            if (text.contains("localhost:1234")) remotes.push_back({name, content});
        const auto compiled = compile(text, remotes);
        INFO(text);
        if (!compiled) {
            // Meta-schemas, other vocabularies, ambiguous dynamic references and long names of
            // Unicode properties are rejected.
            const std::string& error = compiled.error();
            CHECK_MESSAGE((error.contains("//json-schema.org/") || error.contains("$schema must") ||
                           error.contains("several possible") || error.contains("\\p{Letter}")),
                          error);
            rejected += group.find("tests")->children.size();
            return;
        }
        const Schema& schema = schemas.emplace_back(Schema::load(compiled->program).value());
        for (const JsonValue& test : group.find("tests")->children) {
            const std::string& instance = instances.emplace_back(text_of(*test.find("data")));
            CHECK_MESSAGE(!schema.find_error(instance) == test.find("valid")->is_true(), instance);
        }
    }

    /// Checks each compatible pair of schemas on all instances. Returns the number of such pairs.
    std::size_t check_compatibility() const {
        std::vector<std::vector<bool>> accepts(schemas.size());
        for (std::size_t i = 0; i < schemas.size(); ++i)
            for (const std::string& instance : instances)
                accepts[i].push_back(!schemas[i].find_error(instance));
        std::size_t pairs = 0;
        for (std::size_t reader = 0; reader < schemas.size(); ++reader) {
            for (std::size_t writer = 0; writer < schemas.size(); ++writer) {
                if (!schemas[reader].find_incompatibilities(schemas[writer]).empty()) continue;
                ++pairs;
                for (std::size_t i = 0; i < instances.size(); ++i)
                    if (accepts[writer][i] && !accepts[reader][i])
                        FAIL("schema ", reader, " rejects ", instances[i], " of schema ", writer);
            }
        }
        return pairs;
    }

    std::vector<Schema> schemas;
    std::vector<std::string> instances;
    std::size_t rejected = 0;
};

TEST_CASE("Debian's json-schema-test-suite passes" * doctest::skip(!fs::exists(kDebianSuite))) {
    for (const std::string number : {"4", "6", "7"}) {
        const Suite suite(kDebianSuite, "draft" + number, "draft-0" + number);
        CHECK(suite.instances.size() > 300);
        CHECK(suite.rejected <= 4);
        if (number == "7") CHECK(suite.check_compatibility() > 2 * suite.schemas.size());
    }
}

TEST_CASE("an error names the place and the keyword") {
    const char* const order = R"({"required":["id"],"additionalProperties":false,"properties":{
        "id":{"type":"integer"},"lines":{"items":{"properties":{"price":{"minimum":0}}}}}})";
    CHECK(error_of(order, R"({"id":1.0,"lines":[{"price":0}]})") == "");
    CHECK(error_of(order, "{}") == R"(the value lacks the member "id")");
    CHECK(error_of(order, R"({"id":1,"x":1})") == R"("/x" is not allowed)");
    CHECK(error_of(order, R"({"id":1,"lines":[{},{"price":-1e-400}]})") ==
          R"("/lines/1/price" violates "minimum": 0)");
    CHECK(error_of(order, R"({"id":"a","id":1})") == R"(the member "id" occurs twice)");
    CHECK(error_of(order, std::string("{\"id\":1}\0x", 10)) == "it is not valid JSON");
    CHECK(compile_error(R"({"items":{"maxLength":-1}})") ==
          "#/items/maxLength must be a non-negative integer");
    CHECK(compile_error(R"({"$ref":"https://example.com/a"})").contains("nor in its references"));
    CHECK(compile_error(R"j({"pattern":"(?=a)"})j").contains("without lookaround"));
}

TEST_CASE("numbers are exact") {
    CHECK(error_of(R"({"multipleOf":0.01})", "19.99") == "");
    CHECK(error_of(R"({"multipleOf":0.01})", "19.991") != "");
    CHECK(error_of(R"({"maximum":18446744073709551616})", "18446744073709551617") != "");
    CHECK(error_of(R"({"enum":[100,0]})", "0.1e3") == "");
    CHECK(error_of(R"({"enum":[100,0]})", "-0.0") == "");
}

TEST_CASE("later drafts evaluate the keywords beside a reference") {
    const char* const closed = R"({"$schema":"https://json-schema.org/draft/2020-12/schema",
        "$ref":"#a","$defs":{"x":{"$anchor":"a","properties":{"a":true}}},
        "anyOf":[{"properties":{"b":{"const":1}}},true],"unevaluatedProperties":false})";
    CHECK(error_of(closed, R"({"a":0,"b":1})") == "");
    CHECK(error_of(closed, R"({"a":0,"b":2})") == R"("/b" is not allowed)");
}

TEST_CASE("a reference is found by its name, also relative to the root's id") {
    const Reference references[] = {{"money.json", R"({"definitions":{"a":{"type":"number"}}})"}};
    for (const std::string id : {"", R"("$id":"https://example.com/shop/order.json",)"}) {
        const Schema schema =
            schema_of('{' + id + R"("items":{"$ref":"money.json#/definitions/a"}})", references);
        CHECK(!schema.find_error("[1]"));
        CHECK(schema.find_error("[true]"));
    }
}

TEST_CASE("hostile schemas and instances are bounded") {
    CHECK(compile_error(R"({"anyOf":[{"$ref":"#"}]})").contains("refers to itself"));
    CHECK(compile_error(std::string(100'000, '[')).contains("levels deep"));
    const char* const doubling =
        R"({"not":{"oneOf":[{"items":{"$ref":"#"}},{"items":{"$ref":"#"}}]}})";
    CHECK(
        error_of(doubling, std::string(60, '[') + std::string(60, ']')).contains("too many steps"));
}

TEST_CASE("regular expressions are charged their worst case, in time and in memory") {
    std::size_t work = 0;
    CHECK(!schema_of(R"({"pattern":"^x[a-z]{2}.{1,255}$"})")
               .find_error("\"xyz" + std::string(200, 'a') + '"', &work));
    CHECK(work < 10'000);
    const Schema wide = schema_of(R"({"pattern":"^[ab]*a[ab]{900}c"})");
    CHECK(wide.find_error('"' + std::string(1000, 'a') + '"', &work));
    CHECK(work > 400'000);
    CHECK(wide.find_error('"' + std::string(300'000, 'a') + '"')->contains("too many steps"));
    CHECK(wide.memory_bytes() > 100'000);
}

TEST_CASE("a long name that is used many times does not multiply the size of the columns") {
    std::string text = R"({"definitions":{"a":{"type":"object","properties":{")" +
                       std::string(50'000, 'n') + R"(":{}}}},"properties":{"last":{})";
    for (int i = 0; i < 200; ++i)
        text += ",\"p" + std::to_string(i) + R"(":{"$ref":"#/definitions/a"})";
    std::size_t bytes = 0;
    for (const schema::Column& column : schema_of(text + "}}").columns())
        bytes += column.type.size();
    CHECK(bytes < 3'000'000);
}

TEST_CASE("a reader is compatible if it accepts all that the writer does") {
    const auto closed = [](const std::string& properties, const std::string& required = "") {
        return R"({"type":"object","additionalProperties":false,"properties":{)" + properties +
               "},\"required\":[" + required + "]}";
    };
    const std::string a = R"("a":{"type":"integer"})";
    const std::string b = R"(,"b":{"type":"string"})";
    const std::string next = R"(,"next":{"oneOf":[{"type":"null"},{"$ref":"#"}]})";
    const auto event = [&](const std::string& name, const std::string& more = "") {
        return closed(R"("kind":{"const":")" + name + "\"}" + more, R"("kind")");
    };
    // The first of each pair is strictly wider.
    const std::pair<std::string, std::string> pairs[] = {
        {closed(a + b), closed(a)},
        {closed(a), closed(a, R"("a")")},
        {closed(a + next + b), closed(a + next)},
        {R"({"properties":{)" + a + "}}", R"({"properties":{)" + a + b + "}}"},
        {R"({"type":"number"})", R"({"type":"integer"})"},
        {R"({"enum":[1,2,3]})", R"({"enum":[2,1]})"},
        {R"({"minimum":0})", R"({"exclusiveMinimum":0})"},
        {R"({"multipleOf":2})", R"({"multipleOf":6})"},
        {R"({"items":{"maxLength":9}})", R"({"items":{"maxLength":3}})"},
        {R"({"anyOf":[{"type":"null"},{"type":"string"},{"type":"array"}]})",
         R"({"type":["null","string"]})"},
        {R"({"patternProperties":{"^x":{"type":"number"}},"additionalProperties":false})",
         R"({"patternProperties":{"^x":{"type":"integer"}},"additionalProperties":false})"},
        {"{\"oneOf\":[" + event("x", b) + ',' + event("y") + ',' + event("z") + "]}",
         "{\"oneOf\":[" + event("x") + ',' + event("y") + "]}"},
    };
    for (const auto& pair : pairs) {
        INFO(pair.first, " and ", pair.second);
        const Schema wide = schema_of(pair.first);
        const Schema narrow = schema_of(pair.second);
        CHECK(wide.find_incompatibilities(narrow).empty());
        CHECK(!narrow.find_incompatibilities(wide).empty());
    }
    // A second branch that also matches makes `oneOf` reject the instance.
    CHECK(!schema_of(R"({"oneOf":[{"type":"integer"},{"minimum":1}]})")
               .find_incompatibilities(schema_of(R"({"type":"integer"})"))
               .empty());
}

TEST_CASE("properties become columns") {
    const Schema schema = schema_of(R"({"type":"object","properties":{
        "id":{"type":"integer"},"name":{"type":["string","null"]},"any":{},"parent":{"$ref":"#"},
        "tags":{"type":"array","items":{"enum":["a","b"]}},
        "at":{"oneOf":[{"type":"null"},{"$ref":"#/definitions/point"}]}},
        "definitions":{"point":{"type":"object","properties":{"x":{"type":"number"}}}}})");
    CHECK(
        joined(schema.columns(), ", ", [](const auto& one) { return one.name + ' ' + one.type; }) ==
        R"(id BIGINT, name VARCHAR, any JSON, parent JSON, tags VARCHAR[], at STRUCT("x" DOUBLE))");
}

}  // namespace
}  // namespace dlog::jsonschema
