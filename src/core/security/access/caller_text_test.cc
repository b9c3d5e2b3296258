#include "access/caller_text.h"

#include <doctest/doctest.h>

namespace dlog::access {
namespace {

TEST_CASE("a caller comes back from its text") {
    const Caller ann{.principal = {.name = "CN=Ann Lee,O=100%20"},
                     .groups = {"sales team", "%25"},
                     .host = "::1"};
    CHECK(parse_caller(caller_text(ann)) == ann);
    CHECK(parse_caller(caller_text({.is_owner = true})) == Caller{.is_owner = true});
}

TEST_CASE("a stored user keeps the mark of unknown groups") {
    const Caller ann{.principal = {.name = "ann"}};
    const Caller with_token{.principal = ann.principal, .groups = {std::string(kUnknownGroups)}};
    CHECK(parse_caller(caller_text(with_token)) == with_token);
    CHECK(parse_caller(caller_text(ann)) == ann);
}

TEST_CASE("no name makes its user the node's owner") {
    const Caller eve{.principal = {.name = "eve node-owner"}, .groups = {"a node-owner"}};
    CHECK(parse_caller(caller_text(eve)) == eve);
    CHECK(!parse_caller(""));
    CHECK(!parse_caller("User:eve root"));
}

}  // namespace
}  // namespace dlog::access
