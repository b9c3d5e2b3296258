#include "access/prefix_map.h"

#include <doctest/doctest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"

namespace dlog::access {
namespace {

using Map = std::map<std::string, int>;

/// Returns a short name from a small alphabet, so that names are often prefixes of each other.
std::string random_name(Random& random) {
    static constexpr char kLetters[] = {'a', 'b', '\0', '\xff'};
    std::string name;
    for (std::uint64_t left = random.below(7); left > 0; --left) name += kLetters[random.below(4)];
    return name;
}

Map all_of(const PrefixMap<int>& map) {
    Map all;
    map.visit_all([&](std::string_view name, int value) {
        // The keys arrive in order, so the end is the correct insertion hint.
        all.emplace_hint(all.end(), name, value);
        CHECK(all.rbegin()->first == name);
        return true;
    });
    return all;
}

Map prefixes_of(const PrefixMap<int>& map, const std::string& name) {
    Map found;
    std::size_t last = 0;
    map.visit_prefixes(name, [&](std::size_t size_bytes, int value) {
        CHECK(size_bytes >= last);
        last = size_bytes;
        CHECK(found.emplace(name.substr(0, size_bytes), value).second);
    });
    return found;
}

void check_equal(const PrefixMap<int>& map, const Map& model, Random& random) {
    CHECK(all_of(map) == model);
    CHECK(map.is_empty() == model.empty());
    for (int i = 0; i < 20; ++i) {
        const std::string name = random_name(random);
        const int* const found = map.find(name);
        CHECK((found != nullptr) == model.contains(name));
        if (found != nullptr) CHECK(*found == model.at(name));
        Map prefixes = model;
        std::erase_if(prefixes, [&](const auto& entry) { return !name.starts_with(entry.first); });
        CHECK(prefixes_of(map, name) == prefixes);
    }
}

TEST_CASE("a map holds what was set last, and earlier copies hold what they held") {
    for (std::uint64_t seed = 1; seed <= 200; ++seed) {
        Random random(seed);
        PrefixMap<int> map;
        Map model;
        std::vector<std::pair<PrefixMap<int>, Map>> copies;
        for (int step = 0; step < 100; ++step) {
            const std::string name = random_name(random);
            if (random.chance(2, 5)) {
                map.remove(name);
                model.erase(name);
            } else {
                map.set(name, step);
                model[name] = step;
            }
            if (random.chance(1, 10)) copies.emplace_back(map, model);
        }
        check_equal(map, model, random);
        for (const auto& [copy, expected] : copies) check_equal(copy, expected, random);
    }
}

TEST_CASE("a visit ends when it is told to") {
    PrefixMap<int> map;
    for (const char* name : {"a", "ab", "b", "c"}) map.set(name, 0);
    int visited = 0;
    CHECK(!map.visit_all([&](std::string_view, int) { return ++visited < 3; }));
    CHECK(visited == 3);
}

}  // namespace
}  // namespace dlog::access
