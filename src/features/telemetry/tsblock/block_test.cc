#include "telemetry/tsblock/block.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/random.h"
#include "telemetry/tsblock/block_writer.h"

namespace dlog::tsblock {
namespace {

constexpr TimeRange kAlways{INT64_MIN, INT64_MAX};

Bytes encoded(const Columns& samples) {
    Bytes chunk;
    encode_chunk(samples, 0, samples.times_ms.size(), chunk);
    return chunk;
}

std::string key_of(const std::string& value) {
    Bytes key;
    for (const std::string& text : {std::string("job"), value}) {
        put_fixed(key, static_cast<std::uint32_t>(text.size()));
        put_bytes(key, as_bytes(text));
    }
    return std::string(as_text(key));
}

/// A metric name, a key, a time and a value.
using Rows = std::multiset<std::tuple<std::string, std::string, std::int64_t, double>>;

Bytes write_block(const Rows& rows, Random& random) {
    std::vector<Rows::value_type> shuffled(rows.begin(), rows.end());
    shuffle(shuffled, random);
    BlockWriter writer;
    Bytes block;
    for (const auto& [name, key, ms, value] : shuffled) {
        writer.add(writer.series(name, key, Kind::kFloat), Sample{ms, value});
        if (random.chance(1, 3000)) put_bytes(block, writer.flush().value());
    }
    put_bytes(block, writer.flush().value());
    put_bytes(block, std::move(writer).finish());
    return block;
}

/// Skips what is malformed.
Rows read_block(ByteView block, const std::string& name, TimeRange times) {
    Rows rows;
    PageReader reader;
    const auto take = [&](const Entry& entry) {
        const Columns* const samples = entry.name == name ? reader.read(entry) : nullptr;
        for (std::size_t i = 0; samples != nullptr && i < samples->floats.size(); ++i) {
            if (times.contains(samples->times_ms[i]))
                rows.emplace(name, entry.key, samples->times_ms[i], samples->floats[i]);
        }
    };
    const auto pages = find_pages(block, PageType::kSeries, times);
    for (const Page& page : pages.value_or(std::vector<Page>())) {
        if (page.may_have(name))
            std::ranges::for_each(reader.open(page).value_or(std::span<const Entry>()), take);
    }
    return rows;
}

TEST_CASE("a chunk keeps every bit of its times, floats and delta ids") {
    Random random(1);
    const std::vector odd{-0.0, std::nan("7"), HUGE_VAL, 0x1p53, 0x1p63, 5e-324, 0.1 + 0.2, 1e-12};
    for (int round = 0; round < 500; ++round) {
        Columns samples{Kind::kFloatDelta};
        const double divisor = std::pow(10, random.between(0, 14));
        for (std::int64_t left = random.between(1, round % 2 == 0 ? 4 : 1024); left > 0; --left) {
            const auto word = [&] {
                return static_cast<std::int64_t>(random.next()) >> round % 64;
            };
            samples.times_ms.push_back(word());
            samples.delta_ids.push_back(word());
            samples.floats.push_back(random.chance(1, 500) || round % 50 == 0
                                         ? odd[random.below(odd.size())]
                                         : static_cast<double>(word()) / divisor);
        }
        Columns decoded;
        REQUIRE(decode_chunk(encoded(samples), decoded));
        const auto bits = [](double value) { return std::bit_cast<std::uint64_t>(value); };
        CHECK(decoded.times_ms == samples.times_ms);
        CHECK(decoded.delta_ids == samples.delta_ids);
        CHECK(std::ranges::equal(decoded.floats, samples.floats, {}, bits, bits));
    }
}

TEST_CASE("a regular decimal counter takes a byte per sample before compression") {
    Columns samples;
    for (std::int64_t i = 0; i < 480; ++i) {
        samples.times_ms.push_back(1'800'000'000'000 + 15'000 * i);
        samples.floats.push_back(static_cast<double>(123'456'789 + 70 * i + i % 7) / 100);
    }
    CHECK(encoded(samples).size() < 480 + 24);
}

TEST_CASE("a chunk keeps histograms, and is rejected if it is truncated") {
    const std::vector<histograms::Histogram> all{
        {.layout = {3, 1e-9},
         .is_gauge = true,
         .count = 7.5,
         .sum = -3,
         .zero_count = 1,
         .negative = {{-4, 2}},
         .positive = {{0, 0.5}, {70'000, 4}}},
        {.layout = {histograms::kCustomSchema, 0, {-1, 0.25}}, .count = 2, .positive = {{2, 2}}}};
    Columns samples{Kind::kHistogram, {1, 1}};
    for (const auto& one : all)
        samples.histograms.push_back(std::make_shared<histograms::Histogram>(one));
    const Bytes chunk = encoded(samples);
    Columns decoded;
    REQUIRE(decode_chunk(chunk, decoded));
    for (std::size_t i = 0; i < all.size(); ++i) {
        CHECK(decoded.histograms[i]->equals(all[i]));
        CHECK(decoded.histograms[i]->is_gauge == all[i].is_gauge);
    }
    for (std::size_t size = 0; size < chunk.size(); ++size)
        CHECK(!decode_chunk(ByteView(chunk).first(size), decoded));
}

TEST_CASE("the directory finds all samples of a name and a time range") {
    Random random(2);
    const std::string prefix(kNamePrefixBytes, 'm');
    const std::vector<std::string> names{"a", "b", prefix, prefix + "x", prefix + "y", "z"};
    Rows rows;
    for (int i = 0; i < 10'000; ++i) {
        const std::string& name = names[random.below(names.size())];
        rows.emplace(name, key_of(name + std::to_string(random.below(60))),
                     random.between(-2 * kWindowMs, 2 * kWindowMs), i);
    }
    const Bytes block = write_block(rows, random);
    for (const std::string& name : names) {
        const std::int64_t first_ms = random.between(-2 * kWindowMs, kWindowMs);
        const TimeRange times{first_ms, first_ms + kWindowMs / 2};
        Rows expected = rows;
        std::erase_if(expected, [&](const auto& row) {
            return std::get<0>(row) != name || !times.contains(std::get<2>(row));
        });
        CHECK(read_block(block, name, times) == expected);
    }
}

TEST_CASE("a writer counts the key of a sparse series once for each window") {
    Random random(4);
    std::string value(20'000, ' ');
    for (char& each : value) each = static_cast<char>(random.next());
    BlockWriter writer;
    for (std::int64_t i = 0; i < 100; ++i)
        writer.add(writer.series("up", key_of(value), Kind::kFloat), Sample{i * kWindowMs});
    const std::size_t estimate = writer.bytes();
    // The value is in a series page and in a label page.
    CHECK(writer.flush().value().size() < 3 * estimate);
}

TEST_CASE("a reader survives every flipped bit and truncation of a block") {
    Random random(3);
    const Rows rows{
        {"up", key_of("a"), 1, 0.5}, {"up", key_of("a"), 9, 2}, {"up", key_of("b"), 4, 1}};
    const Bytes block = write_block(rows, random);
    REQUIRE(read_block(block, "up", kAlways) == rows);
    for (std::size_t bit = 0; bit < 8 * block.size(); ++bit) {
        Bytes flipped = block;
        flipped[bit / 8] ^= static_cast<std::uint8_t>(1 << bit % 8);
        (void)read_block(flipped, "up", kAlways);
        CHECK(!find_pages(ByteView(block).first(bit / 8), PageType::kSeries, kAlways));
    }
}

}  // namespace
}  // namespace dlog::tsblock
