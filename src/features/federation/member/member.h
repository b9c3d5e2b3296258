/// One member or observer of a federation, as a pure machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/random.h"
#include "federation/member/agreement.h"
#include "federation/member/journal.h"
#include "federation/member/peers.h"
#include "federation/member/pool.h"

namespace dlog::member {

struct Config {
    chain::PrivateKey key;
    chain::CharterPtr genesis;
    /// The address at which peers can reach this process, or empty.
    std::string address = {};
    std::vector<std::string> seeds = {};
    /// The operator vouches for the journal, which ends an abstention.
    bool forces_voting = false;
    std::uint64_t random_seed = 0;
};

/// Due at `Member::deadline`.
struct Tick {};
struct Connected {
    LinkId link = 0;
    PublicKey key = {};
    Dial dialed = {};  ///< Has no address for an inbound connection.
};
struct Disconnected {
    LinkId link = 0;
};
struct Received {
    LinkId link = 0;
    Buffer message;
};
/// The oldest `count` outstanding writes are durable.
struct Persisted {
    std::size_t count = 0;
};
/// The next records of the outbox, from `RunBuilder::finish`. Ignored unless `epoch` is still
/// `Member::outbox_epoch`. Requires that `Member::wants_run` was true in this epoch, since the
/// last Forward.
struct Forward {
    std::int64_t epoch = 0;
    chain::Run run;
};
struct Submit {
    chain::Transaction transaction;
};
struct Discovered {
    SignedAddress address;
};
using Input =
    std::variant<Tick, Connected, Disconnected, Received, Persisted, Forward, Submit, Discovered>;

/// Either a decided block, or an encoded `JournalEntry`.
struct Write {
    std::optional<Decision> decision = {};
    Buffer entry = {};
    /// Earlier journal entries may be deleted once this one is durable.
    bool is_checkpoint = false;
};

struct Effects : NetworkEffects {
    /// Send some of the blocks in [from, to] as `Decided`, and then `BlocksEnd`.
    struct Serve {
        LinkId link = 0;
        Height from = 0;
        Height to = 0;
    };
    struct Warning {
        std::string_view message;  ///< A constant.
        std::string detail;
    };

    /// A write must not become durable before those ahead of it, unless they are of its kind and
    /// are written atomically with it.
    std::vector<Write> writes;
    std::optional<Serve> serve;
    std::vector<Warning> warnings;
    /// Why the transaction of a `Submit` was rejected.
    std::optional<std::string> rejection;
};

class Member {
  public:
    /// `state` follows the last stored block. The first input must be a Tick.
    Member(Now now, Config config, chain::StatePtr state, Journal journal);
    Member(const Member&) = delete;
    Member& operator=(const Member&) = delete;

    [[nodiscard]] Effects step(Now now, const Input& input);

    [[nodiscard]] Instant deadline() const;
    /// While this is true, the caller must hold back `Received` and `Forward`.
    [[nodiscard]] bool is_congested() const;
    /// The size limit for the next message on a link. 0 if the link is closed.
    [[nodiscard]] std::size_t message_bytes_max(LinkId link) const;

    /// When this changes, forwarding must start again from the state's `OutboxPosition`.
    [[nodiscard]] std::int64_t outbox_epoch() const { return outbox_epoch_; }
    [[nodiscard]] bool wants_run() const;

    [[nodiscard]] const Config& config() const { return config_; }
    [[nodiscard]] const chain::StatePtr& state() const { return state_; }
    /// The state after the last durable block.
    [[nodiscard]] const chain::StatePtr& stored_state() const { return stored_state_; }
    /// Empty for an observer.
    [[nodiscard]] const std::string& name() const { return name_; }
    [[nodiscard]] const Peers& peers() const { return peers_; }
    /// Null if the charter requires a later version of this program.
    [[nodiscard]] const Agreement* agreement() const { return agreement_ ? &*agreement_ : nullptr; }
    /// The last commit, unless the process has just started.
    [[nodiscard]] const std::optional<Decision>& last_decision() const { return last_decision_; }
    /// True once more than two thirds of the power have reported, since this process started.
    [[nodiscard]] bool has_joined() const { return has_joined_; }
    [[nodiscard]] bool is_abstaining() const;
    [[nodiscard]] bool is_catching_up() const;
    /// True if the member has voted above the next height, and must first get those blocks.
    [[nodiscard]] bool is_journal_ahead() const { return journal_.height > state_->height + 1; }
    /// True if a peer claims to have the next block, and has not failed to serve it lately.
    [[nodiscard]] bool has_peer_ahead() const;
    /// When the last block was decided, or the process started.
    [[nodiscard]] Instant decided_at() const { return decided_at_; }
    /// Why a peer that was dialed has lately closed its link, or empty.
    [[nodiscard]] std::string last_rejection() const;

  private:
    struct PendingWrite {
        std::size_t size_bytes = 0;  ///< Includes `held`.
        chain::StatePtr state;       ///< Set for a block.
        /// The messages that wait for this write.
        std::vector<NetworkEffects::Send> held = {};
    };
    struct Sync {
        LinkId link = 0;
        Height from = 0;
        Instant deadline;
    };

    // member.cc: heights, signing and writes.
    void begin_height();
    /// Acts on everything that the last input has made possible.
    void settle();
    void drain_agreement();
    void start_if_due();
    void commit(Decision decision);
    void forward(const Forward& input);
    [[nodiscard]] Result<void> submit(const chain::Transaction& transaction);
    void report(const bft::Equivocation& equivocation);
    void suspect_journal();
    void write_checkpoint();
    void write_journal(JournalEntry entry);
    void persisted(std::size_t count);
    /// Sends once everything in the journal is durable. Returns the message's size.
    std::size_t send_after_journal(const std::vector<LinkId>& links, const Message& message);
    void broadcast(const Message& message);
    void warn(std::string_view message, std::string detail);

    // gossip.cc: messages, pulls and catching up.
    void receive(LinkId id, const Buffer& bytes);
    [[nodiscard]] Result<void> dispatch(LinkId id, const Message& message, std::size_t size_bytes);
    [[nodiscard]] Result<void> dispatch_gossip(LinkId id, const Message& message,
                                               std::size_t size_bytes);
    void greet(LinkId id, const Hello& hello);
    [[nodiscard]] Result<void> receive_consensus(Link& link, const Message& message,
                                                 std::size_t size_bytes);
    [[nodiscard]] Result<void> receive_run(const chain::Run& run);
    [[nodiscard]] Result<void> receive_decided(const Link& link, const Decided& decided);
    void replay_early_messages();
    void respond_to_pull(LinkId id, const Pull& pull);
    void end_pull(Link& link, const PullEnd& end);
    void check_joined();
    void pull_if_due();
    [[nodiscard]] Instant pull_deadline() const;
    [[nodiscard]] bool can_serve_next(const Link& link) const;
    void sync_if_behind();
    void end_sync();
    void pay_for_downloads();

    const Config config_;
    Now now_;
    Random random_;
    record::ReaderScratch scratch_;
    Effects effects_;
    chain::StatePtr state_;
    chain::StatePtr stored_state_;
    std::string name_;
    Journal journal_;
    Peers peers_;
    Pool pool_;
    std::optional<Agreement> agreement_;
    std::optional<Decision> last_decision_;
    bool has_signed_ = false;
    /// Earlier processes have signed up to this height.
    Height first_journal_height_ = 0;

    std::deque<PendingWrite> writes_;
    std::size_t unwritten_bytes_ = 0;
    /// The journal's growth, and the last block, since the last checkpoint.
    std::size_t journal_bytes_ = 0;
    std::optional<Height> checkpoint_height_;

    std::int64_t outbox_epoch_ = 0;
    /// The id of the last run that this member has signed in this epoch.
    Hash last_run_ = {};

    /// For each peer that has reported: from this height on, this member knows the peer's votes.
    std::map<PublicKey, Height> reported_from_;
    bool has_joined_ = false;
    const Timestamp started_;
    Instant decided_at_;
    Instant idle_until_;
    /// Since when this height has been under way, or kNever.
    Instant busy_since_ = kNever;
    Instant pulled_at_{INT64_MIN / 2};
    Instant next_tick_;
    Instant next_keepalive_;
    std::optional<Sync> sync_;
    std::string rejection_;
    Instant rejected_at_;
    /// The bytes that each member has served, and has not been paid for.
    std::map<std::string, std::int64_t> downloaded_;
    /// Where the last payment ends, in MiB.
    std::int64_t payment_end_ = 0;
};

}  // namespace dlog::member
