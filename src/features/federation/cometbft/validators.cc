#include "federation/cometbft/validators.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "federation/cometbft/protobuf.h"

namespace dlog::cometbft {

ValidatorSet ValidatorSet::of(std::vector<Validator> validators) {
    std::ranges::sort(validators, {}, [](const Validator& validator) {
        return std::pair(-validator.power, address_of(validator.key));
    });
    ValidatorSet set{std::move(validators)};
    DLOG_ASSERT(set.is_well_formed(), set.size());
    return set;
}

bool ValidatorSet::is_well_formed() const {
    const auto has_power = [](const Validator& one) {
        return one.power > 0 && one.power <= kPowerMax;
    };
    return size() > 0 && size() <= kValidatorsMax && std::ranges::all_of(validators, has_power);
}

const Validator& ValidatorSet::operator[](std::size_t index) const {
    DLOG_ASSERT(index < size(), index, size());
    return validators[index];
}

std::optional<ValidatorIndex> ValidatorSet::find(const PublicKey& key) const {
    const auto found = std::ranges::find(validators, key, &Validator::key);
    if (found == validators.end()) return std::nullopt;
    return static_cast<ValidatorIndex>(found - validators.begin());
}

std::optional<ValidatorIndex> ValidatorSet::find(const Address& address) const {
    for (const Validator& validator : validators) {
        if (address_of(validator.key) == address) return find(validator.key);
    }
    return std::nullopt;
}

std::int64_t ValidatorSet::power_of(const PublicKey& key) const {
    const auto index = find(key);
    return index ? validators[*index].power : 0;
}

std::int64_t ValidatorSet::total_power() const {
    std::int64_t total = 0;
    for (const Validator& validator : validators) total += validator.power;
    return total;
}

bool ValidatorSet::is_quorum(std::int64_t power) const {
    return 3 * power > 2 * total_power();
}

bool ValidatorSet::includes_correct(std::int64_t power) const {
    return 3 * power > total_power();
}

Hash ValidatorSet::hash() const {
    std::vector<Protobuf> leaves;
    for (const auto& [key, power] : validators) {
        leaves.push_back(Protobuf().message(1, Protobuf().bytes(1, key)).number(2, power));
    }
    return merkle_root(leaves);
}

std::expected<std::int64_t, std::string> verify_commit(const Header& header, const Commit& commit,
                                                       const ValidatorSet& validators) {
    const auto invalid = [&](const std::string& reason) {
        return std::unexpected("the commit of block " + std::to_string(header.height) + reason);
    };
    if (!validators.is_well_formed() || validators.hash() != header.validators_hash) {
        return invalid(" is from another validator set");
    }
    std::int64_t power = 0;
    std::size_t next = 0;
    for (const Vote& vote : commit.votes(header.height, header.hash())) {
        if (!vote.is_well_formed() || vote.validator < next ||
            vote.validator >= validators.size()) {
            return invalid(" is malformed");
        }
        if (!vote.is_signed_by(validators[vote.validator].key, header.chain_id)) {
            return invalid(" has an invalid signature");
        }
        next = vote.validator + 1U;
        power += validators[vote.validator].power;
    }
    if (!validators.is_quorum(power)) {
        return invalid(" is not signed by more than two thirds of the voting power");
    }
    return power;
}

}  // namespace dlog::cometbft
