#include "remote/node_pages.h"

#include <doctest/doctest.h>

#include <memory>
#include <new>
#include <string>
#include <vector>

namespace dlog::remote {
namespace {

TEST_CASE("the page serves a snapshot only of partitions without open transactions") {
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
    CHECK(!pages.ranges(topics));
    CHECK(!pages.ranges({&topics[1], 1}));
    CHECK(!pages.range_of(*topics[1], 0));

    publish(2, 23, false);
    const auto settled = pages.ranges(topics).value();
    CHECK(settled[0][0].end == 10);
    CHECK(settled[1][0].end == 23);

    contract::Topic wide = *topics[1];
    wide.partition_count = 2;
    topics[1] = std::make_shared<contract::Topic>(wide);
    CHECK(!pages.ranges(topics));
    page.write({.topic = {.high = 0, .low = 2},
                .end = 7,
                .compacted_end = 5,
                .partition = 1,
                .until = Instant{INT64_MAX}});
    CHECK(pages.ranges(topics).value().at(1).at(1).end == 7);
    CHECK(pages.range_of(*topics[1], 1).value().compacted_end == 5);
}

}  // namespace
}  // namespace dlog::remote
