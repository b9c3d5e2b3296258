#include "contract/locking/lock_table.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "base/assert.h"

namespace dlog::locking {

bool LockTable::is_held_against(const Lock& lock, Owner owner, Mode mode) {
    return std::ranges::any_of(lock.holders, [&](const Holder& holder) {
        return holder.owner != owner && (holder.modes & conflicts_of(mode)) != 0;
    });
}

Modes LockTable::modes_of(Owner owner, const Resource& resource) const {
    const auto lock = locks_.find(resource);
    if (lock == locks_.end()) return 0;
    const auto holder = std::ranges::find(lock->second.holders, owner, &Holder::owner);
    return holder == lock->second.holders.end() ? 0 : holder->modes;
}

void LockTable::grant(Locks::iterator lock, const Waiter& request) {
    std::vector<Holder>& holders = lock->second.holders;
    auto holder = std::ranges::find(holders, request.owner, &Holder::owner);
    if (holder == holders.end()) holder = holders.insert(holder, {.owner = request.owner});
    DLOG_ASSERT((holder->modes & bit_of(request.mode)) == 0, request.owner);
    holder->modes |= bit_of(request.mode);
    auto& grants = owners_[request.owner].grants;
    grants.emplace_hint(grants.end(), request.sequence, Grant{lock, request.mode});
    ++held_count_;
}

bool LockTable::acquire(Owner owner, const Request& request, Queueing queueing,
                        std::vector<Owner>& granted) {
    const Modes held = modes_of(owner, request.resource);
    if ((held & bit_of(request.mode)) != 0) return true;
    const Waiter wanted{.owner = owner,
                        .sequence = request.sequence,
                        .mode = request.mode,
                        .is_ahead = held != 0 || queueing == Queueing::kAhead};
    if (const auto known = owners_.find(owner); known != owners_.end() && known->second.awaited) {
        const auto& [resource, lock] = **known->second.awaited;
        const Waiter& queued = *std::ranges::find(lock.queue, owner, &Waiter::owner);
        const bool is_repeated = resource == request.resource && queued.mode == wanted.mode;
        if (is_repeated && queued.sequence == wanted.sequence && queued.is_ahead >= wanted.is_ahead)
            return false;
        if (resource == request.resource || queueing != Queueing::kNone) {
            withdraw(owner, known->second, granted);
            if (known->second.grants.empty()) owners_.erase(known);
        }
    }
    const Locks::iterator lock = locks_.try_emplace(request.resource).first;
    std::vector<Waiter>& queue = lock->second.queue;
    const auto is_in_the_way = [&](const Waiter& earlier) {
        return (bit_of(earlier.mode) & conflicts_of(wanted.mode)) != 0;
    };
    if (!is_held_against(lock->second, owner, wanted.mode) &&
        (wanted.is_ahead || std::ranges::none_of(queue, is_in_the_way))) {
        grant(lock, wanted);
        return true;
    }
    if (queueing == Queueing::kNone) return false;
    queue.insert(wanted.is_ahead ? std::ranges::find(queue, false, &Waiter::is_ahead) : queue.end(),
                 wanted);
    owners_[owner].awaited = lock;
    return false;
}

void LockTable::advance_queue(Locks::iterator lock, std::vector<Owner>& granted) {
    std::vector<Waiter>& queue = lock->second.queue;
    Modes blocked = 0;  // the modes that conflict with a request that stays in the queue
    auto kept = queue.begin();
    for (const Waiter& waiter : queue) {
        const bool is_behind = !waiter.is_ahead && (blocked & bit_of(waiter.mode)) != 0;
        if (is_behind || is_held_against(lock->second, waiter.owner, waiter.mode)) {
            blocked |= conflicts_of(waiter.mode);
            *kept++ = waiter;
            continue;
        }
        grant(lock, waiter);
        owners_.at(waiter.owner).awaited.reset();
        granted.push_back(waiter.owner);
    }
    queue.erase(kept, queue.end());
    if (!lock->second.holders.empty()) return;
    DLOG_ASSERT(queue.empty(), queue.size());
    locks_.erase(lock);
}

void LockTable::withdraw(Owner owner, OwnerState& state, std::vector<Owner>& granted) {
    const Locks::iterator lock = *std::exchange(state.awaited, std::nullopt);
    const std::size_t removed = std::erase_if(
        lock->second.queue, [owner](const Waiter& waiter) { return waiter.owner == owner; });
    DLOG_ASSERT(removed == 1, removed);
    advance_queue(lock, granted);
}

void LockTable::revoke(Owner owner, Grant grant, std::vector<Owner>& granted) {
    std::vector<Holder>& holders = grant.lock->second.holders;
    const auto holder = std::ranges::find(holders, owner, &Holder::owner);
    DLOG_ASSERT(holder != holders.end() && (holder->modes & bit_of(grant.mode)) != 0, owner);
    holder->modes ^= bit_of(grant.mode);
    if (holder->modes == 0) holders.erase(holder);
    --held_count_;
    advance_queue(grant.lock, granted);
}

void LockTable::release_one(Owner owner, Sequence sequence, std::vector<Owner>& granted) {
    OwnerState& state = owners_.at(owner);
    if (const auto grant = state.grants.extract(sequence)) {
        revoke(owner, grant.mapped(), granted);
    } else {
        DLOG_ASSERT(state.awaited.has_value(), owner, sequence);
        withdraw(owner, state, granted);
    }
    if (state.grants.empty() && !state.awaited) owners_.erase(owner);
}

bool LockTable::release(Owner owner, Sequence from, std::vector<Owner>& granted,
                        std::size_t count_max) {
    const auto found = owners_.find(owner);
    if (found == owners_.end()) return true;
    OwnerState& state = found->second;
    if (state.awaited) {
        const std::vector<Waiter>& queue = (*state.awaited)->second.queue;
        if (std::ranges::find(queue, owner, &Waiter::owner)->sequence >= from)
            withdraw(owner, state, granted);
    }
    // The latest go first, so a table's intention lock outlasts its row locks.
    for (; !state.grants.empty() && state.grants.rbegin()->first >= from; --count_max) {
        if (count_max == 0) return false;
        revoke(owner, state.grants.extract(std::prev(state.grants.end())).mapped(), granted);
    }
    if (state.grants.empty() && !state.awaited) owners_.erase(found);
    return true;
}

std::vector<Owner> LockTable::blockers(Owner owner, std::size_t count_max) const {
    const auto state = owners_.find(owner);
    if (state == owners_.end() || !state->second.awaited) return {};
    const Lock& lock = (*state->second.awaited)->second;
    const auto waiter = std::ranges::find(lock.queue, owner, &Waiter::owner);
    std::vector<Owner> found;
    const auto consider = [&](Owner other, Modes modes) {
        if (found.size() < count_max && other != owner &&
            (modes & conflicts_of(waiter->mode)) != 0 && std::ranges::count(found, other) == 0)
            found.push_back(other);
    };
    for (const Holder& holder : lock.holders) consider(holder.owner, holder.modes);
    if (waiter->is_ahead) return found;
    for (auto earlier = lock.queue.begin(); earlier != waiter; ++earlier)
        consider(earlier->owner, bit_of(earlier->mode));
    return found;
}

void LockTable::add_edges(const Lock& lock, std::size_t count_max, std::vector<Blocking>& edges) {
    // The earlier waiters by mode. One in queue order replaces those that it waits for, if whoever
    // conflicts with them also conflicts with it.
    std::array<std::vector<Owner>, kModeCount> earlier;
    for (const Waiter& waiter : lock.queue) {
        if (edges.size() >= count_max) return;
        const Modes conflicts = conflicts_of(waiter.mode);
        for (const Holder& holder : lock.holders) {
            if (holder.owner != waiter.owner && (holder.modes & conflicts) != 0)
                edges.push_back({waiter.owner, waiter.sequence, holder.owner, true});
        }
        for (std::size_t mode = 0; mode < kModeCount && !waiter.is_ahead; ++mode) {
            if ((conflicts & bit_of(static_cast<Mode>(mode))) == 0) continue;
            for (const Owner other : earlier.at(mode))
                edges.push_back({waiter.owner, waiter.sequence, other, false});
            if ((conflicts_of(static_cast<Mode>(mode)) & ~conflicts) == 0) earlier.at(mode).clear();
        }
        earlier.at(static_cast<std::size_t>(waiter.mode)).push_back(waiter.owner);
    }
}

std::vector<Blocking> LockTable::edges(std::size_t count_max) const {
    std::vector<const Lock*> awaited;
    for (const auto& [owner, state] : owners_) {
        // Each queue is visited once, through its first waiter.
        if (state.awaited && (*state.awaited)->second.queue.front().owner == owner)
            awaited.push_back(&(*state.awaited)->second);
    }
    // A crowded lock must not use up the limit, which would hide the deadlocks on all others.
    std::ranges::sort(awaited, {}, [](const Lock* lock) {
        return lock->queue.size() * (lock->holders.size() + lock->queue.size());
    });
    std::vector<Blocking> edges;
    for (const Lock* const lock : awaited) add_edges(*lock, count_max, edges);
    edges.resize(std::min(edges.size(), count_max));
    return edges;
}

}  // namespace dlog::locking
