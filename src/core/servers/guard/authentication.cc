#include "guard/authentication.h"

#include <algorithm>
#include <utility>

#include "access/any_group.h"
#include "base/assert.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "guard/capability_server.h"
#include "metadata/delegation_tokens.h"
#include "metadata/scram_users.h"
#include "metadata/state.h"
#include "node/core.h"
#include "node/health.h"
#include "node/metadata_snapshot.h"
#include "node/user_directory.h"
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

/// Identifies the rate limiter that counts an address's authentication failures.
constexpr std::uint64_t kFailureMeter = 1003;
/// The failure rate above which attempts are delayed, and the burst that is allowed without delay.
constexpr double kFailuresPerSecond = 5;
constexpr Duration kFreeFailures = seconds(4);
/// A request that would have to wait longer is rejected immediately.
constexpr Duration kWaitMax = seconds(5);
/// Ten years. Longer lifetimes would overflow a Duration.
constexpr std::int64_t kLifetimeMsMax = std::int64_t{3'650} * 86'400'000;
/// How long to wait for a refresh of the issuer's signing keys when a token needs a newer key.
constexpr Duration kNewerKeysWait = seconds(3);
constexpr Duration kNewerKeysLook = milliseconds(50);
/// The number of real credentials that are sampled to build an unknown user's fake credential.
constexpr std::size_t kExamplesMax = 16;

}  // namespace

/// The users in the metadata snapshot taken when authentication began. Any thread may use them,
/// one at a time.
class Authenticator::KnownUsers final : public sasl::Users {
  public:
    explicit KnownUsers(const node::Core& core)
        : view_(core.view), now_(core.shard.wall_now()), disguise_key_(view_->state().secret()) {}

    /// True if the password or delegation token that was checked is no longer valid. A client can
    /// delay its last message until after a change.
    [[nodiscard]] bool is_superseded(const node::Core& core, std::string_view name) const {
        const metadata::State& latest = core.view->state();
        if (!token_id_.empty()) {
            const auto* const token = latest.delegation_tokens().find(token_id_);
            return token == nullptr || !token->is_good(core.shard.wall_now());
        }
        if (core.view == view_) return false;
        return metadata::password_id_of(latest, name) !=
               metadata::password_id_of(view_->state(), name);
    }
    [[nodiscard]] bool knows(std::string_view name) const {
        return view_->state().scram_users().find(name) != nullptr;
    }
    [[nodiscard]] std::int64_t user_id(std::string_view name) const {
        return metadata::user_id_of(view_->state(), name);
    }
    /// See sasl::FindToken. A token expires, unlike a password.
    [[nodiscard]] std::optional<sasl::TokenHolder> find_token(sasl::ScramMechanism mechanism,
                                                              std::string_view id) {
        token_id_ = id;
        const metadata::State& state = view_->state();
        const metadata::DelegationToken* const token = state.delegation_tokens().find(id);
        if (token == nullptr || !token->is_good(now_)) return std::nullopt;
        auto owner = access::parse_principal(token->owner);
        if (!owner) return std::nullopt;
        return sasl::TokenHolder{
            .identity = {.name = std::move(owner->name), .expires_at = token->expires},
            .credential = metadata::token_credential(state, mechanism, id)};
    }

    /// Returns a fake credential if the user is unknown or has none for this mechanism.
    [[nodiscard]] std::optional<sasl::ScramCredential> find(sasl::ScramMechanism mechanism,
                                                            std::string_view name) const override {
        const metadata::ScramUsers& users = view_->state().scram_users();
        std::vector<const sasl::ScramCredential*> examples;
        users.visit_all([&](std::string_view, const metadata::ScramCredentials& credentials) {
            examples.push_back(&credentials.begin()->second);
            return examples.size() < kExamplesMax;
        });
        // Computed for known users too, so that timing does not reveal whether a user exists.
        sasl::ScramCredential credential = sasl::disguise(mechanism, name, mock_key(), examples);
        const metadata::ScramCredentials* const user = users.find(name);
        if (user == nullptr) return credential;
        if (const auto own = user->find(mechanism); own != user->end()) return own->second;
        examples = {&user->begin()->second};
        return sasl::disguise(mechanism, name, mock_key(), examples);
    }
    /// The key is the same on every node, and unknown to unauthenticated clients.
    [[nodiscard]] ByteView mock_key() const override { return as_bytes(disguise_key_); }

  private:
    node::MetadataPtr view_;
    Timestamp now_;
    std::string disguise_key_;
    std::string token_id_;
};

Authenticator::Authenticator(CoreGuard& guard, std::string host, bool is_private,
                             bool accepts_capabilities)
    : guard_(guard),
      host_(std::move(host)),
      is_private_(is_private),
      accepts_capabilities_(accepts_capabilities) {}
Authenticator::~Authenticator() = default;

std::vector<Mechanism> Authenticator::mechanisms() const {
    const node::AuthConfig& config = guard_.core.config.sign_in;
    std::vector<Mechanism> offered = config.mechanisms;
    if (offered.empty()) {
        offered = {Mechanism::kScramSha256, Mechanism::kScramSha512};
        if (is_private_)
            offered.insert(offered.end(), {Mechanism::kPlain, Mechanism::kOauthBearer});
    }
    if (config.tokens == nullptr && !accepts_capabilities_)
        std::erase(offered, Mechanism::kOauthBearer);
    return offered;
}

std::unique_ptr<sasl::ServerExchange> Authenticator::exchange_for(Mechanism mechanism) {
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
        case Mechanism::kOauthBearer: {
            std::unique_ptr<sasl::ServerExchange> jwts;
            if (const auto& tokens = core.config.sign_in.tokens) {
                keys_ = tokens->keys();
                jwts = std::make_unique<sasl::BearerServer>(*keys_, tokens->rules(),
                                                            core.shard.wall_now());
            }
            return std::make_unique<CapabilityServer>(
                core, accepts_capabilities_ ? &capability_ : nullptr, std::move(jwts));
        }
    }
    DLOG_UNREACHABLE();
}

bool Authenticator::begin(std::string_view mechanism, Terms terms) {
    const std::vector<Mechanism> offered = mechanisms();
    const auto wanted = sasl::mechanism_of(mechanism);
    if (!wanted || std::ranges::find(offered, *wanted) == offered.end()) return false;
    terms_ = std::move(terms);
    mechanism_ = *wanted;
    exchange_.reset();
    capability_.reset();
    users_ = std::make_unique<KnownUsers>(guard_.core);
    exchange_ = exchange_for(*wanted);
    return true;
}

/// Delays the attempt after failures from this address. Returns false if the delay would exceed
/// kWaitMax.
port::Task<bool> Authenticator::wait_for_turn() {
    node::Core& core = guard_.core;
    port::Clock& clock = core.ports.clock;
    QuotaMeters& meters = *guard_.node.meters;
    const MeterKey key = meters.key_of(kFailureMeter, host_, {});
    const Duration wait = meters.admit(key, Duration{}, clock.now(), kFreeFailures);
    if (wait > kWaitMax) co_return false;
    if (wait.ns > 0) (void)co_await core.stopping.pause_for(clock, wait);
    co_return true;
}

/// Returns false if no newer signing keys arrived in time.
port::Task<bool> Authenticator::wait_for_newer_keys() {
    node::Core& core = guard_.core;
    port::Clock& clock = core.ports.clock;
    node::TokenIssuers& tokens = *core.config.sign_in.tokens;
    tokens.request_refresh();
    const Instant deadline = clock.now() + kNewerKeysWait;
    while (tokens.keys() == keys_ && clock.now() < deadline && !core.stopping.is_raised()) {
        (void)co_await core.stopping.pause_for(clock, kNewerKeysLook);
    }
    co_return tokens.keys() != keys_;
}

bool Authenticator::is_for_directory(const std::string& message) const {
    if (mechanism_ != Mechanism::kPlain || guard_.core.config.sign_in.directory == nullptr) {
        return false;
    }
    const auto parts = sasl::parse_plain_message(as_bytes(message));
    return parts && !users_->knows(parts->name);
}

port::Task<Authenticator::StepResult> Authenticator::ask_directory(std::string message) {
    using Kind = node::UserDirectory::Verdict::Kind;
    const node::Core& core = guard_.core;
    const auto parts = sasl::parse_plain_message(as_bytes(message));
    DLOG_ASSERT(parts.has_value());
    node::UserDirectory::Verdict said = co_await core.config.sign_in.directory->check(
        &core.ports, std::string(parts->name), std::string(parts->password));
    if (said.kind == Kind::kUnavailable) {
        exchange_.reset();
        co_return StepResult{.outcome = Outcome::kUnverifiable};
    }
    if (said.kind == Kind::kRefused) {
        co_return reject(sasl::reject_password(parts->name, std::move(said.reason)));
    }
    if (const auto rejection = sasl::reject_other_user(*parts)) co_return reject(*rejection);
    co_return accept({.message = {},
                      .identity = sasl::Identity{.name = std::string(parts->name),
                                                 .groups = std::move(said.groups)}});
}

port::Task<Authenticator::StepResult> Authenticator::answer(std::string message) {
    if (exchange_ == nullptr) {
        co_return StepResult{.outcome = Outcome::kNotBegun};
    }
    if (!co_await wait_for_turn()) {
        ++guard_.core.metrics.sign_ins_rejected;
        exchange_.reset();
        co_return StepResult{
            .outcome = Outcome::kRefused,
            .error_message = "Too many failed logins from this address: retry later."};
    }
    if (is_for_directory(message)) co_return co_await ask_directory(std::move(message));
    std::optional<std::expected<sasl::Reply, sasl::AuthFailure>> reply;
    const auto step = [&] { reply.emplace(exchange_->step(as_bytes(message))); };
    const bool is_scram =
        mechanism_ == Mechanism::kScramSha256 || mechanism_ == Mechanism::kScramSha512;
    if (mechanism_ == Mechanism::kPlain || (is_scram && sasl::presents_token(as_bytes(message)))) {
        // Password hashing is too slow for the event loop, so it runs in the thread pool.
        co_await guard_.core.ports.spawn.offload(step);
    } else {
        step();
    }
    if (*reply && (*reply)->needs_newer_keys && co_await wait_for_newer_keys()) {
        exchange_ = exchange_for(*mechanism_);
        step();
    }
    co_return *reply ? accept(**std::move(reply)) : reject(reply->error());
}

Authenticator::StepResult Authenticator::reject(const sasl::AuthFailure& rejection) {
    node::Core& core = guard_.core;
    QuotaMeters& meters = *guard_.node.meters;
    const MeterKey key = meters.key_of(kFailureMeter, host_, {});
    (void)meters.charge(key, cost_of(1, kFailuresPerSecond), core.ports.clock.now());
    if (core.metrics.sign_ins_rejected++ % 100 == 0) {
        core.ports.log.warn("authentication failed",
                            {{"peer", host_},
                             {"mechanism", sasl::name_of(*mechanism_)},
                             {"user", rejection.claimed_name.substr(0, 100)},
                             {"reason", rejection.reason},
                             {"refused", core.metrics.sign_ins_rejected}});
    }
    const access::Caller claimed{.principal = {.name = rejection.claimed_name}, .host = host_};
    guard_.audit.note({.event = "sign-in",
                       .caller = &claimed,
                       .action = sasl::name_of(*mechanism_),
                       .outcome = rejection.reason});
    exchange_.reset();
    return {.outcome = Outcome::kRefused, .error_message = rejection.answer};
}

Authenticator::StepResult Authenticator::accept(sasl::Reply reply) {
    StepResult answer{.message = std::move(reply.message)};
    if (!reply.identity) return answer;
    node::Core& core = guard_.core;
    sasl::Identity& identity = *reply.identity;
    if (terms_.bound_to && *terms_.bound_to != identity.name) {
        return reject({.answer = "Cannot change the user during re-authentication.",
                       .reason = "re-authentication as another user",
                       .claimed_name = identity.name});
    }
    const std::int64_t user_id = users_->user_id(identity.name);
    if (metadata::is_deleted(core.view->state(),
                             {.principal = {.name = identity.name}, .user_id = user_id})) {
        return reject({.answer = "The user or its tenant does not exist.",
                       .reason = "the user or its tenant was deleted",
                       .claimed_name = identity.name});
    }
    if (*mechanism_ != Mechanism::kOauthBearer && users_->is_superseded(core, identity.name)) {
        return reject(sasl::reject_password(identity.name, "the credentials changed meanwhile"));
    }
    exchange_.reset();
    const bool is_current = node::has_metadata_lease(core);
    Duration lifetime = core.config.sign_in.session_max;
    // A password itself expires only if it belongs to a delegation token.
    const bool has_token = capability_ != nullptr || (identity.expires_at != kNoTimestamp &&
                                                      *mechanism_ != Mechanism::kOauthBearer);
    // The token may have been revoked.
    if (has_token && !is_current) return {.outcome = Outcome::kUnverifiable};
    ++core.metrics.sign_ins;
    if (identity.expires_at != kNoTimestamp) {
        const std::int64_t left_ms = identity.expires_at.ms - core.shard.wall_now().ms;
        const Duration left = milliseconds(std::clamp<std::int64_t>(left_ms, 1, kLifetimeMsMax));
        lifetime = lifetime.ns == 0 ? left : std::min(lifetime, left);
    }
    // A token does not record its owner's groups, but must not escape their DENY ACLs. An owner
    // with a password can log in without groups anyway.
    if (has_token && !users_->knows(identity.name)) identity.groups.emplace_back(access::kAnyGroup);
    if (has_token) identity.groups.emplace_back(access::kUnknownGroups);
    const std::int64_t password_id =
        is_current ? 0 : metadata::password_id_of(core.view->state(), identity.name);
    answer.caller = {.principal = {.name = std::move(identity.name)},
                     .groups = std::move(identity.groups),
                     .host = host_,
                     .has_token = has_token,
                     .claims = std::move(identity.claims),
                     .user_id = user_id,
                     .password_id = password_id};
    answer.session = {.mechanism = *mechanism_,
                      .ends = lifetime.ns == 0 ? kNever : core.ports.clock.now() + lifetime,
                      .capability = capability_};
    const std::string used = capability_ ? "capability:" + capability_->token_id() : "";
    answer.lifetime = lifetime;
    guard_.audit.note({.event = "sign-in",
                       .caller = &*answer.caller,
                       .action = sasl::name_of(*mechanism_),
                       .resources = used,
                       .outcome = "done"});
    return answer;
}

}  // namespace dlog::guard
