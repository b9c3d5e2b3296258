/// The disk limit on whole simulated nodes.
#include "guard/tenants/accounts.h"

#include <doctest/doctest.h>

#include "broker/testing_nodes.h"
#include "protocol/messages/create_acls.h"
#include "protocol/messages/incremental_alter_configs.h"

namespace dlog::broker::testing {
namespace {

Task<void> create_small_tenant(Wire& wire) {
    protocol::CreateAclsRequest acls;
    for (const auto& [type, name] :
         {std::pair<std::int8_t, std::string>(2, "*"), {4, "kafka-cluster"}})
        acls.creations.push_back({.resource_type = type,
                                  .resource_name = name,
                                  .principal = "User:*",
                                  .host = "*",
                                  .operation = 2,
                                  .permission_type = 3});
    (void)co_await call(wire, 2, std::move(acls));
    protocol::IncrementalAlterConfigsRequest request;
    request.resources.push_back({.resource_type = 103,
                                 .resource_name = "acme",
                                 .configs = {{.name = "action", .value = "create"},
                                             {.name = "disk.bytes", .value = "29000"}}});
    const auto reply = co_await call(wire, 1, std::move(request));
    CHECK(reply.message.responses.at(0).error_code == ErrorCode::kNone);
    for (const char* const topic : {"acme..a", "acme..b"})
        co_await create_replicated(wire, topic, 1);
}

TEST_CASE("a tenant stays full on all nodes, while one is dead and after it returns") {
    for (std::uint64_t seed = 1; seed <= 5; ++seed) {
        Nodes nodes(3, seed);
        nodes.wait_for_all();
        nodes.run(1, create_small_tenant);
        const std::int32_t victim = next_leader_of(nodes, 1, "acme..a", -1);
        const std::int32_t witness = victim % 3 + 1;
        const auto append = [&](const std::string& topic, ErrorCode expected) {
            nodes.run(leader_of(nodes, witness, topic), [&](Wire& wire) {
                return append_values(wire, topic, {std::string(10'000, 'x')}, expected);
            });
        };
        const auto check_full = [&] {
            nodes.world.run_for(seconds(10));
            for (const char* const topic : {"acme..a", "acme..b"})
                append(topic, ErrorCode::kPolicyViolation);
            const node::Core& core = *nodes.program(witness).node->cores().front();
            CHECK(tenants::Accounts::of(core).cluster_usage("acme").disk_bytes / 1000 == 30);
        };
        nodes.world.run_for(seconds(1));
        append("acme..a", ErrorCode::kNone);
        append("acme..a", ErrorCode::kPolicyViolation);
        check_full();
        nodes.world.crash(nodes.host(victim));
        check_full();
        nodes.world.restart(nodes.host(victim));
        nodes.wait_for_all();
        check_full();
    }
}

}  // namespace
}  // namespace dlog::broker::testing
