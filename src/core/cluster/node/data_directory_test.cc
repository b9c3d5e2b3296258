#include "node/data_directory.h"

#include <doctest/doctest.h>

#include <vector>

namespace dlog::node {
namespace {

const NodeMeta kMeta{.node_id = NodeId(7), .cluster_id = "abcDEF-_123", .epoch = LeaderEpoch(42)};

TEST_CASE("the meta file reads back as it was written") {
    const Buffer bytes = encode_node_meta(kMeta);
    const auto meta = decode_node_meta(bytes.view());
    REQUIRE(meta.has_value());
    CHECK(*meta == kMeta);
}

TEST_CASE("any truncation and any flipped bit of the meta file is noticed") {
    const Buffer bytes = encode_node_meta(kMeta);
    for (std::size_t size = 0; size < bytes.size(); ++size) {
        CHECK(!decode_node_meta(bytes.view().first(size)).has_value());
    }
    for (std::size_t bit = 0; bit < bytes.size() * 8; ++bit) {
        std::vector<std::uint8_t> corrupt(bytes.data(), bytes.data() + bytes.size());
        corrupt[bit / 8] ^= static_cast<std::uint8_t>(1U << (bit % 8));
        CAPTURE(bit);
        CHECK(!decode_node_meta(corrupt).has_value());
    }
}

TEST_CASE("two starts from copies of a directory differ in epoch, also after a clock far ahead") {
    const Timestamp now{1'800'000'000'000};
    const auto later = [&](std::int64_t seconds) { return Timestamp{now.ms + seconds * 1000}; };
    CHECK(next_standalone_epoch(LeaderEpoch(1), now) == first_epoch(now));
    CHECK(next_standalone_epoch(first_epoch(now), now) == first_epoch(now) + 1);

    const LeaderEpoch ahead = first_epoch(later(400'000'000));
    const LeaderEpoch lost = next_standalone_epoch(ahead, now);
    CHECK(lost > ahead);
    CHECK(next_standalone_epoch(ahead, later(60)) == lost + 60);
    CHECK(next_standalone_epoch(lost, later(50)) == lost + 50);
    CHECK(next_standalone_epoch(lost, now) == lost + 1);
}

}  // namespace
}  // namespace dlog::node
