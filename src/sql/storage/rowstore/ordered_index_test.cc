#include "rowstore/ordered_index.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <numeric>
#include <random>
#include <stdexcept>

namespace dlog::duck {
namespace {

OrderedIndex ordered_index_of(const std::vector<std::string>& keys,
                              const std::function<void()>& check) {
    OrderedIndex::Builder builder;
    for (std::uint32_t place = 0; place < keys.size(); ++place) builder.add(keys[place], place);
    return std::move(builder).finish(check);
}

/// The trailing zero byte keeps any key from being a prefix of another.
std::vector<std::string> random_keys(std::size_t count, const std::string& beginning) {
    std::mt19937 random(static_cast<unsigned>(count));
    std::vector<std::string> keys(count, beginning);
    for (std::string& key : keys) {
        for (auto rest = random() % 12; rest > 0; --rest) key += "\x01z\xFF"[random() % 3];
        key += '\0';
    }
    return keys;
}

TEST_CASE("an ordered index has the order of a stable sort, and finds the rank of any bound") {
    for (const std::size_t count : {0U, 1U, 16U, 17U, 1000U, 70'000U}) {
        for (const std::string& beginning : {std::string(), std::string(37, 'a')}) {
            CAPTURE(count);
            const auto keys = random_keys(count, beginning);
            const OrderedIndex index = ordered_index_of(keys, [] {});
            const auto key_at = [&](std::uint32_t place) -> const std::string& {
                return keys[place];
            };
            std::vector<std::uint32_t> places(count);
            std::iota(places.begin(), places.end(), 0U);
            std::ranges::sort(places, {}, [&](std::uint32_t place) {
                return std::pair(std::string_view(keys[place]), place);
            });
            REQUIRE(std::ranges::equal(index.places(), places));
            auto bounds = random_keys(100, beginning);
            bounds.insert(bounds.end(), {"", "\xFF\xFF", beginning + "z"});
            for (const std::string& bound : bounds)
                REQUIRE(std::ssize(index.places().first(index.rank_of(bound, key_at))) ==
                        std::ranges::lower_bound(places, bound, {}, key_at) - places.begin());
        }
    }
}

TEST_CASE("an ordered index takes less than six bytes a row, however long the keys are") {
    for (const std::size_t length : {4U, 500U})
        CHECK(ordered_index_of(random_keys(10'000, std::string(length, 'a')), [] {}).bytes() <
              60'000);
}

TEST_CASE("a sort for an ordered index can be ended") {
    CHECK_THROWS(
        ordered_index_of(random_keys(100, ""), [] { throw std::runtime_error("cancelled"); }));
}

}  // namespace
}  // namespace dlog::duck
