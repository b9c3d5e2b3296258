#include "node/topic_access.h"

#include <doctest/doctest.h>

#include "metadata/acls.h"
#include "metadata/catalog/hidden_names.h"
#include "schema/descriptor_settings.h"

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

TEST_CASE("a prefix ACL for a view does not expose its state table") {
    metadata::State state;
    const auto create = [&](TopicId id, const std::string& name, const std::string& owner,
                            const metadata::ConfigMap& settings) {
        state.apply(metadata::TopicRecord{.name = name, .topic_id = id});
        const schema::SharedDescriptor descriptor(schema::descriptor_of(settings));
        state.apply(metadata::CatalogEntryRecord{
            .topic_id = id,
            .first_name = name,
            .versions = {
                {.name = name, .owner = owner, .descriptor = std::string(descriptor.stored())}}});
    };
    const auto create_view = [&](TopicId id, const std::string& owner) {
        create(id, "v", owner, {{"live.inputs", "t,v.state"}, {"live.owner", owner}});
    };
    const auto may = [&](std::string_view user, Operation operation,
                         std::string_view name = "v.state") {
        return may_use_topic(state, {}, {.principal = *access::parse_principal(user)}, operation,
                             name);
    };
    create_view({1, 1}, "User:ann");
    create({1, 2}, "v.state", "User:ann", {{"schema", "state_key TEXT PRIMARY KEY, c0 INT"}});
    create({1, 3}, "v2.state", "User:ann", {{"schema", "id INT PRIMARY KEY, name TEXT"}});
    state.apply(metadata::acl_record(
        {.pattern_type = access::PatternType::kPrefixed, .resource_name = "v"}));
    state.apply(metadata::acl_record({.resource_name = "t", .principal = "User:bob"}));
    CHECK(may("User:ann", Operation::kWrite));
    CHECK(may("User:bob", Operation::kRead));
    CHECK_FALSE(may("User:bob", Operation::kWrite));
    CHECK_FALSE(may("User:eve", Operation::kRead));
    CHECK_FALSE(may("User:eve", Operation::kAlterConfigs));
    CHECK(may("User:eve", Operation::kRead, "v2.state"));

    state.apply(metadata::RemoveTopicRecord{.topic_id = {1, 1}});
    CHECK(may("User:ann", Operation::kRead));
    CHECK_FALSE(may("User:eve", Operation::kRead));
    create_view({1, 4}, "User:eve");
    CHECK_FALSE(may("User:eve", Operation::kRead));
    CHECK_FALSE(may("User:eve", Operation::kWrite));
}

}  // namespace
}  // namespace dlog::node
