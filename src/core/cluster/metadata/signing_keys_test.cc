#include "metadata/signing_keys.h"

#include <doctest/doctest.h>

#include "metadata/testing_cluster.h"

namespace dlog::metadata {
namespace {

using protocol::ErrorCode;

RotateLogKey change(std::int32_t number) {
    const std::string name = std::to_string(number);
    return {.number = number, .seed = "seed " + name, .note = "note " + name};
}

TEST_CASE("the logs have one key after the other, each change once") {
    TestCluster cluster;
    (void)cluster.add_node(1);
    CHECK(cluster.state.log_keys() == nullptr);

    CHECK(cluster.ask(change(1)).code == ErrorCode::kNone);
    // Two nodes rotate the key concurrently: the second rotation is rejected.
    CHECK(cluster.ask(change(1)).code == ErrorCode::kInvalidRequest);
    CHECK(cluster.ask(change(3)).code == ErrorCode::kInvalidRequest);
    CHECK(cluster.ask(change(2)).code == ErrorCode::kNone);
    REQUIRE(cluster.state.log_keys() != nullptr);
    CHECK(*cluster.state.log_keys() == LogKeys{.seed = "seed 2", .notes = {"note 1", "note 2"}});
    LogKeyRecord late;
    late.number = 2;
    late.seed = "another";
    cluster.apply({late});
    CHECK(cluster.state.log_keys()->seed == "seed 2");

    for (std::int32_t number = 3; std::cmp_less_equal(number, kLogKeyRotationsMax); ++number) {
        CHECK(cluster.ask(change(number)).code == ErrorCode::kNone);
    }
    CHECK(cluster.ask(change(kLogKeyRotationsMax + 1)).code == ErrorCode::kPolicyViolation);
}

}  // namespace
}  // namespace dlog::metadata
