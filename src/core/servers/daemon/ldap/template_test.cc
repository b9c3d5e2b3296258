#include "daemon/ldap/template.h"

#include <doctest/doctest.h>

#include <string>
#include <string_view>

#include "daemon/ldap/ber.h"

namespace dlog::ldap {
namespace {

const Places kPlaces{{"user", "a*)(uid=b\\,+#"}, {"dn", "uid=ann,dc=example"}};

std::string pair(std::string_view type, std::string_view value) {
    return element(kOctets, type) + element(kOctets, value);
}

TEST_CASE("whatever characters a name has, a filter compares it and does nothing else") {
    CHECK(encode_filter("(uid={user})", kPlaces) == element(0xa3, pair("uid", kPlaces.at("user"))));
    CHECK(encode_filter("(&(objectClass=person)(|(uid={user})(mail={user})))", kPlaces) ==
          element(0xa0, element(0xa3, pair("objectClass", "person")) +
                            element(0xa1, element(0xa3, pair("uid", kPlaces.at("user"))) +
                                              element(0xa3, pair("mail", kPlaces.at("user"))))));
}

TEST_CASE("all kinds of comparisons are known (RFC 4515 §3)") {
    CHECK(encode_filter("(uid=*)", {}) == element(0x87, "uid"));
    CHECK(encode_filter("(!(a=\\2ab))", {}) == element(0xa2, element(0xa3, pair("a", "*b"))));
    CHECK(encode_filter("(a>=1)", {}) == element(0xa5, pair("a", "1")));
    CHECK(encode_filter("(a<=1)", {}) == element(0xa6, pair("a", "1")));
    CHECK(encode_filter("(a~=1)", {}) == element(0xa8, pair("a", "1")));
    CHECK(encode_filter("(cn=x*y*z)", {}) ==
          element(0xa4, element(kOctets, "cn") +
                            element(kSequence,
                                    element(0x80, "x") + element(0x81, "y") + element(0x82, "z"))));
    CHECK(encode_filter("(cn=*y*)", {}) ==
          element(0xa4, element(kOctets, "cn") + element(kSequence, element(0x81, "y"))));
    CHECK(encode_filter("(member:1.2.3:={dn})", kPlaces) ==
          element(0xa9, element(0x81, "1.2.3") + element(0x82, "member") +
                            element(0x83, kPlaces.at("dn"))));
}

TEST_CASE("a filter that is none is refused in words") {
    for (const char* text : {"", "uid=x", "(uid=x", "(uid)", "(=x)", "(uid=x)y", "(uid={who})",
                             "(uid={user)", "(uid=\\2)", "(uid=\\zz)", "(!uid=x)"}) {
        CAPTURE(text);
        const auto filter = encode_filter(text, kPlaces);
        REQUIRE_FALSE(filter.has_value());
        CHECK_FALSE(filter.error().empty());
    }
    CHECK_FALSE(encode_filter(std::string(50, '(') + "a=b", {}).has_value());
}

TEST_CASE("a name cannot leave its place in a distinguished name (RFC 4514 §2.4)") {
    CHECK(fill_name("uid={user},ou=people", {{"user", "ann.lee@x-y_1"}}) ==
          "uid=ann.lee@x-y_1,ou=people");
    CHECK(fill_name("uid={user},ou=people", {{"user", "a,ou=admins"}}) ==
          "uid=a\\2Cou\\3Dadmins,ou=people");
    CHECK(fill_name("uid={user}", {{"user", " #\"+;<>\\\n"}}) ==
          "uid=\\20\\23\\22\\2B\\3B\\3C\\3E\\5C\\0A");
    CHECK_FALSE(fill_name("uid={who}", {}).has_value());
}

}  // namespace
}  // namespace dlog::ldap
