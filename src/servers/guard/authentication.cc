#include "guard/authentication.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "metadata/delegation_tokens.h"
#include "metadata/scram_users.h"
#include "metadata/state.h"
#include "node/core.h"
#include "node/user_directory.h"
#include "node/metadata_snapshot.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/spawn.h"
#include "sasl/bearer.h"
#include "sasl/mock_credentials.h"
#include "sasl/plain.h"
#include "sasl/scram.h"

namespace dlog::guard {

using sasl::Mechanism;

namespace {

/// The kind of meter that counts an address's failures.
constexpr std::uint64_t kFailureMeter = 1003;
/// Failures in a second before the next one has to wait; as many at once are free.
constexpr double kFailuresPerSecond = 5;
constexpr Duration kFreeFailures = seconds(4);
/// A request that would have to wait longer is refused at once.
constexpr Duration kWaitMax = seconds(5);
/// Ten years: longer ones would overflow a Duration.
constexpr std::int64_t kLifetimeMsMax = std::int64_t{3'650} * 86'400'000;
/// How long a client waits for keys that were published after its token was
/// made.
constexpr Duration kNewerKeysWait = seconds(3);
constexpr Duration kNewerKeysLook = milliseconds(50);
/// The number of users whose credentials are examples for the false one of an unknown user.
constexpr std::size_t kExamplesMost = 16;

}  // namespace

/// The users as the cluster's metadata had them when the sign-in began. Any
/// thread may read them.
class SignIn::KnownUsers final : public sasl::Users {
  public:
    explicit KnownUsers(const node::Core& core)
        : view_(core.view),
          now_(core.ports.clock.wall_now()),
          // Only until a cluster of older nodes is upgraded, it has no secret.
          disguise_key_(view_->state().secret().empty() ? core.shared.folder.meta.cluster_id
                                                        : view_->state().secret()) {}

    [[nodiscard]] bool knows(std::string_view name) const {
        return view_->state().scram_users().find(name) != nullptr;
    }
    /// See sasl::FindToken. A token expires, unlike a password.
    [[nodiscard]] std::optional<sasl::TokenHolder> find_token(sasl::ScramMechanism mechanism,
                                                              std::string_view id) const {
        const metadata::State& state = view_->state();
        const metadata::DelegationToken* const token = state.delegation_tokens().find(id);
        if (token == nullptr || !token->is_good(now_)) return std::nullopt;
        auto owner = access::parse_principal(token->owner);
        if (!owner) return std::nullopt;
        return sasl::TokenHolder{
            .identity = {.name = std::move(owner->name), .expires_at = token->expires},
            .credential = metadata::token_credential(state, mechanism, id)};
    }

    /// A false credential for a user whom the cluster does not know, or not by this mechanism.
    [[nodiscard]] std::optional<sasl::ScramCredential> find(sasl::ScramMechanism mechanism,
                                                            std::string_view name) const override {
        const metadata::ScramUsers& users = view_->state().scram_users();
        std::vector<const sasl::ScramCredential*> examples;
        users.visit_all([&](std::string_view, const metadata::ScramCredentials& credentials) {
            examples.push_back(&credentials.begin()->second);
            return examples.size() < kExamplesMost;
        });
        // Made for known users too, so that both take as long.
        sasl::ScramCredential credential =
            sasl::disguise(mechanism, name, disguise_key(), examples);
        const metadata::ScramCredentials* const user = users.find(name);
        if (user == nullptr) return credential;
        if (const auto own = user->find(mechanism); own != user->end()) return own->second;
        examples = {&user->begin()->second};
        return sasl::disguise(mechanism, name, disguise_key(), examples);
    }
    /// It is equal on every node, and unknown to those who have not signed in.
    [[nodiscard]] ByteView disguise_key() const override { return as_bytes(disguise_key_); }

  private:
    node::ViewPtr view_;
    Timestamp now_;
    std::string disguise_key_;
};

SignIn::SignIn(CoreGuard& guard, std::string host, bool is_private)
    : guard_(guard), host_(std::move(host)), is_private_(is_private) {}
SignIn::~SignIn() = default;

std::vector<Mechanism> SignIn::mechanisms() const {
    const node::SignInConfig& config = guard_.core.config.sign_in;
    if (!config.mechanisms.empty()) return config.mechanisms;
    std::vector<Mechanism> safe = {Mechanism::kScramSha256, Mechanism::kScramSha512};
    if (is_private_) safe.push_back(Mechanism::kPlain);
    if (is_private_ && config.tokens != nullptr) safe.push_back(Mechanism::kOauthBearer);
    return safe;
}

std::unique_ptr<sasl::ServerExchange> SignIn::exchange_for(Mechanism mechanism) {
    node::Core& core = guard_.core;
    switch (mechanism) {
        case Mechanism::kPlain:
            return std::make_unique<sasl::PlainServer>(*users_);
        case Mechanism::kScramSha256:
        case Mechanism::kScramSha512:
            return std::make_unique<sasl::ScramServer>(
                *sasl::scram_mechanism(sasl::name_of(mechanism)), *users_,
                sasl::make_nonce(random_bytes<24>(core.ports.entropy)),
                [users = users_.get()](sasl::ScramMechanism wanted, std::string_view id) {
                    return users->find_token(wanted, id);
                },
                terms_.claimed_name);
        case Mechanism::kOauthBearer:
            keys_ = core.config.sign_in.tokens->keys();
            return std::make_unique<sasl::BearerServer>(*keys_, core.config.sign_in.tokens->rules(),
                                                        core.ports.clock.wall_now());
    }
    DLOG_UNREACHABLE();
}

bool SignIn::begin(std::string_view mechanism, Terms terms) {
    const std::vector<Mechanism> offered = mechanisms();
    const auto wanted = sasl::mechanism_of(mechanism);
    if (!wanted || std::ranges::find(offered, *wanted) == offered.end()) return false;
    terms_ = std::move(terms);
    mechanism_ = *wanted;
    exchange_.reset();
    users_ = std::make_unique<KnownUsers>(guard_.core);
    exchange_ = exchange_for(*wanted);
    return true;
}

/// False when there are too many failures for this client to wait behind them.
port::Task<bool> SignIn::wait_for_turn() {
    node::Core& core = guard_.core;
    port::Clock& clock = core.ports.clock;
    QuotaMeters& meters = *guard_.node.meters;
    const MeterKey key = meters.key_of(kFailureMeter, host_, {});
    const Duration wait = meters.admit(key, Duration{}, clock.now(), kFreeFailures);
    if (wait > kWaitMax) co_return false;
    if (wait.ns > 0) (void)co_await core.stopping.pause_for(clock, wait);
    co_return true;
}

/// False when there were none in time.
port::Task<bool> SignIn::wait_for_newer_keys() {
    node::Core& core = guard_.core;
    port::Clock& clock = core.ports.clock;
    node::TokenTrust& tokens = *core.config.sign_in.tokens;
    tokens.ask_for_newer();
    const Instant deadline = clock.now() + kNewerKeysWait;
    while (tokens.keys() == keys_ && clock.now() < deadline && !core.stopping.is_raised()) {
        (void)co_await core.stopping.pause_for(clock, kNewerKeysLook);
    }
    co_return tokens.keys() != keys_;
}

bool SignIn::is_for_directory(const std::string& message) const {
    if (mechanism_ != Mechanism::kPlain || guard_.core.config.sign_in.directory == nullptr) {
        return false;
    }
    const auto parts = sasl::parse_plain_message(as_bytes(message));
    return parts && !users_->knows(parts->name);
}

port::Task<SignIn::Answer> SignIn::ask_directory(std::string message) {
    using Kind = node::UserDirectory::Answer::Kind;
    const node::Core& core = guard_.core;
    const auto parts = sasl::parse_plain_message(as_bytes(message));
    DLOG_ASSERT(parts.has_value());
    node::UserDirectory::Answer said = co_await core.config.sign_in.directory->check(
        &core.ports, std::string(parts->name), std::string(parts->password));
    if (said.kind == Kind::kUnavailable) {
        exchange_.reset();
        co_return Answer{.outcome = Outcome::kNobodyKnows};
    }
    if (said.kind == Kind::kRefused) {
        co_return refuse(sasl::refuse_password(parts->name, std::move(said.reason)));
    }
    if (const auto refusal = sasl::refuse_other_user(*parts)) co_return refuse(*refusal);
    co_return accept({.message = {},
                      .identity = sasl::Identity{.name = std::string(parts->name),
                                                 .groups = std::move(said.groups)}});
}

port::Task<SignIn::Answer> SignIn::answer(std::string message) {
    if (exchange_ == nullptr) {
        co_return Answer{.outcome = Outcome::kNotBegun};
    }
    if (!co_await wait_for_turn()) {
        ++guard_.core.metrics.sign_ins_refused;
        exchange_.reset();
        co_return Answer{
            .outcome = Outcome::kRefused,
            .error_message = "Too many sign-ins from this address have failed: wait a little."};
    }
    if (is_for_directory(message)) co_return co_await ask_directory(std::move(message));
    std::optional<std::expected<sasl::Reply, sasl::SignInFailure>> reply;
    const auto step = [&] { reply.emplace(exchange_->step(as_bytes(message))); };
    const bool is_scram =
        mechanism_ == Mechanism::kScramSha256 || mechanism_ == Mechanism::kScramSha512;
    if (mechanism_ == Mechanism::kPlain || (is_scram && sasl::shows_token(as_bytes(message)))) {
        // Hashing a password takes longer than the others on this core may wait.
        co_await guard_.core.ports.spawn.offload(step);
    } else {
        step();
    }
    if (*reply && (*reply)->needs_newer_keys && co_await wait_for_newer_keys()) {
        exchange_ = exchange_for(*mechanism_);
        step();
    }
    co_return *reply ? accept(**std::move(reply)) : refuse(reply->error());
}

SignIn::Answer SignIn::refuse(const sasl::SignInFailure& refusal) {
    node::Core& core = guard_.core;
    QuotaMeters& meters = *guard_.node.meters;
    const MeterKey key = meters.key_of(kFailureMeter, host_, {});
    (void)meters.charge(key, cost_of(1, kFailuresPerSecond), core.ports.clock.now());
    if (core.metrics.sign_ins_refused++ % 100 == 0) {
        core.ports.log.warn("refused a sign-in", {{"peer", host_},
                                                  {"mechanism", sasl::name_of(*mechanism_)},
                                                  {"user", refusal.claimed_name.substr(0, 100)},
                                                  {"reason", refusal.reason},
                                                  {"refused", core.metrics.sign_ins_refused}});
    }
    const access::Caller claimed{.principal = {.name = refusal.claimed_name}, .host = host_};
    guard_.audit.note({.event = "sign-in",
                       .caller = &claimed,
                       .action = sasl::name_of(*mechanism_),
                       .outcome = refusal.reason});
    exchange_.reset();
    return {.outcome = Outcome::kRefused, .error_message = refusal.answer};
}

SignIn::Answer SignIn::accept(sasl::Reply reply) {
    Answer answer{.message = std::move(reply.message)};
    if (!reply.identity) return answer;
    node::Core& core = guard_.core;
    sasl::Identity& identity = *reply.identity;
    if (terms_.bound_to && *terms_.bound_to != identity.name) {
        return refuse({.answer = "A connection stays with the user who has signed in.",
                       .reason = "another user signed in again",
                       .claimed_name = identity.name});
    }
    ++core.metrics.sign_ins;
    exchange_.reset();
    Duration lifetime = core.config.sign_in.session_max;
    // A password has an end only if it is that of a delegation token.
    const bool has_token =
        identity.expires_at != kNoTimestamp && *mechanism_ != Mechanism::kOauthBearer;
    if (identity.expires_at != kNoTimestamp) {
        const std::int64_t left_ms = identity.expires_at.ms - core.ports.clock.wall_now().ms;
        const Duration left = milliseconds(std::clamp<std::int64_t>(left_ms, 1, kLifetimeMsMax));
        lifetime = lifetime.ns == 0 ? left : std::min(lifetime, left);
    }
    answer.caller = {.principal = {.name = std::move(identity.name)},
                     .groups = std::move(identity.groups),
                     .host = host_,
                     .has_token = has_token};
    answer.session = {.mechanism = *mechanism_,
                      .ends = lifetime.ns == 0 ? kNever : core.ports.clock.now() + lifetime};
    answer.lifetime = lifetime;
    guard_.audit.note({.event = "sign-in",
                       .caller = &*answer.caller,
                       .action = sasl::name_of(*mechanism_),
                       .outcome = "done"});
    return answer;
}

}  // namespace dlog::guard
