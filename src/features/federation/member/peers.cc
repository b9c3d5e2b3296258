#include "federation/member/peers.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/hex.h"

namespace dlog::member {

using chain::Role;

namespace {

constexpr Duration kSilenceMax = seconds(15);
/// Peers send a keepalive every second, so a link that is silent for this long may be half-open.
constexpr Duration kStaleAfter = seconds(3);
constexpr Duration kRedialPause = milliseconds(500);
constexpr Duration kRelayPause = seconds(2);
constexpr Duration kRotationPause = seconds(2);
constexpr Duration kBanSpan = seconds(5);
/// Simultaneous dials and a restart cause a few duplicate links. A second process causes more.
constexpr int kRoutineDuplicatesMax = 4;
constexpr std::size_t kObserverAddressesMax = 64;
constexpr std::size_t kSharedObserverAddresses = 4;

}  // namespace

Peers::Peers(Config config, chain::CharterPtr charter, NetworkEffects& effects, Random& random)
    : config_(std::move(config)),
      charter_(std::move(charter)),
      effects_(effects),
      random_(random) {}

void Peers::set_charter(chain::CharterPtr charter) {
    charter_ = std::move(charter);
    for (auto& [id, link] : links_) {
        const Role before = std::exchange(link.role, charter_->role_of(link.key));
        link.is_revoked =
            link.role == Role::kUntrusted && (link.is_revoked || before != Role::kUntrusted);
    }
    std::erase_if(member_addresses_,
                  [&](const auto& entry) { return charter_->name_of(entry.first).empty(); });
}

void Peers::close_revoked() {
    for (const LinkId id : select([](const Link& link) { return link.is_revoked; })) {
        close(id, "the charter no longer admits this key");
    }
}

void Peers::connect(Instant now, LinkId id, const PublicKey& key, const Dial& dialed) {
    const bool is_seed = !dialed.address.empty() && !dialed.key;
    if (is_seed) seed_keys_[dialed.address] = key;
    const auto [at, is_new] =
        links_.emplace(id, Link{key, dialed.address, charter_->role_of(key), is_seed, false, now});
    DLOG_ASSERT(is_new, id);
    Link& link = at->second;
    if (link.role == Role::kMember) link.budget = budgets_[key];
    // These close before Hello, so the other side keeps the link that it has.
    if (key == config_.self || dialed.key.value_or(key) != key ||
        (is_seed && find(key) != nullptr)) {
        return close(id, {});
    }
    if (link.role == Role::kUntrusted && link.dialed.empty()) {
        return close(id, "the key " + hex(key) + " is neither a member's nor an observer's");
    }
    if (banned_until_.contains(key)) return close(id, {});
    send(id, Hello{.chain_id = config_.chain_id});
}

void Peers::disconnect(LinkId id) {
    const auto closed = links_.extract(id);
    if (closed && closed.mapped().is_member())
        budgets_[closed.mapped().key] = closed.mapped().budget;
}

bool Peers::greet(Instant now, LinkId id, const Hello& hello) {
    Link& link = links_.at(id);
    if (hello.protocol != kProtocolVersion || hello.chain_id != config_.chain_id) {
        close(id, "the peers belong to different federations, or use different protocol versions");
        return false;
    }
    if (link.is_revoked) {
        close(id, {});
        return false;
    }
    if (close_if_duplicate(now, id)) return false;
    if (link.role != Role::kUntrusted) send(id, sample_addresses());
    // In a public federation, unlisted peers must not take the places of the listed observers.
    const auto is_inbound_observer = [&](const Link& one) {
        return one.role == Role::kObserver && one.dialed.empty() &&
               charter_->observers.contains(one.key) == charter_->observers.contains(link.key);
    };
    if (is_inbound_observer(link) && select(is_inbound_observer).size() >= kInboundObserversMax) {
        close(id, {});
        return false;
    }
    link.has_said_hello = true;
    return true;
}

/// Of two links between the same peers, both sides keep the one that the lower key has dialed.
bool Peers::close_if_duplicate(Instant now, LinkId id) {
    const Link& link = links_.at(id);
    for (const LinkId other_id : select([&](const Link& other) { return other.key == link.key; })) {
        Link& other = links_.at(other_id);
        const bool is_preferred = link.dialed.empty() != (config_.self < link.key);
        if (!is_preferred && other.dialed.empty() != link.dialed.empty() &&
            now < other.heard_at + kStaleAfter) {
            other.duplicate_count += other.heard_at > std::exchange(other.duplicated_at, now);
            close(id, other.duplicate_count > kRoutineDuplicatesMax
                          ? "this peer already has a link: is its key in use elsewhere?"
                          : "");
            return true;
        }
        close(other_id, {});
    }
    return false;
}

Addresses Peers::sample_addresses() {
    Addresses sample;
    if (config_.address) sample.addresses.push_back(*config_.address);
    for (const auto& [key, address] : member_addresses_) sample.addresses.push_back(address);
    shuffle(observer_addresses_, random_);
    const std::size_t count = std::min(observer_addresses_.size(), kSharedObserverAddresses);
    for (std::size_t i = 0; i < count; ++i) sample.addresses.push_back(observer_addresses_[i]);
    return sample;
}

bool Peers::is_newer(const SignedAddress& address) const {
    const Role role = charter_->role_of(address.key);
    if (address.key == config_.self || role == Role::kUntrusted) return false;
    if (role == Role::kMember) {
        const auto known = member_addresses_.find(address.key);
        return known == member_addresses_.end() || known->second.sequence < address.sequence;
    }
    const auto known = std::ranges::find(observer_addresses_, address.key, &SignedAddress::key);
    return known == observer_addresses_.end() || known->sequence < address.sequence;
}

void Peers::store(const SignedAddress& address) {
    if (charter_->role_of(address.key) == Role::kMember) {
        member_addresses_[address.key] = address;
        unrelayed_.insert(address.key);
        return;
    }
    std::erase_if(observer_addresses_, [&](const auto& known) { return known.key == address.key; });
    if (observer_addresses_.size() < kObserverAddressesMax) {
        observer_addresses_.push_back(address);
    } else {
        observer_addresses_[random_.below(kObserverAddressesMax)] = address;
    }
}

void Peers::relay_addresses(Instant now) {
    std::erase_if(unrelayed_, [&](const PublicKey& key) {
        if (!member_addresses_.contains(key)) return true;
        if (!relay_after_.emplace(key, now + kRelayPause).second) return false;
        for (const LinkId id :
             select([&](const Link& link) { return link.is_member() && link.key != key; })) {
            send(id, Addresses{{member_addresses_.at(key)}});
        }
        return true;
    });
}

void Peers::receive(Instant now, LinkId id, const Addresses& message) {
    Link& link = links_.at(id);
    for (const SignedAddress& address : message.addresses) {
        if (link.budget.is_exhausted(now)) break;
        // Anyone may connect to a public federation, and must not be able to flood the sample.
        const bool is_observer = charter_->role_of(address.key) == Role::kObserver;
        if (is_observer && address.key != link.key && link.dialed.empty()) continue;
        if (!is_newer(address)) continue;
        link.budget.spend(now, 1);
        if (!address.is_valid(config_.chain_id)) return ban(now, id, "an invalid signed address");
        store(address);
    }
}

void Peers::discover(const SignedAddress& address) {
    if (is_newer(address) && address.is_valid(config_.chain_id)) store(address);
}

void Peers::tick(Instant now, bool is_starved) {
    std::vector<LinkId> silent;
    for (const auto& [id, link] : links_) {
        const Duration timeout = link.has_said_hello ? kSilenceMax : kStaleAfter;
        if (now > link.heard_at + timeout) silent.push_back(id);
    }
    for (const LinkId id : silent) close(id, "the link was silent for too long");
    const auto has_expired = [&](const auto& entry) { return entry.second <= now; };
    std::erase_if(redial_after_, has_expired);
    std::erase_if(banned_until_, has_expired);
    std::erase_if(relay_after_, has_expired);
    relay_addresses(now);
    if (charter_->role_of(config_.self) == Role::kMember) {
        dial_members(now);
    } else {
        dial_as_observer(now, is_starved);
    }
}

void Peers::dial_members(Instant now) {
    bool is_complete = true;
    for (const auto& [name, member] : charter_->members) {
        const Link* const link = find(member.key);
        // A seed may be a relay, so the member's own address is preferred.
        const bool is_relayed =
            link != nullptr && link->is_seed && link->dialed != address_of(member);
        if (member.key == config_.self || (link != nullptr && !is_relayed)) continue;
        is_complete = is_complete && is_relayed;
        dial(now, {address_of(member), member.key});
        dial(now, {member.address, member.key});
    }
    if (!is_complete || links_.empty()) dial_seeds(now);
}

void Peers::dial_as_observer(Instant now, bool is_starved) {
    if (now < dial_after_) return;
    dial_after_ = now + kRedialPause;
    const auto outbound = select([](const Link& link) { return !link.dialed.empty(); });
    // Observers whose links lead only to each other would never get another block.
    const bool is_rotating = is_starved && now >= rotate_after_;
    if (is_rotating) rotate_after_ = now + kRotationPause;
    if (outbound.size() >= kObserverDials) {
        if (!is_rotating) return;
        close(outbound[random_.below(outbound.size())], {});
    }
    if (outbound.empty() || is_rotating) dial_seeds(now);
    std::vector<Dial> candidates;
    for (const auto& [name, member] : charter_->members) {
        if (find(member.key) == nullptr) candidates.push_back({address_of(member), member.key});
    }
    for (const SignedAddress& observer : observer_addresses_) {
        if (!is_rotating && find(observer.key) == nullptr)
            candidates.push_back({observer.address, observer.key});
    }
    std::erase_if(candidates, [](const Dial& one) { return one.address.empty(); });
    if (!candidates.empty()) dial(now, candidates[random_.below(candidates.size())]);
}

void Peers::dial_seeds(Instant now) {
    for (const std::string& seed : config_.seeds) {
        const auto key = seed_keys_.find(seed);
        const bool is_linked = key != seed_keys_.end() &&
                               (key->second == config_.self || find(key->second) != nullptr);
        // Two links that open at once could each replace the other. The seed is still tried at
        // times, because the charter may be outdated about who is there.
        const auto is_being_dialed = [&](const auto& member) {
            return member.second.address == seed &&
                   redial_after_.contains({seed, member.second.key});
        };
        const bool is_deferred =
            std::ranges::any_of(charter_->members, is_being_dialed) && random_.chance(7, 8);
        if (!is_linked && !is_deferred) dial(now, {seed});
    }
}

void Peers::dial(Instant now, Dial wanted) {
    const auto is_open = [&](const auto& entry) {
        return entry.second.dialed == wanted.address &&
               wanted.key.value_or(entry.second.key) == entry.second.key;
    };
    if (wanted.address.empty() || std::ranges::any_of(links_, is_open)) return;
    if (redial_after_.emplace(wanted, now + kRedialPause).second)
        effects_.dials.push_back(std::move(wanted));
}

void Peers::send(LinkId id, const Message& message) {
    effects_.sends.push_back({id, encode_message(message)});
}

void Peers::close(LinkId id, std::string reason) {
    if (!links_.contains(id)) return;
    disconnect(id);
    if (!reason.empty()) send(id, Goodbye{reason});
    effects_.closes.push_back({id, std::move(reason)});
}

void Peers::back_off(Instant now, LinkId id) {
    const Link& link = links_.at(id);
    const Dial dialed{link.dialed, link.is_seed ? std::nullopt : std::optional(link.key)};
    if (!link.dialed.empty()) redial_after_[dialed] = now + kBanSpan;
    close(id, {});
}

void Peers::ban(Instant now, LinkId id, std::string reason) {
    const Link* const link = find(id);
    if (link == nullptr) return;
    banned_until_[link->key] = now + kBanSpan;
    close(id, "protocol violation: " + std::move(reason));
}

Link* Peers::find(LinkId id) {
    const auto found = links_.find(id);
    return found == links_.end() ? nullptr : &found->second;
}

const Link* Peers::find(const PublicKey& key) const {
    for (const auto& [id, link] : links_) {
        if (link.has_said_hello && link.key == key) return &link;
    }
    return nullptr;
}

std::string Peers::address_of(const chain::MemberTerms& member) const {
    if (member.key == config_.self && config_.address) return config_.address->address;
    const auto known = member_addresses_.find(member.key);
    return known == member_addresses_.end() ? member.address : known->second.address;
}

}  // namespace dlog::member
