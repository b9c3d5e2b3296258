#include "federation/chain/charter.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "federation/cometbft/validators.h"

namespace dlog::chain {

namespace {

constexpr std::string_view kMechanismNames[] = {"tendermint", "pbft", "stake", "work"};
constexpr std::size_t kSettingsMax = 1024;
constexpr std::size_t kValueBytesMax = 2048;
constexpr std::int64_t kYearMs = 366 * 86'400'000LL;
constexpr std::int64_t kGrantMax = 1'000'000'000'000;
constexpr std::int64_t kRewardMax = 1'000'000;

template <class Owner>
struct NumberSetting {
    std::string_view name;
    std::int64_t Owner::* value;
    std::int64_t least;
    std::int64_t greatest;
};

constexpr NumberSetting<Charter> kCharterNumbers[] = {
    {"version", &Charter::version, 1, 1'000'000},
    {"block.idle.ms", &Charter::idle_ms, 1, 3'600'000},
    {"block.timeout.ms", &Charter::timeout_ms, 10, 60'000},
    {"clock.drift.ms", &Charter::clock_drift_ms, 100, 600'000},
    {"governance.delay.ms", &Charter::governance_delay_ms, 0, kYearMs},
    {"governance.period.ms", &Charter::governance_period_ms, 1000, kYearMs},
    {"stake.unbonding.ms", &Charter::unbonding_ms, 0, kYearMs},
    {"work.interval.ms", &Charter::work_interval_ms, 10, 86'400'000},
    {"work.window", &Charter::work_window, 4, 4096},
    {"work.difficulty", &Charter::work_difficulty, 1, kGrantMax},
    {"work.reward", &Charter::work_reward, 0, kRewardMax},
    {"storage.interval.ms", &Charter::storage_interval_ms, 100, kYearMs},
    {"storage.reward", &Charter::storage_reward, 0, kRewardMax},
    {"bandwidth.price", &Charter::bandwidth_price, 0, kRewardMax}};

constexpr NumberSetting<MemberTerms> kMemberNumbers[] = {
    {"weight", &MemberTerms::weight, 1, 1'000'000},
    {"balance", &MemberTerms::balance, 0, kGrantMax},
    {"stake", &MemberTerms::stake, 0, kGrantMax}};

template <class Owner>
Result<void> set_number(Owner& owner, const auto& table, std::string_view name,
                        std::string_view text) {
    const auto* const found = std::ranges::find(table, name, &NumberSetting<Owner>::name);
    if (found == std::end(table)) return unexpected("there is no such setting");
    DLOG_TRY_ASSIGN(owner.*found->value,
                    parse_integer("the value", text, found->least, found->greatest));
    return {};
}

/// Sets `member.NAME.FIELD` or `observer.NAME.key`. `path` is the part after the first dot.
Result<void> set_participant(Charter& charter, Role role, std::string_view path,
                             const std::string& value) {
    const std::size_t dot = path.find('.');
    const std::string name(path.substr(0, dot));
    const std::string_view field = dot == path.npos ? "" : path.substr(dot + 1);
    DLOG_TRY(check_name(name));
    if (field == "key") {
        DLOG_TRY_ASSIGN(const PublicKey key, parse_key(value));
        if (role == Role::kObserver) {
            charter.observers.insert(key);
            return {};
        }
        if (!charter.name_of(key).empty()) return unexpected("another member has this key");
        charter.members[name].key = key;
        return {};
    }
    if (role == Role::kObserver) return unexpected("there is no such setting");
    if (field != "address") return set_number(charter.members[name], kMemberNumbers, field, value);
    const std::size_t colon = value.rfind(':');
    if (colon == 0 || colon == value.npos || !parse_as<std::uint16_t>(value.substr(colon + 1))) {
        return unexpected("the value must be HOST:PORT");
    }
    charter.members[name].address = value;
    return {};
}

Result<void> set_setting(Charter& charter, std::string_view name, const std::string& value) {
    if (value.empty() || value.size() > kValueBytesMax || printable(value) != value ||
        trim(value) != value) {
        return unexpected("the value must be one line of 1 to 2048 bytes");
    }
    if (name.starts_with("member.")) {
        return set_participant(charter, Role::kMember, name.substr(name.find('.') + 1), value);
    }
    if (name.starts_with("observer.")) {
        return set_participant(charter, Role::kObserver, name.substr(name.find('.') + 1), value);
    }
    if (name == "topic") {
        const auto is_legal = [](char c) { return is_alphanumeric(c) || c == '_' || c == '-'; };
        if (value.size() > 200 || !std::ranges::all_of(value, is_legal) || value[0] == '_') {
            return unexpected(
                "a name has up to 200 letters, digits, '-' and '_', and no '_' first");
        }
        charter.topic = value;
    } else if (name == "consensus") {
        const auto* const found = std::ranges::find(kMechanismNames, value);
        if (found == std::end(kMechanismNames)) {
            return unexpected("the value must be tendermint, pbft, stake or work");
        }
        charter.mechanism = static_cast<Mechanism>(found - kMechanismNames);
    } else if (name == "public") {
        if (value != "true" && value != "false")
            return unexpected("the value must be true or false");
        charter.is_public = value == "true";
    } else if (name == "rule") {
        DLOG_TRY_ASSIGN(charter.rule, rules::RecordRule::compile_condition(value));
    } else if (name != "nonce") {
        return set_number(charter, kCharterNumbers, name, value);
    }
    return {};
}

Result<void> check_members(const Charter& charter) {
    if (charter.members.empty() || charter.members.size() > cometbft::kValidatorsMax) {
        return unexpected("a federation has 1 to " + plural(cometbft::kValidatorsMax, "member"));
    }
    for (const auto& [name, terms] : charter.members) {
        if (!charter.settings.contains("member." + name + ".key")) {
            return unexpected("the setting member." + name + ".key is missing");
        }
        const bool has_weights =
            charter.mechanism == Mechanism::kTendermint || charter.mechanism == Mechanism::kWork;
        if (!has_weights && terms.weight != 1) {
            return unexpected("member." + name + ".weight has no effect with consensus = " +
                              std::string(name_of(charter.mechanism)));
        }
    }
    return {};
}

}  // namespace

std::string Charter::name_of(const PublicKey& key) const {
    for (const auto& [name, terms] : members) {
        if (terms.key == key) return name;
    }
    return {};
}

Role Charter::role_of(const PublicKey& key) const {
    if (!name_of(key).empty()) return Role::kMember;
    return is_public || observers.contains(key) ? Role::kObserver : Role::kUntrusted;
}

Result<CharterPtr> make_charter(Settings settings) {
    if (settings.size() > kSettingsMax) return unexpected("there are more than 1024 settings");
    auto charter = std::make_shared<Charter>();
    charter->settings = std::move(settings);
    charter->hash = hash_of(charter->settings);
    for (const auto& [name, value] : charter->settings) {
        const auto is_set = set_setting(*charter, name, value);
        if (!is_set) return unexpected("invalid setting " + name + ": " + is_set.error());
    }
    if (charter->topic.empty()) return unexpected("the setting topic is missing");
    DLOG_TRY(check_members(*charter));
    return charter;
}

Result<Settings> parse_settings(std::string_view text) {
    Settings settings;
    for (int number = 1; !text.empty(); ++number) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view line = trim(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
        if (line.empty() || line.starts_with('#')) continue;
        const std::size_t equals = line.find('=');
        const std::string place = "line " + std::to_string(number);
        if (equals == line.npos) return unexpected(place + " is not of the form NAME = VALUE");
        if (!settings.emplace(trim(line.substr(0, equals)), trim(line.substr(equals + 1))).second) {
            return unexpected(place + " repeats a setting");
        }
    }
    return settings;
}

std::string settings_text(const Settings& settings) {
    std::string text;
    for (const auto& [name, value] : settings) text += name + " = " + value + '\n';
    return text;
}

std::string chain_id_of(const Charter& genesis) {
    // CometBFT allows 50 characters.
    return genesis.topic.substr(0, 17) + '-' + hex(ByteView(genesis.hash).first(16));
}

std::string_view name_of(Mechanism mechanism) {
    return kMechanismNames[std::to_underlying(mechanism)];
}

Result<void> check_name(std::string_view name) {
    if (!name.empty() && name.size() <= 32 &&
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == name.npos) {
        return {};
    }
    return unexpected("a name has 1 to 32 lowercase letters, digits, '-' and '_'");
}

Result<PublicKey> parse_key(std::string_view text) {
    const auto key = cometbft::from_hex<PublicKey>(text);
    if (!key || *key == PublicKey{}) return unexpected("a public key has 64 hexadecimal digits");
    return *key;
}

Result<std::int64_t> parse_integer(std::string_view what, std::string_view text, std::int64_t least,
                                   std::int64_t greatest) {
    const auto number = parse_as<std::int64_t>(text);
    if (number && *number >= least && *number <= greatest) return *number;
    return unexpected(std::string(what) + " must be an integer from " + std::to_string(least) +
                      " to " + std::to_string(greatest));
}

}  // namespace dlog::chain
