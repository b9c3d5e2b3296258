#include "proofs/node/ledger/witness_key.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "proofs/node/ledger/key_file.h"
#include "proofs/node/ledger/ledgers.h"

namespace dlog::ledger {

using port::Task;

std::string witness_name(const node::Core& core, NodeId node) {
    return core.shared.dir.meta.cluster_id + "/node/" + std::to_string(node.value);
}

Task<Result<std::shared_ptr<const Signer>>> WitnessKey::get() {
    if (key_ == nullptr && core_.config.proofs.uses_hsm(node::Hsm::Role::kNode)) {
        DLOG_CO_TRY_ASSIGN(Signer key,
                           co_await Signer::in_hsm(&core_, node::Hsm::Role::kNode,
                                                   witness_name(core_, core_.config.node_id)));
        key_ = std::make_shared<const Signer>(std::move(key));
    }
    if (key_ != nullptr) co_return key_;
    const Result<std::string> text =
        co_await node::on(&core_, &core_.other(node::kControllerCore),
                          [](node::Core& home) { return home.part<Ledgers>().witness().text(); });
    if (!text) co_return unexpected(text.error());
    auto key = merkle::SignerKey::parse(*text);
    if (!key) co_return unexpected("the file witness.key is corrupt: " + key.error().reason);
    if (key->verifier().name() != witness_name(core_, core_.config.node_id)) {
        co_return unexpected("the file witness.key belongs to " + key->verifier().name());
    }
    key_ = std::make_shared<const Signer>(*std::move(key));
    co_return key_;
}

/// Runs on the controller's core. The first caller reads the file, and concurrent callers wait for
/// it.
Task<Result<std::string>> WitnessKey::text() {
    DLOG_ASSERT(core_.id() == node::kControllerCore, core_.id());
    while (is_reading_) co_await read_.wait();
    if (!text_.empty()) co_return text_;
    is_reading_ = true;
    auto text = co_await read_or_make();
    is_reading_ = false;
    if (text) text_ = *text;
    read_.notify_all();
    co_return text;
}

Task<Result<std::string>> WitnessKey::read_or_make() {
    DLOG_CO_TRY_ASSIGN(
        const merkle::SignerKey key,
        co_await load_or_create_key(&core_.ports, core_.config.data_dir + "/witness.key",
                                    witness_name(core_, core_.config.node_id)));
    co_return key.text();
}

}  // namespace dlog::ledger
