#include "federation/chain/election.h"

#include <algorithm>
#include <array>
#include <vector>

#include "base/assert.h"

namespace dlog::chain {

namespace {

/// The number of solutions between adjustments of the difficulty. Bitcoin's is 2,016.
constexpr std::int64_t kAdjustmentSolutions = 16;
/// As in Bitcoin, one adjustment changes the difficulty by at most this factor.
constexpr std::int64_t kAdjustmentFactorMax = 4;

std::int64_t elected_power(const State& state, const std::string& name) {
    switch (state.charter->mechanism) {
        case Mechanism::kTendermint:
            return state.charter->members.at(name).weight;
        case Mechanism::kPbft:
            return 1;
        case Mechanism::kStake:
            return std::min(state.members.at(name).bonded, cometbft::kPowerMax);
        case Mechanism::kWork:
            return std::ranges::count(state.work.window, name);
    }
    DLOG_UNREACHABLE();
}

/// Returns the `number`th element of a sequence over [0, total) in which every interval has its
/// share of elements, evenly spaced (Fibonacci hashing: Knuth, TAOCP vol. 3, §6.4).
std::int64_t spread(std::int64_t number, std::int64_t total) {
    constexpr std::uint64_t kGoldenRatio = 0x9e37'79b9'7f4a'7c15;
    const __uint128_t fraction = static_cast<std::uint64_t>(number) * kGoldenRatio;
    return static_cast<std::int64_t>(fraction * static_cast<std::uint64_t>(total) >> 64);
}

}  // namespace

std::optional<ValidatorSet> elect(const State& state) {
    std::vector<cometbft::Validator> validators;
    for (const auto& [name, terms] : state.charter->members) {
        const std::int64_t power = elected_power(state, name);
        if (power > 0) validators.push_back({terms.key, power});
    }
    if (validators.empty()) return std::nullopt;
    return ValidatorSet::of(std::move(validators));
}

cometbft::ValidatorIndex first_proposer(const State& state) {
    const ValidatorSet& validators = state.validators;
    const Mechanism mechanism = state.charter->mechanism;
    if (mechanism == Mechanism::kPbft) return validators.find(state.proposer).value_or(0);
    cometbft::ValidatorIndex index = 0;
    if (mechanism == Mechanism::kTendermint) {
        return static_cast<cometbft::ValidatorIndex>(state.height % std::ssize(validators));
    }
    std::int64_t position = spread(state.height, validators.total_power());
    while (position >= validators[index].power) position -= validators[index++].power;
    return index;
}

WorkState first_work(const Charter& genesis) {
    WorkState work{.seed = genesis.hash, .difficulty = genesis.work_difficulty};
    // Smooth weighted round-robin, so that the shares stay fair while the window is replaced.
    std::map<std::string, std::int64_t> credits;
    while (std::ssize(work.window) < genesis.work_window) {
        std::int64_t total = 0;
        for (const auto& [name, terms] : genesis.members) {
            credits[name] += terms.weight;
            total += terms.weight;
        }
        auto& [name, credit] =
            *std::ranges::max_element(credits, {}, [](const auto& one) { return one.second; });
        credit -= total;
        work.window.push_back(name);
    }
    return work;
}

Puzzle::Puzzle(const WorkState& work, const PublicKey& member)
    : prefix_(hash_of(work.seed, member)),
      target_(UINT64_MAX / static_cast<std::uint64_t>(work.difficulty)) {}

bool Puzzle::is_solved_by(std::int64_t nonce) const {
    std::array<std::uint8_t, sizeof(Hash) + sizeof(nonce)> input{};
    store_big_endian(std::ranges::copy(prefix_, input.data()).out, nonce);
    return load_big_endian<std::uint64_t>(merkle::blake3(input).data()) <= target_;
}

void add_solution(WorkState& work, const Charter& charter, const std::string& member,
                  std::int64_t nonce, std::int64_t time_ms) {
    work.seed = hash_of(work.seed, member, nonce);
    work.window.push_back(member);
    const std::int64_t excess = std::ssize(work.window) - charter.work_window;
    if (excess > 0) work.window.erase(work.window.begin(), work.window.begin() + excess);
    if (work.adjusted_ms == 0) {
        work.adjusted_ms = time_ms;
        return;
    }
    if (++work.solutions < kAdjustmentSolutions) return;
    const std::int64_t wanted_ms = kAdjustmentSolutions * charter.work_interval_ms;
    const std::int64_t taken_ms =
        std::clamp(time_ms - work.adjusted_ms, wanted_ms / kAdjustmentFactorMax,
                   wanted_ms * kAdjustmentFactorMax);
    DLOG_ASSERT(taken_ms > 0, taken_ms);
    const __int128_t difficulty = __int128_t{work.difficulty} * wanted_ms / taken_ms;
    work.difficulty = static_cast<std::int64_t>(std::clamp<__int128_t>(difficulty, 1, INT64_MAX));
    work.solutions = 0;
    work.adjusted_ms = time_ms;
}

}  // namespace dlog::chain
