/// The links of a member or observer: admission, the exchange of addresses, and whom to dial.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "federation/member/messages.h"
#include "federation/member/token_bucket.h"

namespace dlog::member {

/// Never reused within a process.
using LinkId = std::uint64_t;

struct Dial {
    std::string address;
    /// The dialed peer must authenticate with this key. Otherwise an attacker could announce a
    /// proxy to another peer, and control that link. Unset for a seed, which the operator chose.
    std::optional<PublicKey> key = {};

    auto operator<=>(const Dial&) const = default;
};

/// A connection whose peer has proved that it has `key`.
struct Link {
    PublicKey key = {};
    std::string dialed = {};  ///< The address of an outbound link, otherwise empty.
    /// A dialed peer that the charter does not list yet is untrusted. It may only send blocks.
    chain::Role role = chain::Role::kUntrusted;
    bool is_seed = false;
    bool has_said_hello = false;
    Instant heard_at = {};
    bool is_revoked = false;
    TokenBucket budget = {};
    /// How often the same key has opened another link while this one was alive, and when last.
    int duplicate_count = 0;
    Instant duplicated_at = {};

    /// The last block that the peer claims to have, and the earliest time to request blocks.
    Height stored = 0;
    Instant sync_after = {};
    /// Until when a pull is outstanding.
    Instant pull_until = {};
    /// Consensus messages for the next few heights, and their size.
    std::multimap<Height, std::pair<Message, std::size_t>> early = {};

    [[nodiscard]] bool is_member() const { return has_said_hello && role == chain::Role::kMember; }
    [[nodiscard]] bool may_send_blocks() const {
        return role == chain::Role::kMember || !dialed.empty();
    }
};

struct NetworkEffects {
    struct Send {
        LinkId link = 0;
        Buffer message;
    };
    struct Close {
        LinkId link = 0;
        std::string reason;  ///< Empty if it is routine.
    };

    std::vector<Send> sends;
    /// Each follows the sends to its link. The link is already forgotten.
    std::vector<Close> closes;
    /// A failure to connect need not be reported.
    std::vector<Dial> dials;
};

class Peers {
  public:
    /// An observer dials this many peers, and a peer accepts this many listed observers, and as
    /// many others.
    static constexpr std::size_t kObserverDials = 4;
    static constexpr std::size_t kInboundObserversMax = 32;

    struct Config {
        PublicKey self = {};
        std::string chain_id;
        /// Unset if this peer accepts no connections.
        std::optional<SignedAddress> address;
        std::vector<std::string> seeds;
    };

    /// `effects` and `random` must outlive the object.
    Peers(Config config, chain::CharterPtr charter, NetworkEffects& effects, Random& random);

    /// Marks the peers that the charter no longer admits as untrusted.
    void set_charter(chain::CharterPtr charter);
    /// Closes their links. Call it once the new charter's block is durable, and so the precommits
    /// have been sent from which a removed member learns of its removal.
    void close_revoked();

    void connect(Instant now, LinkId id, const PublicKey& key, const Dial& dialed);
    void disconnect(LinkId id);
    /// Completes the admission of a link. Returns false if that has closed it.
    [[nodiscard]] bool greet(Instant now, LinkId id, const Hello& hello);
    void receive(Instant now, LinkId id, const Addresses& message);
    /// Stores a member's address from another source, such as the DHT.
    void discover(const SignedAddress& address);
    /// Closes silent links, and dials. `is_starved` means that a block is overdue.
    void tick(Instant now, bool is_starved);

    void send(LinkId id, const Message& message);
    void close(LinkId id, std::string reason);
    /// Closes a link that the peer has rejected, and waits longer before dialing it again.
    void back_off(Instant now, LinkId id);
    /// Closes the link of a peer that has violated the protocol, and rejects its key for a while.
    void ban(Instant now, LinkId id, std::string reason);

    [[nodiscard]] Link* find(LinkId id);
    [[nodiscard]] const Link* find(const PublicKey& key) const;
    [[nodiscard]] auto& links(this auto& self) { return self.links_; }
    /// The links for which `predicate` holds.
    [[nodiscard]] std::vector<LinkId> select(auto predicate) const {
        std::vector<LinkId> ids;
        for (const auto& [id, link] : links_) {
            if (link.has_said_hello && predicate(link)) ids.push_back(id);
        }
        return ids;
    }
    [[nodiscard]] const std::optional<SignedAddress>& own_address() const {
        return config_.address;
    }
    /// The member's signed address if one is known, otherwise that of the charter.
    [[nodiscard]] std::string address_of(const chain::MemberTerms& member) const;

  private:
    [[nodiscard]] bool close_if_duplicate(Instant now, LinkId id);
    [[nodiscard]] Addresses sample_addresses();
    [[nodiscard]] bool is_newer(const SignedAddress& address) const;
    void store(const SignedAddress& address);
    void relay_addresses(Instant now);
    void dial_members(Instant now);
    void dial_as_observer(Instant now, bool is_starved);
    void dial_seeds(Instant now);
    void dial(Instant now, Dial wanted);

    const Config config_;
    chain::CharterPtr charter_;
    NetworkEffects& effects_;
    Random& random_;
    std::map<LinkId, Link> links_;
    std::map<PublicKey, SignedAddress> member_addresses_;
    std::vector<SignedAddress> observer_addresses_;
    /// The key at each seed address that has been reached.
    std::map<std::string, PublicKey> seed_keys_;
    std::map<Dial, Instant> redial_after_;
    std::map<PublicKey, Instant> banned_until_;
    /// A member's address is relayed at a limited rate, however often the member signs a new one.
    std::map<PublicKey, Instant> relay_after_;
    std::set<PublicKey> unrelayed_;
    /// The buckets of disconnected members, so that reconnecting does not refill them.
    std::map<PublicKey, TokenBucket> budgets_;
    /// These pace an observer's dials.
    Instant dial_after_ = {};
    Instant rotate_after_ = {};
};

}  // namespace dlog::member
