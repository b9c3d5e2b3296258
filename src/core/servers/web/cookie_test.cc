#include "web/cookie.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "metadata/acls.h"
#include "metadata/records.h"
#include "metadata/scram_users.h"

namespace dlog::web {
namespace {

constexpr Timestamp kNow{1'000};
constexpr Timestamp kEnd{2'000};
const access::Caller kAnn{.principal = {.name = "ann"}};

struct Cluster {
    explicit Cluster(char secret = 's') {
        state.apply(metadata::SecretRecord{.secret = std::string(32, secret)});
        set_password("ann", 1);
    }
    void set_password(std::string user, std::uint8_t key, bool is_removed = false) {
        auto record = metadata::credential_record(
            std::move(user), sasl::ScramMechanism::kSha256,
            {.salt = {1}, .stored_key = {key}, .server_key = {2}, .iterations = 4'096});
        record.is_removed = is_removed;
        state.apply(record);
    }
    metadata::State state;
};

TEST_CASE("a cookie names its user and the groups byte for byte, until its end") {
    const Cluster cluster;
    const access::Caller caller{.principal = {.name = "a\"; \xff"}, .groups = {"x,y", ""}};
    const std::string cookie = make_cookie(cluster.state, caller, kEnd).value();
    CHECK(cookie.find_first_of("\"; ,\\") == std::string::npos);
    CHECK(read_cookie(cluster.state, cookie, kNow) == caller);
    CHECK_FALSE(read_cookie(cluster.state, cookie, kEnd));
}

TEST_CASE("a cookie with any other character, or of another cluster, is nobody's") {
    const Cluster cluster;
    const std::string cookie = make_cookie(cluster.state, kAnn, kEnd).value();
    for (std::size_t i = 0; i < cookie.size(); ++i) {
        std::string forged = cookie;
        forged[i] = forged[i] == 'A' ? 'B' : 'A';
        CHECK_FALSE(read_cookie(cluster.state, forged, kNow));
        CHECK_FALSE(read_cookie(cluster.state, cookie.substr(0, i), kNow));
    }
    CHECK_FALSE(read_cookie(Cluster('t').state, cookie, kNow));
    CHECK_FALSE(make_cookie(metadata::State(), kAnn, kEnd));
}

TEST_CASE("a cookie ends with its user's password, and with no other") {
    Cluster cluster;
    const std::string cookie = make_cookie(cluster.state, kAnn, kEnd).value();
    cluster.set_password("bob", 7);
    CHECK(read_cookie(cluster.state, cookie, kNow).value().principal == kAnn.principal);
    cluster.set_password("ann", 2);
    CHECK_FALSE(read_cookie(cluster.state, cookie, kNow));
    cluster.set_password("ann", 2, true);
    CHECK_FALSE(read_cookie(cluster.state, cookie, kNow));
}

TEST_CASE("of too many groups a cookie keeps those that have a role") {
    Cluster cluster;
    cluster.state.apply(metadata::RoleRecord{.role = "reader"});
    cluster.state.apply(metadata::RoleMemberRecord{.role = "reader", .member = "Group:group 7"});
    access::Caller caller = kAnn;
    for (int i = 0; i < 1'000; ++i) caller.groups.push_back("group " + std::to_string(i));
    const auto read =
        read_cookie(cluster.state, make_cookie(cluster.state, caller, kEnd).value(), kNow);
    REQUIRE(read);
    CHECK(read->groups == std::vector<std::string>{"group 7", std::string(access::kUnknownGroups)});
}

TEST_CASE("the cookie of an OAuth token cannot change a password") {
    const Cluster cluster;
    access::Caller caller = kAnn;
    const auto may_change = [&] {
        const std::string cookie = make_cookie(cluster.state, caller, kEnd).value();
        return metadata::may_change_own_password(cluster.state,
                                                 read_cookie(cluster.state, cookie, kNow).value());
    };
    CHECK(may_change());
    caller.claims = {R"("unused":true)"};
    CHECK_FALSE(may_change());
}

TEST_CASE("a cookie keeps the claims that conditions read") {
    Cluster cluster;
    cluster.state.apply(metadata::acl_record({.resource_name = "a", .host = "if user.claims.b"}));
    access::Caller caller = kAnn;
    caller.claims = {R"("a":true)", R"("b":true)"};
    const std::string cookie = make_cookie(cluster.state, caller, kEnd).value();
    CHECK(read_cookie(cluster.state, cookie, kNow).value().claims == std::vector{caller.claims[1]});
}

TEST_CASE("a cookie is found by its whole name (RFC 6265 §4.2.1)") {
    CHECK(find_cookie("xa=1; a1=2; a=3=4; a=5", "a") == "3=4");
    CHECK_FALSE(find_cookie("a; b=a=1;;", "a"));
}

}  // namespace
}  // namespace dlog::web
