#include "access/capability/capability.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/hex.h"

namespace dlog::capability {
namespace {

Macaroon macaroon_with(const std::vector<std::string>& caveats) {
    Macaroon macaroon = Macaroon::mint("id", "root");
    for (const std::string& caveat : caveats) macaroon.add_caveat(caveat);
    return macaroon;
}

/// One element for each request of a fixed list: '1' if it is permitted.
std::string permitted_by(const std::vector<std::string>& caveats) {
    using enum access::Operation;
    constexpr auto kTopic = access::ResourceType::kTopic;
    constexpr auto kGroup = access::ResourceType::kGroup;
    const Capability capability = Capability::of(macaroon_with(caveats)).value();
    std::string result;
    for (const auto operation : {kRead, kWrite, kDescribe}) {
        for (const char* name : {"a", "a.replies", "b"}) {
            result += capability.permits(operation, kTopic, name) ? '1' : '0';
        }
        result += capability.permits(operation, kGroup, "g") ? "1 " : "0 ";
    }
    for (const char* key : {"ann", "anna", "a b*"}) {
        const record::Record record{.key = as_bytes(key), .value = as_bytes(R"({"Get":{}})")};
        result += capability.find_violation(record) ? '0' : '1';
    }
    return result;
}

TEST_CASE("signatures are those of libmacaroons' README") {
    Macaroon macaroon = Macaroon::mint("we used our secret key",
                                       "this is our super secret key; only we should know it");
    CHECK(hex(macaroon.signature).starts_with("e3d9e02908526c4c0039ae15114115d9"));
    macaroon.add_caveat("account = 3735928559");
    CHECK(hex(macaroon.signature).starts_with("1efe4763f290dbce0c1d08477367e11f"));
}

TEST_CASE("caveats permit exactly what each of them permits") {
    const std::pair<std::string, std::string> cases[] = {
        // Read, Write, Describe, keys
        {"topic = a", "1000 1000 1000 111"},
        {"topic = a* group:g", "1101 1101 1101 111"},
        {"operation = read", "1111 0000 1111 111"},
        {"operation = write describe", "0000 1111 1111 111"},
        {"key = ann a%20b%2A", "0000 1110 1110 101"},
        {"key = ann*", "0000 1110 1110 110"},
        {"actor = a/ann", "0000 1000 1000 100"},
        {"actor = a/* a.replies", "0100 1000 1100 111"},
        {"actor = b/anna", "0000 0010 0010 010"},
    };
    for (const auto& [first, first_permits] : cases) {
        CHECK(permitted_by({first}) == first_permits);
        for (const auto& [second, second_permits] : cases) {
            std::string both = first_permits;
            for (std::size_t i = 0; i < both.size(); ++i) both[i] &= second_permits[i];
            CHECK_MESSAGE(permitted_by({first, second}) == both, first, " and ", second);
        }
    }
}

TEST_CASE("the earliest time caveat counts") {
    const auto capability = Capability::of(
        macaroon_with({"time < 1970-01-01T00:00:01Z", "time < 2030-01-01T00:00:00Z"}));
    CHECK(capability.value().expires().ms == 1000);
}

TEST_CASE("unknown and malformed caveats are rejected") {
    for (const char* caveat :
         {"", "topic", "topic =", "topic = ", "topic = a  b", "topic != a", "host = a", "key = %4",
          "key = %zz", "operation = alter", "time < soon", "time > 2030-01-01T00:00:00Z",
          "actor = a", "actor = a/", "actor = a*/b", "actor = a/b c", "actor = a/b a.replies.*"}) {
        CHECK_MESSAGE(!Capability::of(macaroon_with({caveat})), std::string(caveat));
    }
}

TEST_CASE("a macaroon survives its encoding, but no truncation or excess") {
    const Macaroon macaroon = macaroon_with({"topic = a", "key = " + std::string(300, 'k')});
    const std::string text = macaroon.text();
    CHECK(Macaroon::parse(text).value() == macaroon);
    for (std::size_t size = 0; size < text.size(); ++size)
        CHECK(!Macaroon::parse(text.substr(0, size)));
    CHECK(!Macaroon::parse(macaroon_with({std::string(kTextBytesMax, 'k')}).text()));
    CHECK(!Macaroon::parse(
        macaroon_with(std::vector<std::string>(kCaveatsMax + 1, "key = a")).text()));
}

}  // namespace
}  // namespace dlog::capability
