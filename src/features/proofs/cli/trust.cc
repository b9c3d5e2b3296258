#include "ledger/cli/trust.h"

#include "base/text.h"
#include "cli/parse.h"
#include "cli/read_text.h"
#include "proof/key_chain.h"
#include "proof/keys.h"

namespace dlog::cli {

std::expected<proof::Trust, std::string> trust_of(const Invocation& invocation) {
    proof::Trust trust;
    if (const std::string path = invocation.option("keys"); !path.empty()) {
        const auto text = read_text(path);
        if (!text) return std::unexpected("--keys: " + text.error());
        const auto chain = proof::KeyChain::parse(*text);
        if (!chain)
            return std::unexpected("--keys " + printable(path) + ": " + chain.error().reason);
        trust = proof::trust_in(*chain);
    }
    for (const std::string& text : invocation.all("key")) {
        const auto key = proof::VerifierKey::parse(text);
        if (!key) return std::unexpected("--key: " + key.error().reason);
        if (key->kind() == proof::KeyKind::kLog) trust.logs.push_back(*key);
        if (key->kind() == proof::KeyKind::kLogMlDsa) trust.ml_dsa.push_back(*key);
        if (key->kind() == proof::KeyKind::kWitness) trust.witnesses.push_back(*key);
    }
    if (!trust.witnesses.empty()) trust.witnesses_min = trust.witnesses.size() / 2 + 1;
    return trust;
}

}  // namespace dlog::cli
