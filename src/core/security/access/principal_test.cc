#include "access/principal.h"

#include <doctest/doctest.h>

namespace dlog::access {

TEST_CASE("a principal is read as it is printed") {
    for (const char* text : {"User:ann", "User:CN=ann,OU=a:b", "Group:ops", "User:*"}) {
        const auto principal = parse_principal(text);
        REQUIRE(principal);
        CHECK(principal->text() == text);
    }
    CHECK(parse_principal("User:a:b")->name == "a:b");
    CHECK(Principal{}.text() == "User:ANONYMOUS");
}

TEST_CASE("a principal without a type or a name is none") {
    for (const char* text : {"", "ann", ":ann", "User:", ":"}) CHECK_FALSE(parse_principal(text));
}

}  // namespace dlog::access
