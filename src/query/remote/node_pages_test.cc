#include "remote/node_pages.h"

#include <doctest/doctest.h>

#include <memory>
#include <new>
#include <string>
#include <vector>

namespace dlog::remote {
namespace {

TEST_CASE("the page serves a settled snapshot only without open transactions") {
    std::vector<std::uint64_t> words(shm::kCoreBytes / sizeof(std::uint64_t));
    const MutableBytes memory(reinterpret_cast<MutableBytes::pointer>(words.data()),
                              shm::kCoreBytes);
    shm::Page& page = *new (&shm::page_in(memory, 0)) shm::Page;
    const NodePages pages(memory);
    std::vector<contract::TopicPtr> topics;
    for (const char digit : {'1', '2'})
        topics.push_back(std::make_shared<contract::Topic>(
            contract::Topic{.name = "t", .id = std::string(31, '0') + digit}));
    const auto publish = [&](std::uint64_t id, std::int64_t end, bool has_open_transaction) {
        page.write({.topic = {.high = 0, .low = id},
                    .end = end,
                    .has_open_transaction = has_open_transaction,
                    .until = Instant{INT64_MAX}});
    };

    publish(1, 10, false);
    publish(2, 20, true);
    CHECK(!pages.ranges(topics, true));
    CHECK(!pages.ranges({&topics[1], 1}, true));
    CHECK(pages.ranges({&topics[1], 1}, false).value()[0][0].end == 20);

    publish(2, 23, false);
    const auto settled = pages.ranges(topics, true).value();
    CHECK(settled[0][0].end == 10);
    CHECK(settled[1][0].end == 23);
}

}  // namespace
}  // namespace dlog::remote
