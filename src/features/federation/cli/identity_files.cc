#include "federation/cli/identity_files.h"

#include <filesystem>
#include <utility>

#include "base/hex.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "cli/exit_code.h"
#include "cli/local_processes.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "cli/session.h"
#include "federation/chain/state.h"
#include "federation/cli/handlers.h"
#include "files/new_file.h"
#include "tls/cluster_secret.h"

namespace dlog::cli {

namespace {

/// Tells a private key from a public one, which has the same length.
constexpr std::string_view kPrivateKeyPrefix = "PRIVATE+FEDERATION+KEY+";

chain::Result<chain::Settings> parse_members(const Invocation& invocation) {
    chain::Settings settings = {{"topic", invocation.arguments.front()}};
    for (const std::string& member : invocation.all("member")) {
        const std::size_t equals = member.find('=');
        const std::size_t at = member.find('@', equals);
        const std::string prefix = "member." + member.substr(0, equals);
        if (equals == member.npos ||
            !settings.emplace(prefix + ".key", member.substr(equals + 1, at - equals - 1)).second) {
            return unexpected(
                "--member must be NAME=KEY or NAME=KEY@HOST:PORT, once for each name");
        }
        if (at != member.npos) settings[prefix + ".address"] = member.substr(at + 1);
    }
    return settings;
}

void warn_of_weakness(const chain::State& state) {
    for (const auto& [name, terms] : state.charter->members) {
        const std::int64_t others =
            state.validators.total_power() - state.validators.power_of(terms.key);
        const bool may_bond = state.charter->mechanism == chain::Mechanism::kStake;
        if (2 * (state.validators.power_of(terms.key) + (may_bond ? terms.balance : 0)) < others)
            continue;
        tell(kOk, "warning: " + name + (may_bond ? " has or can bond" : " has") +
                      " at least a third of the voting power, so the federation does not "
                      "tolerate its failure\n  tolerating one faulty member takes four equal ones");
        return;
    }
}

}  // namespace

chain::Result<chain::PrivateKey> read_federation_key(const std::string& path) {
    DLOG_TRY_ASSIGN(const std::string text, read_text(path));
    const std::string_view line = trim(text);
    const auto seed =
        line.starts_with(kPrivateKeyPrefix)
            ? cometbft::from_hex<chain::PrivateKey::Seed>(line.substr(kPrivateKeyPrefix.size()))
            : std::nullopt;
    if (!seed) return unexpected(path + " is not a key from `dlog federation key`");
    DLOG_TRY(tls::check_secret_file(path));
    return chain::PrivateKey(*seed);
}

chain::Result<chain::PrivateKey> ensure_federation_key(const std::string& path) {
    DLOG_TRY(create_secret_file(
        path, std::string(kPrivateKeyPrefix) + tls::make_cluster_secret() + '\n'));
    return read_federation_key(path);
}

chain::Result<chain::CharterPtr> read_genesis(const std::string& path) {
    DLOG_TRY_ASSIGN(const std::string text, read_text(path));
    auto settings = chain::parse_settings(text);
    if (!settings) return unexpected(path + " is not a genesis file: " + settings.error());
    auto charter = chain::make_charter(*std::move(settings));
    if (!charter) return unexpected(path + ": " + charter.error());
    return charter;
}

chain::Result<void> write_genesis(const std::string& path, const chain::Charter& genesis) {
    if (std::error_code error; std::filesystem::exists(path, error)) {
        return unexpected(path + " already exists, and identifies another federation");
    }
    return files::replace_file(path, "# The genesis of the federation " +
                                         chain::chain_id_of(genesis) +
                                         ". Editing it makes another federation.\n" +
                                         chain::settings_text(genesis.settings));
}

chain::Result<chain::CharterPtr> make_genesis(const Invocation& invocation,
                                              chain::Settings settings) {
    settings["consensus"] = invocation.option("consensus");
    // Without it, the signatures of a federation would be valid in a later one with the same keys.
    settings["nonce"] = tls::make_cluster_secret().substr(0, 16);
    for (const std::string& change : invocation.all("set")) {
        const std::size_t equals = change.find('=');
        if (equals == change.npos) return unexpected("--set must be SETTING=VALUE");
        settings[change.substr(0, equals)] = change.substr(equals + 1);
    }
    if (settings["topic"] != invocation.arguments.front())
        return unexpected("--set cannot change the topic");
    DLOG_TRY_ASSIGN(chain::CharterPtr genesis, chain::make_charter(std::move(settings)));
    if (genesis->version > chain::kVersionMax) return unexpected("this DLog lacks that version");
    DLOG_TRY_ASSIGN(const chain::State state, chain::genesis_state(genesis));
    warn_of_weakness(state);
    return genesis;
}

int federation_key(const Invocation& invocation) {
    const auto key = ensure_federation_key(invocation.arguments.front());
    if (!key) return tell(kFailed, key.error());
    return write_out(hex(key->public_key()) + '\n') ? kOk : kFailed;
}

int federation_init(const Invocation& invocation) {
    auto settings = parse_members(invocation);
    if (!settings) return tell(kUsage, settings.error());
    const auto genesis = make_genesis(invocation, *std::move(settings));
    if (!genesis) return tell(kUsage, genesis.error());
    const std::string path = invocation.is_given("output") ? invocation.option("output")
                                                           : (*genesis)->topic + ".genesis";
    if (const auto written = write_genesis(path, **genesis); !written) {
        return tell(kFailed, written.error());
    }
    const std::string said = "wrote " + printable(path) + ", the genesis of the federation " +
                             chain::chain_id_of(**genesis) + '\n';
    return write_out(said) ? kOk : kFailed;
}

}  // namespace dlog::cli
