#include "base/shared_map.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"

namespace dlog {
namespace {

using Map = SharedMap<std::string, int>;
using Model = std::map<std::string, int, std::less<>>;

Model model_of(const Map& map) {
    Model model;
    for (const auto& [key, value] : map) model.emplace(key, value);
    return model;
}

/// Applies the changes that `compare` reports to the first map.
Model changed(const Map& before, const Map& after, std::size_t& visits) {
    Model model = model_of(before);
    Map::compare(before, after, true, [&](const auto* old, const auto* now) {
        ++visits;
        REQUIRE((old != nullptr || now != nullptr));
        if (now == nullptr) {
            model.erase(old->first);
        } else {
            model[now->first] = now->second;
        }
    });
    return model;
}

TEST_CASE("a map and its copies change independently of each other") {
    Random random(1);
    Map map;
    Model model;
    std::vector<std::pair<Map, Model>> copies;
    for (int i = 0; i < 20'000; ++i) {
        const std::string key = std::to_string(random.below(3000));
        if (random.chance(1, 3)) {
            CHECK(map.erase(std::string_view(key)) == (model.erase(key) == 1));
        } else {
            map.set(key, i);
            model[key] = i;
        }
        if (random.chance(1, 500)) copies.emplace_back(map, model);
    }
    copies.emplace_back(map, model);
    for (const auto& [copy, expected] : copies) {
        CHECK(model_of(copy) == expected);
        CHECK(copy.size() == expected.size());
        CHECK(copy.contains(std::string_view("17")) == expected.contains("17"));
    }
    for (std::size_t i = 1; i < copies.size(); ++i) {
        std::size_t visits = 0;
        CHECK(changed(copies[i - 1].first, copies[i].first, visits) == copies[i].second);
        CHECK(changed(copies[i].first, copies[0].first, visits) == copies[0].second);
    }
}

TEST_CASE("maps are compared in the time that their differences take") {
    Map map;
    for (int i = 0; i < 10'000; ++i) map.set(std::to_string(i), 0);
    const Map before = map;
    map.set("5000", 1);
    map.erase(std::string_view("77"));
    map.set("new", 2);
    std::vector<std::string> keys;
    Map::compare(before, map, true, [&](const auto* old, const auto* now) {
        keys.push_back(now == nullptr ? "-" + old->first : now->first);
    });
    CHECK(keys == std::vector<std::string>{"5000", "-77", "new"});
    std::size_t all = 0;
    Map::compare(before, map, false, [&](const auto*, const auto*) { ++all; });
    CHECK(all == 10'001);
}

}  // namespace
}  // namespace dlog
