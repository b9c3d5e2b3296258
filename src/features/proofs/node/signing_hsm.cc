#include "proofs/node/signing_hsm.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "daemon/executable.h"
#include "daemon/lists.h"
#include "port/spawn.h"

namespace dlog::proofs {

SigningHsm::SigningHsm(const port::Ports& home, const daemon::Config& config) : home_(home.spawn) {
    for (const auto& [role, setting] : {std::pair(Role::kCluster, "proofs.signing.key"),
                                        std::pair(Role::kNode, "proofs.node.key")}) {
        for (const std::string& uri : daemon::parts_of(config.text(setting)))
            keys_.push_back({role, std::make_unique<kms::HsmKey>(
                                       home, daemon::find_program("dlog-pkcs11"), uri)});
    }
}

bool SigningHsm::has(Role role) const {
    return std::ranges::count(keys_, role, &Key::role) > 0;
}

auto SigningHsm::at_home(port::Spawn* caller, Output work) -> Output {
    co_await port::hop(*caller, home_.core());
    auto output = co_await std::move(work);
    co_await port::hop(home_, caller->core());
    co_return output;
}

auto SigningHsm::public_key_of(Key* key) -> Output {
    if (key->public_key.empty()) {
        DLOG_CO_TRY_ASSIGN(key->public_key,
                           co_await key->hsm->call(kms::HsmOperation::kPublicKey, {}));
    }
    co_return key->public_key;
}

auto SigningHsm::public_key(port::Spawn* caller, Role role) -> Output {
    DLOG_ASSERT(has(role));
    return at_home(caller, public_key_of(&*std::ranges::find(keys_, role, &Key::role)));
}

auto SigningHsm::sign(port::Spawn* caller, std::string public_key, std::string message) -> Output {
    return at_home(caller, sign_at_home(std::move(public_key), std::move(message)));
}

auto SigningHsm::sign_at_home(std::string public_key, std::string message) -> Output {
    std::string error = "this node's proofs.signing.key does not name the cluster's key";
    for (Key& key : keys_) {
        const auto found = co_await public_key_of(&key);
        if (!found) error = found.error();
        if (found == public_key)
            co_return co_await key.hsm->call(kms::HsmOperation::kSign, message);
    }
    co_return unexpected(error);
}

port::Task<void> SigningHsm::stop() {
    for (Key& key : keys_) co_await key.hsm->stop();
}

}  // namespace dlog::proofs
