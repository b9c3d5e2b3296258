/// Compares random changes with a model that stores each instant.
#include "graphs/sparql/facts/changes.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <utility>

#include "base/random.h"

namespace dlog::facts {
namespace {

constexpr ValidTime kInstants = 12;

/// The source of each value at each instant at which it holds.
using Model = std::map<std::pair<std::string, ValidTime>, std::optional<std::string>>;

Change random_change(Random& random) {
    Change change{.kind = static_cast<Change::Kind>(random.below(3)),
                  .value = std::to_string(random.below(3))};
    const auto from = static_cast<ValidTime>(random.between(1, kInstants - 2));
    if (random.chance(3, 4)) change.period.from = from;
    if (random.chance(3, 4))
        change.period.to = static_cast<ValidTime>(random.between(from + 1, kInstants - 1));
    if (random.chance(1, 2)) change.period.source = std::to_string(random.below(2));
    return change;
}

void apply_to_model(Model& model, const Change& change) {
    std::erase_if(model, [&](const auto& fact) {
        const auto& [value, time] = fact.first;
        return change.period.contains(time) &&
               (value == change.value || change.kind == Change::Kind::kSet);
    });
    for (ValidTime time = 0; time < kInstants; ++time)
        if (change.kind != Change::Kind::kRemove && change.period.contains(time))
            model[{change.value, time}] = change.period.source;
}

Model model_of(const ValuePeriods& stored) {
    Model model;
    for (const auto& [value, periods] : stored) {
        CHECK(std::ranges::adjacent_find(periods, [](const Period& one, const Period& next) {
                  return one.to > next.from || (one.to == next.from && one.source == next.source);
              }) == periods.end());
        for (const Period& period : periods)
            apply_to_model(model, {.value = value, .period = period});
    }
    return model;
}

TEST_CASE("a change affects only its period, and the differences replay to the same state") {
    Random random(1);
    for (int round = 0; round < 300; ++round) {
        ValuePeriods stored;
        Model expected;
        Model replayed;
        for (int transaction = 0; transaction < 8; ++transaction) {
            std::vector<Change> changes(1 + random.below(4));
            for (Change& change : changes) apply_to_model(expected, change = random_change(random));
            std::size_t pieces_left = 1000;
            const ValuePeriods changed = apply_changes(stored, changes, pieces_left).value();
            for (const auto& [value, periods] : changed) {
                const auto [retracted, asserted] = difference(stored[value], periods);
                CHECK(retracted.size() + asserted.size() > 0);
                for (const Period& period : retracted)
                    apply_to_model(replayed, {Change::Kind::kRemove, value, period});
                for (const Period& period : asserted)
                    apply_to_model(replayed, {Change::Kind::kAdd, value, period});
                stored[value] = periods;
            }
            REQUIRE(model_of(stored) == expected);
            REQUIRE(replayed == expected);
        }
    }
}

TEST_CASE("a series of values takes linear work, and a quadratic result is rejected") {
    constexpr ValidTime kCount = 1000;
    std::vector<Change> series;
    ValuePeriods timeless;
    for (ValidTime i = 0; i < kCount; ++i) {
        series.push_back({Change::Kind::kSet, std::to_string(i), {2 * i, 2 * i + 1}});
        timeless["always " + std::to_string(i)] = {Period()};
    }
    std::size_t pieces_left = 2 * kCount;
    CHECK(apply_changes({}, series, pieces_left).value().size() == kCount);
    pieces_left = 100 * kCount;
    CHECK(!apply_changes(timeless, series, pieces_left));
}

}  // namespace
}  // namespace dlog::facts
