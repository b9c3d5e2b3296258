#include "federation/chain/state.h"

#include <utility>

#include "base/result.h"
#include "federation/chain/actions.h"
#include "federation/chain/election.h"

namespace dlog::chain {

namespace {

struct EncodedState {
    Settings settings;
    Buffer history;
    State state;

    auto fields(this auto& self) { return std::tie(self.settings, self.history, self.state); }
};

}  // namespace

Result<State> genesis_state(CharterPtr genesis) {
    Execution execution{.state = {.charter = std::move(genesis)}};
    State& state = execution.state;
    state.chain_id = chain_id_of(*state.charter);
    state.last_block = state.charter->hash;
    enroll_members(execution);
    if (state.charter->mechanism == Mechanism::kWork) state.work = first_work(*state.charter);
    auto validators = elect(state);
    if (!validators) return unexpected("at least one member needs a stake");
    state.validators = *std::move(validators);
    return std::move(state);
}

Buffer encode_state(const State& state) {
    return encode(state.charter->settings, Buffer::copy_of(state.history.to_bytes()), state);
}

std::optional<State> decode_state(Buffer bytes) {
    auto encoded = decode<EncodedState>(std::move(bytes));
    if (!encoded) return std::nullopt;
    auto charter = make_charter(std::move(encoded->settings));
    auto history = merkle::Frontier::of_bytes(encoded->history.view());
    if (!charter || !history || !encoded->state.validators.is_well_formed()) return std::nullopt;
    encoded->state.charter = *std::move(charter);
    encoded->state.history = *std::move(history);
    return std::move(encoded->state);
}

}  // namespace dlog::chain
