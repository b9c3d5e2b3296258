#include "daemon/ldap/message.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>
#include <vector>

#include "daemon/ldap/ber.h"

namespace dlog::ldap {
namespace {

using namespace std::string_view_literals;

std::string result(std::int32_t id, Kind kind, std::int32_t code, std::string_view diagnostic) {
    return element(kSequence,
                   number(kInteger, id) + element(static_cast<std::uint8_t>(kind),
                                                  number(kEnumerated, code) + element(kOctets, "") +
                                                      element(kOctets, diagnostic)));
}

TEST_CASE("requests have the bytes that RFC 4511 gives them") {
    CHECK(bind_request(1, "cn=a", "pw") ==
          "\x30\x12\x02\x01\x01\x60\x0d\x02\x01\x03\x04\x04"
          "cn=a\x80\x02pw"sv);
    CHECK(start_tls_request(1) ==
          "\x30\x1d\x02\x01\x01\x77\x18\x80\x16"
          "1.3.6.1.4.1.1466.20037"sv);
    // RFC 4511 §4.5.1, with no attribute requested.
    CHECK(search_request(2, {.base = "o", .filter = "\x87\x01u", .size_limit = 200}) ==
          "\x30\x22\x02\x01\x02\x63\x1d\x04\x01o\x0a\x01\x02\x0a\x01\x00"
          "\x02\x02\x00\xc8\x02\x01\x05\x01\x01\x00\x87\x01u\x30\x05\x04\x03"
          "1.1"sv);
}

TEST_CASE("lengths of any size are written and read") {
    for (const std::size_t size : {0U, 127U, 128U, 255U, 256U, 70'000U}) {
        const std::string content(size, 'x');
        const std::string bytes = element(kOctets, content);
        const Extent extent = extent_of(bytes);
        CHECK(extent.kind == Extent::Kind::kKnown);
        CHECK(extent.header_bytes + extent.content_bytes == bytes.size());
        Elements elements(bytes);
        CHECK(elements.next(kOctets) == content);
        CHECK(elements.is_at_end());
    }
    CHECK(extent_of("\x30\x82\x01"sv).kind == Extent::Kind::kNeedsMore);
    CHECK(extent_of("\x30\x80\x00"sv).kind == Extent::Kind::kMalformed);
    CHECK(extent_of("\x30\x85\x01\x00\x00\x00\x00"sv).kind == Extent::Kind::kMalformed);
    CHECK(extent_of("\x1f\x01\x00"sv).kind == Extent::Kind::kMalformed);
}

TEST_CASE("answers are taken apart") {
    const auto refused = parse_response(result(7, Kind::kBound, 49, "data 52e"));
    REQUIRE(refused.has_value());
    CHECK(refused->id == 7);
    CHECK(refused->code == ResultCode::kInvalidCredentials);
    CHECK(refused->diagnostic == "data 52e");

    const std::string values = element(kOctets, "bi") + element(kOctets, "ops");
    const std::string attribute =
        element(kSequence, element(kOctets, "cn") + element(kSet, values));
    const std::string entry = element(kOctets, "cn=bi") + element(kSequence, attribute);
    const auto found = parse_response(element(
        kSequence, number(kInteger, 2) + element(static_cast<std::uint8_t>(Kind::kEntry), entry)));
    REQUIRE(found.has_value());
    CHECK(found->name == "cn=bi");
    CHECK(found->values == std::vector<std::string>{"bi", "ops"});
}

TEST_CASE("an answer that is cut anywhere is refused") {
    const std::string whole = result(7, Kind::kSearchDone, 0, "fine");
    for (std::size_t size = 0; size < whole.size(); ++size) {
        CHECK_FALSE(parse_response(std::string_view(whole).substr(0, size)).has_value());
    }
    CHECK_FALSE(parse_response(whole + "x").has_value());
    CHECK_FALSE(parse_response(element(kSequence, "")).has_value());
}

}  // namespace
}  // namespace dlog::ldap
