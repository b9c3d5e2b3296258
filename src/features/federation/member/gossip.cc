// A member's handling of messages: pulls from other members, and catching up on decided blocks.
#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/result.h"
#include "federation/member/member.h"

namespace dlog::member {

namespace {

/// A member pulls when a height takes longer than this, and otherwise every `kIdlePullInterval`.
constexpr Duration kPullInterval = milliseconds(100);
constexpr Duration kIdlePullInterval = seconds(1);
/// Each link has one response under way, so a slow one is not filled with duplicates.
constexpr Duration kPullTimeout = seconds(10);
/// A run that arrived more recently is probably still on its way to the other members.
constexpr Duration kRelayDelay = milliseconds(200);
constexpr std::int64_t kPullTokens = 10;
constexpr std::int64_t kInvalidTransactionTokens = 10;
constexpr std::size_t kBytesPerToken = 128 << 10;
constexpr Duration kRejectionShown = seconds(15);
constexpr Duration kSyncTimeout = seconds(3);
constexpr Duration kSyncPenalty = seconds(5);
/// The limits on the messages for later heights that are kept for each link.
constexpr Height kEarlyHeights = 4;
constexpr std::size_t kEarlyMessagesMax = 32;
constexpr std::size_t kEarlyBytesMax = 256 << 10;

/// The height of a consensus message.
Height height_of(const Message& message) {
    if (const auto* const votes = std::get_if<Votes>(&message)) {
        return votes->votes.empty() ? 0 : votes->votes.front().height;
    }
    const auto* const proposal = std::get_if<cometbft::Proposal>(&message);
    return proposal != nullptr ? proposal->height : std::get<chain::Block>(message).header.height;
}

}  // namespace

void Member::receive(LinkId id, const Buffer& bytes) {
    Link* const link = peers_.find(id);
    if (link == nullptr) return;
    link->heard_at = now_.instant;
    const auto message = chain::decode<Message>(bytes);
    const Result<void> handled =
        message ? dispatch(id, *message, bytes.size()) : unexpected("a malformed message");
    if (!handled) peers_.ban(now_.instant, id, handled.error());
}

Result<void> Member::dispatch(LinkId id, const Message& message, std::size_t size_bytes) {
    Link& link = *peers_.find(id);
    if (const auto* const goodbye = std::get_if<Goodbye>(&message)) {
        if (link.may_send_blocks()) {
            const std::string name = state_->charter->name_of(link.key);
            const std::string text =
                (name.empty() ? link.dialed : name) + ": " + goodbye->reason.substr(0, 200);
            if (text != last_rejection()) warn("a peer has closed its link", text);
            rejection_ = text;
            rejected_at_ = now_.instant;
        }
        peers_.back_off(now_.instant, id);
    } else if (std::holds_alternative<Hello>(message) == link.has_said_hello) {
        return unexpected("exactly the first message must be Hello");
    } else if (const auto* const hello = std::get_if<Hello>(&message)) {
        greet(id, *hello);
    } else if (const auto* const status = std::get_if<Status>(&message)) {
        link.stored = status->stored;
    } else if (const auto* const addresses = std::get_if<Addresses>(&message)) {
        peers_.receive(now_.instant, id, *addresses);
    } else if (const auto* const wanted = std::get_if<GetBlocks>(&message)) {
        if (wanted->from < 1) return unexpected("a request for blocks before the first");
        const Height to = link.role == chain::Role::kUntrusted ? 0 : stored_state_->height;
        effects_.serve = {id, wanted->from, to};
    } else if (const auto* const decided = std::get_if<Decided>(&message)) {
        return receive_decided(link, *decided);
    } else if (std::holds_alternative<BlocksEnd>(message)) {
        if (sync_ && sync_->link == id) end_sync();
    } else if (link.is_member() && !name_.empty() && agreement_) {
        // Others are ignored, not banned: they may know a later charter.
        return dispatch_gossip(id, message, size_bytes);
    }
    return {};
}

Result<void> Member::dispatch_gossip(LinkId id, const Message& message, std::size_t size_bytes) {
    Link& link = *peers_.find(id);
    if (const auto* const run = std::get_if<chain::Run>(&message)) return receive_run(*run);
    if (std::holds_alternative<Genesis>(message)) return unexpected("an unrequested genesis");
    if (const auto* const transaction = std::get_if<chain::Transaction>(&message)) {
        // The sender's state may differ, so an invalid transaction is no violation.
        if (!link.budget.is_exhausted(now_.instant) && !pool_.add(now_.instant, *transaction)) {
            link.budget.spend(now_.instant,
                              kInvalidTransactionTokens + std::ssize(transaction->signatures) +
                                  static_cast<std::int64_t>(size_bytes / kBytesPerToken));
        }
    } else if (const auto* const pull = std::get_if<Pull>(&message)) {
        respond_to_pull(id, *pull);
    } else if (const auto* const end = std::get_if<PullEnd>(&message)) {
        end_pull(link, *end);
    } else {
        return receive_consensus(link, message, size_bytes);
    }
    return {};
}

void Member::greet(LinkId id, const Hello& hello) {
    if (hello.chain_id.empty()) {
        const bool is_admitted = peers_.find(id)->role != chain::Role::kUntrusted;
        if (is_admitted) peers_.send(id, Genesis{config_.genesis->settings});
        return peers_.close(id, {});
    }
    if (peers_.greet(now_.instant, id, hello)) peers_.send(id, Status{stored_state_->height});
}

Result<void> Member::receive_consensus(Link& link, const Message& message, std::size_t size_bytes) {
    const Height height = height_of(message);
    const Height current = state_->height + 1;
    if (height < current) return {};
    if (height > current) {
        // One height ahead is normal: the missing precommits are probably on their way.
        if (height > current + 1) link.stored = std::max(link.stored, height - 1);
        std::size_t early_bytes = size_bytes;
        for (const auto& [at, early] : link.early) early_bytes += early.second;
        if (height <= current + kEarlyHeights && link.early.size() < kEarlyMessagesMax &&
            early_bytes <= kEarlyBytesMax) {
            link.early.emplace(height, std::pair(message, size_bytes));
        }
        return {};
    }
    if (const auto* const votes = std::get_if<Votes>(&message)) {
        return agreement_->receive(now_, *votes, link.budget);
    }
    const auto* const proposal = std::get_if<cometbft::Proposal>(&message);
    return proposal != nullptr ? agreement_->receive(now_, *proposal)
                               : agreement_->receive(now_, std::get<chain::Block>(message));
}

void Member::replay_early_messages() {
    const auto has_due_messages = [this](const Link& link) {
        return !link.early.empty() && link.early.begin()->first <= state_->height + 1;
    };
    for (const LinkId id : peers_.select(has_due_messages)) {
        Link& link = *peers_.find(id);
        Result<void> handled;
        while (handled && has_due_messages(link)) {
            const auto [message, size_bytes] = link.early.extract(link.early.begin()).mapped();
            handled = receive_consensus(link, message, size_bytes);
        }
        if (!handled) peers_.ban(now_.instant, id, handled.error());
    }
}

Result<void> Member::receive_run(const chain::Run& run) {
    const chain::RunHead& head = run.head;
    const bool is_pooled = head.member != name_ && pool_.wants(head);
    const bool is_proposed = head.charter == state_->charter->hash && agreement_->wants(head);
    if (!is_pooled && !is_proposed) return {};
    DLOG_TRY(chain::verify_run(run, *state_->charter, state_->chain_id, scratch_));
    if (is_pooled) pool_.add(now_.instant, run);
    if (is_proposed) agreement_->add(now_, run);
    return {};
}

Result<void> Member::receive_decided(const Link& link, const Decided& decided) {
    const auto& [block, votes, batches] = decided;
    if (!agreement_ || block.header.height != state_->height + 1) return {};
    // The signatures come first: only a quorum vouches for the batches that the block names.
    if (block.header.chain_id != state_->chain_id)
        return unexpected("a block of another federation");
    DLOG_TRY(cometbft::verify_commit(block.header, votes, state_->validators));
    const auto digest_of = [](const Buffer& bytes) { return merkle::blake3(bytes.view()); };
    if (chain::hash_of(block.body) != block.header.data_hash ||
        !std::ranges::equal(batches, block.body.runs, {}, digest_of, &chain::RunHead::digest)) {
        return unexpected("a block's contents do not match its header");
    }
    DLOG_TRY_ASSIGN(chain::ExecutedPtr executed,
                    chain::validate_block(state_, block, batches, scratch_));
    // The commit may prove an equivocation, or contain a vote that this member has forgotten.
    if (!name_.empty()) {
        agreement_->observe(now_, votes.votes(block.header.height, executed->after->last_block));
        drain_agreement();
    }
    // A member could provoke the download of later blocks, or of its own records, to be paid.
    const std::string server = state_->charter->name_of(link.key);
    for (std::size_t i = 0; i < batches.size() && block.header.time_ms < started_.ms; ++i) {
        if (!server.empty() && block.body.runs[i].member != server)
            downloaded_[server] += std::ssize(batches[i]);
    }
    commit({std::move(executed), votes});
    return {};
}

Instant Member::pull_deadline() const {
    const Instant busy_since = has_joined_ ? busy_since_ : pulled_at_;
    const Instant idle_deadline = pulled_at_ + kIdlePullInterval;
    if (busy_since == kNever) return idle_deadline;
    return std::min(idle_deadline, std::max(pulled_at_, busy_since) + kPullInterval);
}

void Member::pull_if_due() {
    if (name_.empty() || now_.instant < pull_deadline()) return;
    std::vector<LinkId> links = peers_.select(
        [this](const Link& link) { return link.is_member() && now_.instant >= link.pull_until; });
    if (links.empty()) return;
    pulled_at_ = now_.instant;
    if (has_joined_) links = {links[random_.below(links.size())]};
    Pull pull = agreement_->summary();
    pool_.list_ids(pull.held);
    for (const LinkId id : links) {
        peers_.find(id)->pull_until = now_.instant + kPullTimeout;
        peers_.send(id, pull);
    }
}

void Member::respond_to_pull(LinkId id, const Pull& pull) {
    TokenBucket& budget = peers_.find(id)->budget;
    if (budget.is_exhausted(now_.instant)) {
        return peers_.send(id, PullEnd{PullEnd::kUnanswered, false, stored_state_->height});
    }
    drain_agreement();
    const Height current = state_->height + 1;
    std::vector<Message> messages;
    std::set<Hash> held(pull.held.begin(), pull.held.end());
    if (pull.height == current) agreement_->list_missing(pull, held, messages);
    if (pull.height >= current - 1) pool_.list_missing(held, now_.instant - kRelayDelay, messages);
    messages.emplace_back(PullEnd{current, pull.height == current, stored_state_->height});
    std::size_t size_bytes = pull.held.size() * sizeof(Hash);
    for (const Message& message : messages) size_bytes += send_after_journal({id}, message);
    budget.spend(now_.instant,
                 kPullTokens + static_cast<std::int64_t>(size_bytes / kBytesPerToken));
}

void Member::end_pull(Link& link, const PullEnd& end) {
    link.pull_until = {};
    link.stored = end.stored;
    if (has_joined_ || end.height == PullEnd::kUnanswered) return;
    const Height from = end.has_sent_votes ? end.height : end.height + 1;
    Height& reported = reported_from_.try_emplace(link.key, from).first->second;
    reported = std::min(reported, from);
}

/// A member whose journal was rolled back learns that from its own votes at the others. So it
/// waits until a quorum has sent its votes for this height, or had not reached it.
void Member::check_joined() {
    if (has_joined_) return;
    const chain::ValidatorSet& validators = state_->validators;
    std::int64_t power = validators.power_of(config_.key.public_key());
    for (const auto& [key, from] : reported_from_) {
        if (from <= state_->height + 1) power += validators.power_of(key);
    }
    has_joined_ = validators.is_quorum(power);
}

bool Member::is_catching_up() const {
    std::int64_t power = 0;
    for (const auto& [id, link] : peers_.links()) {
        if (link.stored > state_->height + kEarlyHeights) {
            power += state_->validators.power_of(link.key);
        }
    }
    return state_->validators.includes_correct(power);
}

bool Member::has_peer_ahead() const {
    return std::ranges::any_of(peers_.links(),
                               [this](const auto& entry) { return can_serve_next(entry.second); });
}

bool Member::can_serve_next(const Link& link) const {
    return link.stored > state_->height && link.may_send_blocks() &&
           now_.instant >= link.sync_after;
}

std::string Member::last_rejection() const {
    return now_.instant < rejected_at_ + kRejectionShown ? rejection_ : std::string();
}

void Member::sync_if_behind() {
    if (sync_ && (now_.instant >= sync_->deadline || peers_.find(sync_->link) == nullptr))
        end_sync();
    if (sync_) return;
    const auto ahead = peers_.select([this](const Link& link) { return can_serve_next(link); });
    if (ahead.empty()) return;
    sync_ = {ahead[random_.below(ahead.size())], state_->height + 1, now_.instant + kSyncTimeout};
    peers_.send(sync_->link, GetBlocks{sync_->from});
}

void Member::end_sync() {
    Link* const link = peers_.find(sync_->link);
    const bool has_failed = state_->height < sync_->from || now_.instant >= sync_->deadline;
    if (link != nullptr && has_failed) link->sync_after = now_.instant + kSyncPenalty;
    sync_.reset();
}

void Member::pay_for_downloads() {
    if (name_.empty() || !has_joined_ || sync_) return;
    const std::int64_t paid = state_->members.at(name_).paid_mebibytes;
    if (payment_end_ > paid && pool_.has_work()) return;
    for (auto& [server, size] : downloaded_) {
        const std::int64_t end = std::min(paid + (size >> 20), state_->total_size >> 20);
        if (end <= paid) continue;
        size %= 1 << 20;
        payment_end_ = end;
        chain::Transaction payment{
            .chain_id = state_->chain_id,
            .account = name_,
            .action = "bandwidth",
            .arguments = {server, std::to_string(paid), std::to_string(end)}};
        payment.sign(config_.key);
        if (const auto added = submit(payment); !added) {
            warn("cannot pay for downloaded blocks", added.error());
        }
        return;
    }
}

}  // namespace dlog::member
