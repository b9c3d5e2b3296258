// Batches that are validated or recompressed in the compute pool.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "base/random.h"
#include "broker/testing_node.h"

namespace dlog::broker::testing {
namespace {

/// Sends `batch` and then a cheap one of another producer in one request. Returns whether the
/// cheap one was appended first, which shows that `batch` has left the event loop.
Task<bool> is_overtaken(Wire& wire, std::string topic, Buffer batch, codec::Compression codec) {
    record::BatchBuilder builder({.compression = codec});
    builder.append(Timestamp{1'000}, std::nullopt, as_bytes("cheap"));
    builder.set_producer(ProducerId(7), ProducerEpoch(0), 0);
    const Buffer cheap = *builder.build();
    auto request = produce_request(topic, 0, batch, 1);
    request.topic_data[0].partition_data.push_back({.index = 0, .records = cheap.view()});
    const auto results =
        (co_await call(wire, 9, request)).message.responses.at(0).partition_responses;
    for (const auto& result : results) CHECK(result.error_code == ErrorCode::kNone);
    co_return results.at(1).base_offset < results.at(0).base_offset;
}

Task<void> recompress_at_high_level(Wire& wire, std::string name, std::string level) {
    co_await create_topic(wire, name, 1,
                          {{"compression.type", name}, {"compression." + name + ".level", level}});
    const codec::Compression codec = *codec::compression_named(name);
    Random random(1);
    std::string value(200'000, ' ');
    for (char& byte : value) byte = static_cast<char>(random.next());
    CHECK(co_await is_overtaken(wire, name, batch_of({value}), codec));

    // A connection's batches keep their order, even without a producer id.
    const Buffer batches[] = {batch_of({value}), batch_of({"last"}, {.compression = codec})};
    for (const Buffer& batch : batches) co_await send(wire, 9, produce_request(name, 0, batch, 0));
    const auto fetched = co_await call(wire, 12, fetch_request(name, 0, 1));
    const ByteView stored = fetched.message.responses.at(0).partitions.at(0).records.view();
    CHECK(record::read_batch_header(stored)->compression() == codec);
    CHECK((values_in(stored) == std::vector<std::string>{value, value, "last"}));
}

TEST_CASE("slow recompression delays only the later batches of its producer") {
    Cluster cluster;
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "zstd", "22"); });
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "gzip", "9"); });
    cluster.run([](Wire& wire) { return recompress_at_high_level(wire, "lz4", "17"); });
    cluster.stop();
}

Task<void> produce_inflating_batches(Wire& wire) {
    co_await create_topic(wire, "t", 1, {{"max.decompressed.message.bytes", "18000000"}});
    const record::BatchSpec zstd{.compression = codec::Compression::kZstd};
    const auto fits =
        co_await produce(wire, "t", 0, batch_of({std::string(17'000'000, 'x')}, zstd));
    CHECK(fits.error_code == ErrorCode::kNone);
    const auto bomb =
        co_await produce(wire, "t", 0, batch_of({std::string(19'000'000, 'x')}, zstd));
    CHECK(bomb.error_code != ErrorCode::kNone);
}

TEST_CASE("a batch that inflates beyond the loop's budget is subject to the topic's limit") {
    Cluster().run(produce_inflating_batches);
}

}  // namespace
}  // namespace dlog::broker::testing
