#include "cli/sql/migration/proof.h"

#include <doctest/doctest.h>

#include <string>

#include "cli/sql/migration/schema_file.h"

namespace dlog::migration {
namespace {

constexpr std::string_view kAddresses = R"(
schema v1
  entity users (id BIGINT)
    name VARCHAR
    street VARCHAR
    boss -> users
schema v2
  entity people (id BIGINT)
    name VARCHAR
    home -> addresses
    boss -> people
  entity addresses (id BIGINT)
    street VARCHAR
mapping
  entity users -> people
    street -> home.street
)";

std::string with(std::string_view text, std::string_view from, std::string_view to) {
    std::string changed(text);
    const std::size_t at = changed.find(from);
    REQUIRE(at != std::string::npos);
    return changed.replace(at, from.size(), to);
}

struct Verdicts {
    std::vector<Verdict> equations;
    LossProof loss;
};

Verdicts judge(std::string_view text) {
    const auto migration = parse_schema_file(text);
    INFO((migration ? "" : std::to_string(migration.error().line) + migration.error().text));
    REQUIRE(migration.has_value());
    const PathRules before(migration->before);
    const PathRules after(migration->after);
    Verdicts verdicts;
    for (const EquationProof& proof : prove_equations(*migration, after)) {
        verdicts.equations.push_back(proof.holds);
    }
    verdicts.loss = prove_lossless(*migration, before, after);
    return verdicts;
}

TEST_CASE("columns that move to a new entity are not lost, in schemas with loops too") {
    CHECK(judge(kAddresses).loss.is_lossless == Verdict::kYes);
}

TEST_CASE("an equation holds if the new schema has it, and not otherwise") {
    const std::string old =
        with(kAddresses, "boss -> users", "boss -> users\n    boss.boss = boss");
    CHECK(judge(old).equations == std::vector{Verdict::kNo});
    const std::string both = with(old, "boss -> people", "boss -> people\n    boss.boss = boss");
    CHECK(judge(both).equations == std::vector{Verdict::kYes});
    CHECK(judge(both).loss.is_lossless == Verdict::kYes);
}

TEST_CASE("what the new schema has more of loses nothing") {
    CHECK(judge(with(kAddresses, "street VARCHAR\nmapping",
                     "street VARCHAR\n  entity cities (id BIGINT)\nmapping"))
              .loss.is_lossless == Verdict::kYes);
    CHECK(judge(with(kAddresses, "home ->", "mail VARCHAR\n    home ->")).loss.is_lossless ==
          Verdict::kYes);
}

TEST_CASE("it says why something is lost") {
    const auto dropped = judge(with(kAddresses, "street -> home.street", "street -> nothing")).loss;
    CHECK(dropped.is_lossless == Verdict::kNo);
    CHECK(dropped.text == "street is dropped");
    CHECK(dropped.line == 16);

    const auto merged = judge(with(kAddresses, "home.street", "name")).loss;
    CHECK(merged.is_lossless == Verdict::kNo);
    CHECK(merged.text == "name and street become one");

    const auto way =
        judge(with(kAddresses, "boss -> people", "boss -> people\n    aide -> people"));
    CHECK(way.loss.is_lossless == Verdict::kNo);
    CHECK(way.loss.text.starts_with("aide of people adds a path between old entities"));

    const auto two = judge(R"(
schema v1
  entity buyers (id BIGINT)
  entity sellers (id BIGINT)
schema v2
  entity people (id BIGINT)
mapping
  entity buyers -> people
  entity sellers -> people
)")
                         .loss;
    CHECK(two.is_lossless == Verdict::kNo);
    CHECK(two.text == "buyers and sellers are both people: each would have the other's rows too");
}

TEST_CASE("rules that run out of work call nothing lossless that is not") {
    const auto migration = parse_schema_file(R"(
schema v1
  entity users (id BIGINT)
    phone VARCHAR
    fax VARCHAR
schema v2
  entity users (id BIGINT)
    phone VARCHAR
    fax VARCHAR
    fax = phone
)");
    REQUIRE(migration.has_value());
    const auto verdict = [&](std::uint64_t work) {
        const PathRules before(migration->before, work);
        const PathRules after(migration->after, work);
        return prove_lossless(*migration, before, after).is_lossless;
    };
    for (std::uint64_t work = 0; work < 100; ++work) CHECK(verdict(work) != Verdict::kYes);
    CHECK(verdict(10'000) == Verdict::kNo);
}

TEST_CASE("rows that may differ in the old schema must not share a value in the new one") {
    // All orders of a customer would have one contact.
    const auto loss = judge(R"(
schema v1
  entity customers (id BIGINT)
  entity orders (id BIGINT)
    customer -> customers
    contact VARCHAR
schema v2
  entity customers (id BIGINT)
    mail VARCHAR
  entity orders (id BIGINT)
    customer -> customers
    contact VARCHAR
    contact = customer.mail
)")
                          .loss;
    CHECK(loss.is_lossless == Verdict::kNo);
    CHECK(loss.text.contains("contact"));
}

}  // namespace
}  // namespace dlog::migration
