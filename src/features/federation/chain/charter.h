/// The settings that the members of a federation have agreed on. The genesis file has the first
/// version, and proposals change it. docs/guides/verification/federated-topics.md lists the
/// settings.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cel/rules/record_rule.h"
#include "federation/chain/encoding.h"
#include "federation/cometbft/keys.h"

namespace dlog::chain {

using cometbft::Hash;
using cometbft::PrivateKey;
using cometbft::PublicKey;
using cometbft::Signature;

/// The highest value of the setting `version` whose blocks this program can execute.
inline constexpr std::int64_t kVersionMax = 1;

using Settings = std::map<std::string, std::string>;

enum class Mechanism : std::uint8_t { kTendermint, kPbft, kStake, kWork };

struct MemberTerms {
    PublicKey key = {};
    std::string address = {};  ///< "HOST:PORT", or empty if it must be discovered.
    std::int64_t weight = 1;
    /// Granted once, when the member is first added.
    std::int64_t balance = 1000;
    /// Far more than the balance, so that bonding that cannot win a member a third of the power.
    std::int64_t stake = 100'000;
};

enum class Role : std::uint8_t { kUntrusted, kObserver, kMember };

struct Charter {
    Settings settings;
    Hash hash = {};

    std::string topic;
    Mechanism mechanism = Mechanism::kTendermint;
    std::map<std::string, MemberTerms> members;
    std::set<PublicKey> observers;
    bool is_public = false;
    std::optional<rules::RecordRule> rule;

    std::int64_t version = 1;
    std::int64_t idle_ms = 10'000;
    std::int64_t timeout_ms = 1000;
    std::int64_t clock_drift_ms = 5000;
    std::int64_t governance_delay_ms = 3'600'000;
    std::int64_t governance_period_ms = 7 * 86'400'000LL;
    std::int64_t unbonding_ms = 21 * 86'400'000LL;
    std::int64_t work_interval_ms = 10'000;
    std::int64_t work_window = 256;
    std::int64_t work_difficulty = 1'000'000;
    std::int64_t work_reward = 1;
    std::int64_t storage_interval_ms = 600'000;
    std::int64_t storage_reward = 10;
    std::int64_t bandwidth_price = 1;

    /// Empty if the key is not a member's.
    [[nodiscard]] std::string name_of(const PublicKey& key) const;
    [[nodiscard]] Role role_of(const PublicKey& key) const;
};

using CharterPtr = std::shared_ptr<const Charter>;

/// Validates untrusted settings. The error names the setting.
[[nodiscard]] Result<CharterPtr> make_charter(Settings settings);

/// Parses lines of the form `NAME = VALUE`, skipping empty lines and those that start with '#'.
[[nodiscard]] Result<Settings> parse_settings(std::string_view text);
[[nodiscard]] std::string settings_text(const Settings& settings);

/// Identifies a federation by the start of its topic's name and 128 bits of its genesis' hash.
[[nodiscard]] std::string chain_id_of(const Charter& genesis);

[[nodiscard]] std::string_view name_of(Mechanism mechanism);

/// Checks that the name of a member, observer or user has 1 to 32 of a-z, 0-9, '-' and '_'.
[[nodiscard]] Result<void> check_name(std::string_view name);
[[nodiscard]] Result<PublicKey> parse_key(std::string_view text);
/// The error starts with `what`.
[[nodiscard]] Result<std::int64_t> parse_integer(std::string_view what, std::string_view text,
                                                 std::int64_t least, std::int64_t greatest);

}  // namespace dlog::chain
