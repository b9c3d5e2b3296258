#include "proofs/node/ledger/external_witnesses.h"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "base/text.h"
#include "merkle/consistency_proof.h"
#include "merkle/lines.h"
#include "merkle/note.h"
#include "node/core.h"
#include "port/clock.h"
#include "proofs/node/ledger/checkpoints.h"
#include "proofs/node/ledger/ledgers.h"

namespace dlog::ledger {

using node::ExternalWitnesses;
using port::Task;

namespace {

/// How long a checkpoint waits for the required witnesses, and then for the optional ones.
constexpr Duration kWitnessTimeout = seconds(3);
constexpr Duration kPatienceForMore = milliseconds(200);
/// Several attempts may be needed: the witness may reply with the tree size that it last signed,
/// may need the newest key, or may have signed for another node meanwhile.
constexpr int kAttemptsMax = 5;

/// Collects the responses for one checkpoint. The requests share ownership, because the last may
/// complete after the caller has returned.
struct WitnessRound {
    std::string checkpoint;
    merkle::TreeHead head;
    Countersignatures given;
    std::uint64_t signed_size = 0;
    std::string reasons;  ///< Why witnesses have not signed.
    std::size_t asked = 0;
    port::Notifier answered;
};

/// The reason why a witness did not sign, phrased to follow its name. Empty if it signed.
using Reason = std::string;

std::string first_line(std::string_view text) {
    return printable(text.substr(0, std::min<std::size_t>(text.find('\n'), 200)));
}

/// Builds the body of an `add-checkpoint` request.
Task<Result<std::string>> add_checkpoint_body(LedgerPtr ledger, const WitnessRound* round,
                                              std::uint64_t size) {
    merkle::Growth growth{.old_size = size, .proof = {}, .checkpoint = round->checkpoint};
    if (size > 0 && size < round->head.size) {
        DLOG_CO_TRY_ASSIGN(growth.proof, co_await ledger->prove({0, size}, round->head));
    }
    co_return growth.to_text();
}

Reason take_signature(WitnessRound& round, const merkle::VerifierKey& key, std::string_view lines) {
    const auto note = merkle::parse_note(round.checkpoint + std::string(lines));
    const auto signers = note ? merkle::verify(*note, std::array{key})
                              : merkle::Result<std::vector<merkle::NoteSigner>>();
    if (!note || !signers || signers->empty()) return "responded without a valid signature";
    const auto own = std::ranges::find_if(note->signatures, [&](const auto& signature) {
        return signature.name == key.name() && signature.key_id == key.id();
    });
    DLOG_ASSERT(own != note->signatures.end(), key.name());
    round.given.signatures.push_back({.key = key, .signature = *own});
    return {};
}

/// Sends the witness the log's key rotation history. DLog's witnesses accept a new log key if the
/// previous key has signed it.
Task<bool> tell_keys(node::Core* core, LedgerPtr ledger, const ExternalWitnesses::Place* place) {
    const auto chain = core->part<Ledgers>().keys().get(origin_of(*core, ledger->log()->key()));
    if (!chain || (*chain)->rotations().empty()) co_return false;
    const auto answer = co_await core->config.proofs.poster->post(
        &core->ports, place->url + "/add-keys", (*chain)->text(), kWitnessTimeout);
    co_return answer && answer->status == 200;
}

Task<Reason> ask_until_signed(node::Core* core, LedgerPtr ledger, WitnessRound* round,
                              const ExternalWitnesses::Place* place) {
    const auto key = merkle::VerifierKey::parse(place->key);
    DLOG_ASSERT(key.has_value(), place->key);
    std::uint64_t& known_size = ledger->signed_heads().witnessed[place->url];
    bool has_told_keys = false;
    for (int attempt = 0; attempt < kAttemptsMax && !core->stopping.is_raised(); ++attempt) {
        const std::uint64_t size = known_size;
        if (size > round->head.size) {
            round->signed_size = std::max(round->signed_size, size);
            // Assume next time that the witness has signed nothing, so that one wrong response does
            // not disable it permanently.
            known_size = 0;
            co_return "has signed " + std::to_string(size) + " records already";
        }
        const auto question = co_await add_checkpoint_body(ledger, round, size);
        if (!question) co_return "cannot be queried: " + question.error();
        const auto answer = co_await core->config.proofs.poster->post(
            &core->ports, place->url + "/add-checkpoint", *question, kWitnessTimeout);
        if (!answer) co_return answer.error();
        if (answer->status == 200) {
            known_size = std::max(known_size, round->head.size);
            co_return take_signature(*round, *key, answer->body);
        }
        const auto told =
            merkle::number_in(std::string_view(answer->body).substr(0, answer->body.find('\n')));
        if (answer->status == 409 && told && *told != size) {
            known_size = *told;
            continue;
        }
        if (answer->status == 403 && !std::exchange(has_told_keys, true) &&
            co_await tell_keys(core, ledger, place)) {
            continue;
        }
        if (answer->status == 409 || answer->status == 422) {
            core->ports.log.error("a witness has signed a different history of this log",
                                  {{"witness", key->name()}, {"log", ledger->log()->key().topic}});
        }
        co_return "returned status " + std::to_string(answer->status) + ": " +
            first_line(answer->body);
    }
    co_return "did not sign after several attempts";
}

Task<void> call_witness(node::Core* core, LedgerPtr ledger, std::shared_ptr<WitnessRound> round,
                        const ExternalWitnesses::Place* place) {
    const port::Gate::Hold hold = core->work.enter();
    const Reason reason = co_await ask_until_signed(core, ledger, round.get(), place);
    --round->asked;
    if (!reason.empty()) round->reasons += "; " + place->url + " " + reason;
    round->answered.notify_all();
}

}  // namespace

Task<std::expected<Countersignatures, CountersignFailure>> collect_cosignatures(
    node::Core& core, LedgerPtr ledger, std::string checkpoint, merkle::TreeHead head) {
    const node::ProofConfig& config = core.config.proofs;
    const ExternalWitnesses& witnesses = ledger->hashing() == merkle::Hashing::kSha256
                                             ? config.checkpoints_witnesses
                                             : config.witnesses;
    if (witnesses.places.empty()) co_return Countersignatures{};
    const auto round = std::make_shared<WitnessRound>();
    round->checkpoint = std::move(checkpoint);
    round->head = head;
    round->asked = witnesses.places.size();
    port::Clock& clock = core.ports.clock;
    const Instant deadline = clock.now() + kWitnessTimeout;
    for (const ExternalWitnesses::Place& place : witnesses.places) {
        core.ports.spawn.spawn(call_witness(&core, ledger, round, &place));
    }
    const auto count = [&] { return round->given.signatures.size(); };
    while (count() < witnesses.required && round->asked > 0) {
        if (!co_await round->answered.wait_until(clock, deadline)) break;
    }
    const Instant end = std::min(deadline, clock.now() + kPatienceForMore);
    while (count() >= witnesses.required && round->asked > 0) {
        if (!co_await round->answered.wait_until(clock, end)) break;
    }
    if (count() >= witnesses.required) co_return round->given;
    if (round->asked > 0) round->reasons += "; others did not respond";
    co_return std::unexpected(
        CountersignFailure{.reason = "only " + std::to_string(count()) + " of the " +
                                     std::to_string(witnesses.required) +
                                     " required external witnesses signed it" + round->reasons,
                           .signed_size = round->signed_size,
                           .is_final = true});
}

}  // namespace dlog::ledger
