#include "federation/member/pool.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "federation/chain/actions.h"

namespace dlog::member {

namespace {

/// Limits the signature checks that one member and its users can cause for each block.
constexpr std::int64_t kTransactionsPerMemberMax = 8;
/// Transactions leave half of a block for runs.
constexpr std::int64_t kTransactionsSizeMax = chain::kBlockSizeMax / 2;
constexpr std::int64_t kMissingSizeMax = 8 << 20;

bool uses_nonce(const chain::Transaction& transaction) {
    const chain::Action* const action = chain::find_action(transaction.action);
    return action == nullptr || action->uses_nonce();
}

/// Transactions with the same slot exclude each other.
std::string slot_of(const chain::Transaction& transaction) {
    return transaction.account + (uses_nonce(transaction) ? "" : ' ' + transaction.action);
}

std::string_view sponsor_of(std::string_view account) {
    return account.substr(0, account.find('/'));
}

}  // namespace

void Pool::update(Instant now, chain::StatePtr state) {
    if (state_ != nullptr && state_->charter->hash != state->charter->hash) queues_.clear();
    state_ = std::move(state);
    for (auto& [name, queue] : queues_) {
        const chain::MemberState& member = state_->members.at(name);
        std::erase_if(queue.runs, [&](const auto& entry) {
            const chain::RunHead& head = entry.second.run.head;
            return head.sequence < member.next_sequence ||
                   (head.sequence == member.next_sequence && head.previous != member.last_run);
        });
        start_wait(now, name, queue);
    }
    std::erase_if(transactions_,
                  [&](const auto& entry) { return !check(entry.second.transaction).has_value(); });
}

void Pool::start_wait(Instant now, const std::string& member, Queue& queue) const {
    const std::int64_t next = state_->members.at(member).next_sequence;
    if (queue.waiting_sequence == next || !queue.runs.contains(next)) return;
    queue.waiting_sequence = next;
    queue.wait = {now, state_->height};
}

bool Pool::wants(const chain::RunHead& head) const {
    if (head.charter != state_->charter->hash || !state_->charter->members.contains(head.member)) {
        return false;
    }
    const chain::MemberState& member = state_->members.at(head.member);
    const std::int64_t next = member.next_sequence;
    if (head.sequence < next || head.sequence >= next + kWindow) return false;
    if (head.sequence == next && head.previous != member.last_run) return false;
    const auto queue = queues_.find(head.member);
    return queue == queues_.end() || !queue->second.runs.contains(head.sequence);
}

void Pool::add(Instant now, chain::Run run) {
    DLOG_ASSERT(wants(run.head), run.head.member, run.head.sequence);
    const chain::RunHead head = run.head;
    Queue& queue = queues_[head.member];
    queue.runs.emplace(head.sequence, PendingRun{std::move(run), head.id(), now});
    start_wait(now, head.member, queue);
}

const chain::Run* Pool::find(const chain::RunHead& head) const {
    const auto queue = queues_.find(head.member);
    if (queue == queues_.end()) return nullptr;
    const auto found = queue->second.runs.find(head.sequence);
    const bool is_same = found != queue->second.runs.end() && found->second.id == head.id();
    return is_same ? &found->second.run : nullptr;
}

std::vector<const chain::Run*> Pool::ready_runs(const std::string& member) const {
    std::vector<const chain::Run*> ready;
    const auto queue = queues_.find(member);
    if (queue == queues_.end()) return ready;
    std::int64_t next = state_->members.at(member).next_sequence;
    Hash previous = state_->members.at(member).last_run;
    for (const auto& [sequence, pending] : queue->second.runs) {
        if (sequence != next++ || pending.run.head.previous != previous) break;
        previous = pending.id;
        ready.push_back(&pending.run);
    }
    return ready;
}

Result<void> Pool::check(const chain::Transaction& transaction) const {
    chain::Execution execution = chain::begin_block(*state_, state_->time_ms + 1);
    return chain::apply(execution, transaction);
}

Result<bool> Pool::add(Instant now, const chain::Transaction& transaction) {
    const std::string slot = slot_of(transaction);
    const Hash id = transaction.id();
    if (const auto found = transactions_.find(slot); found != transactions_.end()) {
        if (found->second.id == id) return false;
        return unexpected("another transaction of " + transaction.account + " is pending");
    }
    const auto is_sibling = [&](const auto& entry) {
        const chain::Transaction& other = entry.second.transaction;
        return uses_nonce(other) && sponsor_of(other.account) == sponsor_of(transaction.account);
    };
    if (uses_nonce(transaction) &&
        std::ranges::count_if(transactions_, is_sibling) >= kTransactionsPerMemberMax) {
        return unexpected("too many transactions of this member's accounts are pending");
    }
    if (chain::size_of(transaction) > kTransactionsSizeMax)
        return unexpected("the transaction is too large");
    DLOG_TRY(check(transaction));
    transactions_.emplace(slot, PendingTransaction{transaction, id, {now, state_->height}});
    return true;
}

bool Pool::has_work() const {
    return !transactions_.empty() || std::ranges::any_of(queues_, [&](const auto& entry) {
        return entry.second.runs.contains(state_->members.at(entry.first).next_sequence);
    });
}

Pool::Selection Pool::select(std::int64_t time_ms) const {
    Selection selection;
    chain::Body& body = selection.body;
    std::multimap<Instant, const chain::Transaction*> transactions;
    for (const auto& [slot, pending] : transactions_) {
        transactions.emplace(pending.wait.since, &pending.transaction);
    }
    std::int64_t size = 0;
    chain::Execution execution = chain::begin_block(*state_, time_ms);
    for (const auto& [since, transaction] : transactions) {
        const std::int64_t more = chain::size_of(*transaction);
        if (body.transactions.size() == chain::kBlockTransactionsMax ||
            size + more > kTransactionsSizeMax || !chain::apply(execution, *transaction)) {
            continue;
        }
        size += more;
        body.transactions.push_back(*transaction);
    }
    std::multimap<Instant, std::vector<const chain::Run*>> queues;
    for (const auto& [name, queue] : queues_) queues.emplace(queue.wait.since, ready_runs(name));
    for (std::size_t turn = 0; turn < kWindow; ++turn) {
        for (const auto& [since, runs] : queues) {
            if (turn >= runs.size()) continue;
            size += runs[turn]->head.size;
            if (size > chain::kBlockSizeMax || body.runs.size() == chain::kBlockRunsMax) {
                return selection;
            }
            body.runs.push_back(runs[turn]->head);
            selection.batches.push_back(runs[turn]->batches);
        }
    }
    return selection;
}

bool Pool::is_censored_by(const chain::Body& body, Instant now, Duration timeout) const {
    const auto is_overdue = [&](const Wait& wait) {
        return now >= wait.since + timeout &&
               state_->height >= wait.height + std::ssize(state_->charter->members);
    };
    for (const auto& [name, queue] : queues_) {
        if (queue.runs.contains(queue.waiting_sequence) && is_overdue(queue.wait) &&
            std::ranges::count(body.runs, name, &chain::RunHead::member) == 0) {
            return true;
        }
    }
    return std::ranges::any_of(transactions_, [&](const auto& entry) {
        return is_overdue(entry.second.wait) &&
               std::ranges::count(body.transactions, entry.first, slot_of) == 0;
    });
}

void Pool::list_ids(std::vector<Hash>& ids) const {
    for (const auto& [name, queue] : queues_) {
        for (const auto& [sequence, pending] : queue.runs) ids.push_back(pending.id);
    }
    for (const auto& [slot, pending] : transactions_) ids.push_back(pending.id);
}

void Pool::list_missing(std::set<Hash>& held, Instant received_before,
                        std::vector<Message>& messages) const {
    // The oldest go first, so that no member's traffic can crowd out another's.
    std::multimap<Instant, std::variant<const PendingRun*, const PendingTransaction*>> by_age;
    for (const auto& [name, queue] : queues_) {
        if (!queue.runs.contains(queue.waiting_sequence)) continue;
        for (const auto& [sequence, pending] : queue.runs)
            by_age.emplace(pending.received, &pending);
    }
    for (const auto& [slot, pending] : transactions_) by_age.emplace(pending.wait.since, &pending);
    std::int64_t size = 0;
    for (const auto& [received, item] : by_age) {
        if (received >= received_before || size >= kMissingSizeMax) return;
        if (!held.insert(std::visit([](const auto* one) { return one->id; }, item)).second)
            continue;
        if (const auto* const run = std::get_if<const PendingRun*>(&item)) {
            size += (*run)->run.head.size;
            messages.emplace_back((*run)->run);
        } else {
            const auto& transaction = std::get<const PendingTransaction*>(item)->transaction;
            size += chain::size_of(transaction);
            messages.emplace_back(transaction);
        }
    }
}

}  // namespace dlog::member
