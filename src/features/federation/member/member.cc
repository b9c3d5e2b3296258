#include "federation/member/member.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::member {

namespace {

constexpr Duration kTickInterval = milliseconds(100);
constexpr Duration kKeepaliveInterval = seconds(1);
/// A proposer that has missed its keepalives for this long is not waited for in round 0.
constexpr Duration kProposerSilenceMax = seconds(3);
constexpr std::size_t kUnwrittenBytesMax = 32 << 20;
constexpr std::size_t kUnwrittenMax = 512;
/// A checkpoint follows the first block that is this many blocks or journal bytes after the last.
constexpr Height kCheckpointBlocks = 1024;
constexpr std::size_t kCheckpointBytes = 64 << 20;
/// Few small runs are pending, so that records collect while a block is agreed. Large ones are
/// pipelined.
constexpr std::size_t kSmallRunsPendingMax = 2;
constexpr std::int64_t kLargeRunSize = 256 << 10;

Peers::Config peers_config(Now now, const Config& config, const std::string& chain_id) {
    Peers::Config peers{config.key.public_key(), chain_id, std::nullopt, config.seeds};
    if (!config.address.empty()) {
        peers.address = SignedAddress::make(config.key, chain_id, now.wall.ms, config.address);
    }
    return peers;
}

}  // namespace

Member::Member(Now now, Config config, chain::StatePtr state, Journal journal)
    : config_(std::move(config)),
      now_(now),
      random_(config_.random_seed),
      state_(std::move(state)),
      stored_state_(state_),
      name_(state_->charter->name_of(config_.key.public_key())),
      journal_(std::move(journal)),
      peers_(peers_config(now, config_, state_->chain_id), state_->charter, effects_, random_),
      pool_(now.instant, state_),
      started_(now.wall),
      next_tick_(now.instant),
      next_keepalive_(now.instant) {
    scratch_.decompressed_bytes_max = chain::kRunSizeMax;
    journal_.checkpoint = {};
    first_journal_height_ = journal_.height;
    if (config_.forces_voting) write_journal(Abstention());
    if (!name_.empty()) last_run_ = state_->members.at(name_).last_run;
    begin_height();
}

Effects Member::step(Now now, const Input& input) {
    now_ = now;
    if (const auto* const received = std::get_if<Received>(&input)) {
        receive(received->link, received->message);
    } else if (const auto* const written = std::get_if<Persisted>(&input)) {
        persisted(written->count);
    } else if (const auto* const records = std::get_if<Forward>(&input)) {
        forward(*records);
    } else if (const auto* const connected = std::get_if<Connected>(&input)) {
        peers_.connect(now.instant, connected->link, connected->key, connected->dialed);
    } else if (const auto* const disconnected = std::get_if<Disconnected>(&input)) {
        peers_.disconnect(disconnected->link);
    } else if (const auto* const submitted = std::get_if<Submit>(&input)) {
        if (auto added = submit(submitted->transaction); !added) effects_.rejection = added.error();
    } else if (const auto* const discovered = std::get_if<Discovered>(&input)) {
        peers_.discover(discovered->address);
    }
    if (now.instant >= next_tick_) {
        next_tick_ = now.instant + kTickInterval;
        const chain::Charter& charter = *state_->charter;
        const Duration usual_gap = milliseconds(charter.idle_ms + 3 * charter.timeout_ms);
        peers_.tick(now.instant, now.instant > decided_at_ + usual_gap);
        pay_for_downloads();
    }
    if (now.instant >= next_keepalive_) {
        next_keepalive_ = now.instant + kKeepaliveInterval;
        for (const LinkId id : peers_.select([](const Link&) { return true; })) {
            peers_.send(id, Status{stored_state_->height});
        }
    }
    settle();
    return std::exchange(effects_, {});
}

Instant Member::deadline() const {
    if (!agreement_ || is_congested()) return next_tick_;
    const Instant idle_until = busy_since_ == kNever ? idle_until_ : kNever;
    return std::min({next_tick_, idle_until, agreement_->machine().deadline()});
}

bool Member::is_congested() const {
    return unwritten_bytes_ > kUnwrittenBytesMax || writes_.size() > kUnwrittenMax;
}

std::size_t Member::message_bytes_max(LinkId link) const {
    const auto found = peers_.links().find(link);
    if (found == peers_.links().end()) return 0;
    return found->second.may_send_blocks() ? kMessageBytesMax : kSmallMessageBytesMax;
}

/// The member may have signed at any height up to the one after the block that was the last when
/// the abstention began. Correct members have checked that block's time against their clocks, which
/// are within the drift of this one. A block with a time beyond both drifts is therefore at least
/// as high as any forgotten vote.
bool Member::is_abstaining() const {
    const std::optional<std::int64_t>& since_ms = journal_.abstention.since_ms;
    return since_ms && state_->time_ms <= *since_ms + 2 * state_->charter->clock_drift_ms;
}

void Member::begin_height() {
    agreement_.reset();
    decided_at_ = now_.instant;
    busy_since_ = kNever;
    const chain::Charter& charter = *state_->charter;
    if (charter.version > chain::kVersionMax) {
        return warn("halted: the federation requires a later version of DLog",
                    "version " + std::to_string(charter.version));
    }
    agreement_.emplace(now_, Agreement::Context{config_.key, pool_, scratch_}, state_, journal_);
    if (config_.forces_voting && (!has_signed_ || state_->height < first_journal_height_))
        agreement_->force_voting();
    const std::int64_t idle_ms = state_->time_ms + charter.idle_ms - now_.wall.ms;
    idle_until_ =
        now_.instant + milliseconds(std::clamp<std::int64_t>(idle_ms, 0, charter.idle_ms));
}

void Member::settle() {
    for (Height height = -1; agreement_ && height != state_->height && !is_congested();) {
        height = state_->height;
        replay_early_messages();
        check_joined();
        start_if_due();
        if (now_.instant >= agreement_->machine().deadline()) agreement_->tick(now_);
        drain_agreement();
        if (auto decision = agreement_->decision()) commit(*std::move(decision));
    }
    if (!agreement_) return;
    drain_agreement();
    sync_if_behind();
    pull_if_due();
}

void Member::start_if_due() {
    // The blocks before the journal's votes are lost at all members, and are decided again.
    if (config_.forces_voting && has_joined_ && is_journal_ahead() && !has_peer_ahead())
        write_checkpoint();
    const bool is_due = agreement_->is_active() || pool_.has_work() || now_.instant >= idle_until_;
    if (!is_due) return;
    busy_since_ = std::min(busy_since_, now_.instant);
    const bft::Machine& machine = agreement_->machine();
    if (machine.has_started() || !agreement_->is_validator() || !has_joined_ || is_abstaining() ||
        is_journal_ahead()) {
        return;
    }
    const PublicKey& proposer = state_->validators[machine.proposer_of(0)].key;
    const Link* const link = peers_.find(proposer);
    const bool is_up = proposer == config_.key.public_key() ||
                       (link != nullptr && now_.instant < link->heard_at + kProposerSilenceMax);
    agreement_->start(now_, !is_up);
}

void Member::drain_agreement() {
    Agreement::Output output = agreement_->take_output();
    for (JournalEntry& entry : output.journal) {
        has_signed_ = true;
        write_journal(std::move(entry));
    }
    const auto members = [this] { return peers_.select(std::mem_fn(&Link::is_member)); };
    for (const Message& message : output.broadcast) send_after_journal(members(), message);
    for (const bft::Equivocation& equivocation : output.equivocations) report(equivocation);
    if (output.has_unknown_signature && !is_journal_ahead()) suspect_journal();
    if (output.has_untimely_block && has_joined_) {
        warn("rejected a proposal whose time is too far from this machine's clock",
             "height " + std::to_string(state_->height + 1));
    }
}

void Member::commit(Decision decision) {
    const chain::Executed& executed = *decision.executed;
    DLOG_ASSERT(executed.before->last_block == state_->last_block, state_->height);
    const bool is_amended = executed.after->charter->hash != state_->charter->hash;
    state_ = executed.after;
    const std::size_t size_bytes = executed.records.size() + executed.ledger.size();
    writes_.push_back({size_bytes, state_});
    unwritten_bytes_ += size_bytes;
    effects_.writes.push_back({.decision = decision});
    last_decision_ = std::move(decision);
    const bool is_checkpoint_due = !checkpoint_height_ || journal_bytes_ >= kCheckpointBytes ||
                                   state_->height >= *checkpoint_height_ + kCheckpointBlocks;
    if (is_checkpoint_due && journal_.height <= state_->height) write_checkpoint();
    pool_.update(now_.instant, state_);
    if (is_amended) {
        peers_.set_charter(state_->charter);
        name_ = state_->charter->name_of(config_.key.public_key());
    }
    if (!name_.empty()) {
        // The block may have a run that an earlier process of this member has signed.
        const auto pending = pool_.ready_runs(name_);
        const Hash& committed = state_->members.at(name_).last_run;
        if (is_amended || last_run_ != (pending.empty() ? committed : pending.back()->head.id())) {
            pool_.drop_runs(name_);
            last_run_ = committed;
            ++outbox_epoch_;
        }
    } else if (is_amended) {
        ++outbox_epoch_;
    }
    begin_height();
}

bool Member::wants_run() const {
    if (name_.empty() || !agreement_ || !has_joined_ || is_congested()) return false;
    const auto pending = pool_.ready_runs(name_);
    return pending.size() < kSmallRunsPendingMax ||
           (pending.back()->head.size >= kLargeRunSize && std::ssize(pending) < Pool::kWindow / 2);
}

void Member::forward(const Forward& input) {
    if (input.epoch != outbox_epoch_) return;
    chain::Run run = input.run;
    run.head.member = name_;
    run.head.sequence =
        state_->members.at(name_).next_sequence + std::ssize(pool_.ready_runs(name_));
    run.head.previous = last_run_;
    run.head.signature = config_.key.sign(run.head.signed_bytes(state_->chain_id).view());
    last_run_ = run.head.id();
    broadcast(run);
    if (agreement_) agreement_->add(now_, run);
    pool_.add(now_.instant, std::move(run));
}

Result<void> Member::submit(const chain::Transaction& transaction) {
    if (name_.empty()) return unexpected("this is an observer: submit the transaction to a member");
    if (!agreement_) return unexpected("the federation requires a later version of DLog");
    DLOG_TRY_ASSIGN(const bool is_new, pool_.add(now_.instant, transaction));
    if (is_new) broadcast(transaction);
    return {};
}

void Member::report(const bft::Equivocation& equivocation) {
    const PublicKey& key = state_->validators[equivocation.first.validator].key;
    const std::string offender = state_->charter->name_of(key);
    if (offender.empty() || offender == name_) return;
    const chain::Transaction transaction{
        .chain_id = state_->chain_id,
        .account = offender,
        .action = "evidence",
        .data = chain::encode(chain::Evidence{equivocation.first, equivocation.second})};
    if (!pool_.add(now_.instant, transaction).value_or(false)) return;
    broadcast(transaction);
    warn("a member has signed conflicting votes", offender);
}

void Member::suspect_journal() {
    // An abstention from an earlier process does not cover what that one went on to sign.
    if (is_abstaining() && journal_.abstention.since_ms >= started_.ms) return;
    write_journal(Abstention{std::max(now_.wall.ms, state_->time_ms)});
    warn(
        "the journal lacks votes of this member, so it abstains: was it restored, or is its key in "
        "use elsewhere?",
        "height " + std::to_string(state_->height + 1));
}

void Member::write_checkpoint() {
    write_journal(Checkpoint{chain::encode_state(*state_), state_->height, journal_.abstention});
    effects_.writes.back().is_checkpoint = true;
    checkpoint_height_ = state_->height;
    journal_bytes_ = 0;
}

void Member::write_journal(JournalEntry entry) {
    Buffer bytes = chain::encode(entry);
    journal_.apply(std::move(entry));
    writes_.push_back({bytes.size(), nullptr});
    unwritten_bytes_ += bytes.size();
    journal_bytes_ += bytes.size();
    effects_.writes.push_back({.entry = std::move(bytes)});
}

void Member::persisted(std::size_t count) {
    DLOG_ASSERT(count <= writes_.size(), count, writes_.size());
    const Height before = stored_state_->height;
    for (; count > 0; --count, writes_.pop_front()) {
        PendingWrite& write = writes_.front();
        unwritten_bytes_ -= write.size_bytes;
        if (write.state != nullptr) stored_state_ = std::move(write.state);
        for (NetworkEffects::Send& send : write.held) {
            if (peers_.find(send.link) != nullptr) effects_.sends.push_back(std::move(send));
        }
    }
    if (stored_state_->height == before) return;
    if (stored_state_->charter->hash == state_->charter->hash) peers_.close_revoked();
    // Members learn of a block from the votes, and everybody else from this announcement.
    const auto needs_announcement = [this](const Link& link) {
        return link.stored < stored_state_->height && (name_.empty() || !link.is_member());
    };
    for (const LinkId id : peers_.select(needs_announcement)) {
        peers_.send(id, Status{stored_state_->height});
    }
}

std::size_t Member::send_after_journal(const std::vector<LinkId>& links, const Message& message) {
    const auto is_entry = [](const PendingWrite& write) { return write.state == nullptr; };
    const auto last_entry = std::find_if(writes_.rbegin(), writes_.rend(), is_entry);
    auto& queue = last_entry == writes_.rend() ? effects_.sends : last_entry->held;
    const Buffer bytes = encode_message(message);
    for (const LinkId link : links) queue.push_back({link, bytes});
    if (last_entry != writes_.rend()) {
        last_entry->size_bytes += bytes.size();
        unwritten_bytes_ += bytes.size();
    }
    return bytes.size();
}

void Member::broadcast(const Message& message) {
    const Buffer bytes = encode_message(message);
    for (const LinkId link : peers_.select(std::mem_fn(&Link::is_member))) {
        effects_.sends.push_back({link, bytes});
    }
}

void Member::warn(std::string_view message, std::string detail) {
    effects_.warnings.push_back({message, std::move(detail)});
}

}  // namespace dlog::member
