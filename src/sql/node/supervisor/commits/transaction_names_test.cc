#include "supervisor/commits/transaction_names.h"

#include <doctest/doctest.h>

#include "node/core.h"

namespace dlog::supervisor {
namespace {

TEST_CASE("transactional ids are reused, and a preference is met if any id can meet it") {
    node::NodeShared node;
    node.dir.meta.node_id = NodeId(2);
    node.dir.meta.epoch = LeaderEpoch(7);
    TransactionNames names(node);
    const auto ends_in_five = [](std::string_view name) { return name.ends_with('5'); };
    CHECK(names.take() == "dlog-sql-2-7-1");
    CHECK(names.take(ends_in_five) == "dlog-sql-2-7-5");
    CHECK(names.take(ends_in_five) == "dlog-sql-2-7-15");
    CHECK(names.take([](std::string_view) { return false; }) == "dlog-sql-2-7-2");
    names.give_back("dlog-sql-2-7-5");
    CHECK(names.take(ends_in_five) == "dlog-sql-2-7-5");
}

}  // namespace
}  // namespace dlog::supervisor
