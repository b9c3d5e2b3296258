#include "node/topic_access.h"

#include <doctest/doctest.h>

#include "metadata/acls.h"
#include "metadata/catalog/hidden_names.h"

namespace dlog::node {
namespace {

using access::Operation;

TEST_CASE("only its owner and administrators reach a dropped topic") {
    const TopicId id{7, 42};
    metadata::State state;
    state.apply(metadata::TopicRecord{.name = metadata::hidden_name(id), .topic_id = id});
    state.apply(metadata::CatalogEntryRecord{
        .topic_id = id,
        .first_name = "t",
        .versions = {{.name = "t",
                      .visibility = static_cast<std::int8_t>(metadata::Visibility::kDropped),
                      .owner = "User:ann"}}});
    state.apply(metadata::acl_record({.resource_name = "t", .operation = Operation::kRead}));
    state.apply(metadata::acl_record({.resource_name = "*", .principal = "User:bob"}));
    state.apply(metadata::acl_record({.resource_type = access::ResourceType::kCluster,
                                      .resource_name = std::string(access::kClusterName),
                                      .principal = "User:root",
                                      .operation = Operation::kAlter}));
    const auto caller = [](std::string_view text) {
        return access::Caller{.principal = *access::parse_principal(text)};
    };
    const auto may = [&](std::string_view user, Operation operation) {
        return may_use_topic(state, {}, caller(user), operation, metadata::hidden_name(id));
    };
    CHECK(may("User:ann", Operation::kRead));
    CHECK_FALSE(may("User:ann", Operation::kDelete));
    CHECK_FALSE(may("User:bob", Operation::kRead));
    CHECK(may("User:root", Operation::kDelete));
    CHECK_FALSE(acts_as(state, caller("User:ann"), ""));
    CHECK_FALSE(acts_as(state, caller("User:ann"), "Role:ann"));
    CHECK(list_dropped_topics(state, {}, caller("User:ann")).size() == 1);
    CHECK(list_dropped_topics(state, {}, caller("User:bob")).empty());

    state.apply(metadata::CatalogEntryRecord{
        .topic_id = id,
        .first_name = "t",
        .versions = {{.name = "t",
                      .visibility = static_cast<std::int8_t>(metadata::Visibility::kDropped),
                      .owner = "Role:staff"}}});
    state.apply(metadata::RoleRecord{.role = "staff"});
    state.apply(metadata::RoleMemberRecord{.role = "staff", .member = "User:bob"});
    CHECK(may("User:bob", Operation::kRead));
    CHECK_FALSE(may("User:ann", Operation::kRead));
    CHECK_FALSE(may("User:staff", Operation::kRead));
}

}  // namespace
}  // namespace dlog::node
