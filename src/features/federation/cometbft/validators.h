/// The validators of one height, and the verification of their commits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "federation/cometbft/header.h"
#include "federation/cometbft/keys.h"
#include "federation/cometbft/votes.h"

namespace dlog::cometbft {

inline constexpr std::size_t kValidatorsMax = 64;
/// Keeps the total below CometBFT's limit of 2^60.
inline constexpr std::int64_t kPowerMax = 1'000'000'000'000'000;

struct Validator {
    PublicKey key = {};
    std::int64_t power = 0;

    bool operator==(const Validator&) const = default;
    auto fields(this auto& self) { return std::tie(self.key, self.power); }
};

struct ValidatorSet {
    /// By descending power, then by ascending address.
    std::vector<Validator> validators;

    bool operator==(const ValidatorSet&) const = default;
    auto fields(this auto& self) { return std::tie(self.validators); }

    /// Sorts `validators`, whose keys must be distinct.
    [[nodiscard]] static ValidatorSet of(std::vector<Validator> validators);

    /// Checks the number of validators and their powers, which the other methods rely on.
    [[nodiscard]] bool is_well_formed() const;
    [[nodiscard]] std::size_t size() const { return validators.size(); }
    [[nodiscard]] const Validator& operator[](std::size_t index) const;
    [[nodiscard]] std::optional<ValidatorIndex> find(const PublicKey& key) const;
    [[nodiscard]] std::optional<ValidatorIndex> find(const Address& address) const;
    /// 0 if the key is not a validator's.
    [[nodiscard]] std::int64_t power_of(const PublicKey& key) const;
    [[nodiscard]] std::int64_t total_power() const;
    /// True for more than two thirds of the total power.
    [[nodiscard]] bool is_quorum(std::int64_t power) const;
    /// True for more than one third, which includes a correct validator.
    [[nodiscard]] bool includes_correct(std::int64_t power) const;
    [[nodiscard]] Hash hash() const;
};

/// Checks that `validators` are those of the header, and that more than two thirds of their power
/// signed it. All arguments may be untrusted. Returns the power that signed.
[[nodiscard]] std::expected<std::int64_t, std::string> verify_commit(
    const Header& header, const Commit& commit, const ValidatorSet& validators);

}  // namespace dlog::cometbft
