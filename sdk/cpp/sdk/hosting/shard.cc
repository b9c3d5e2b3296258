#include "sdk/hosting/shard.h"

#include <algorithm>

#include "actors/format.h"
#include "base/assert.h"
#include "base/backoff.h"
#include "base/json.h"
#include "base/key_partition.h"

namespace dlog::hosting {

namespace {

constexpr std::size_t kWindow = 500;
constexpr std::size_t kRoundBytes = 4 << 20;
constexpr std::size_t kQueueBytesMax = 256 << 10;
constexpr std::size_t kDeadLetterBytes = 15 << 20;
constexpr std::size_t kScanRows = 1000;
constexpr std::int64_t kScanIntervalMs = 60'000;
constexpr std::int64_t kScanGapMs = 200;
constexpr std::int64_t kHorizonMs = 1000;

std::string error_reply(const Fault& fault) {
    const std::string error =
        json_object({{"code", json_string(fault.code)}, {"message", json_string(fault.text)}});
    return json_object({{"error", error}});
}

/// Applies the attempt's timers and children. Returns false, and changes nothing, if they do not
/// fit.
bool adopt(Cell& cell, const Attempt& attempt) {
    if (attempt.timers.empty() && attempt.children.empty()) return true;
    std::map<std::string, Timer> timers = cell.timers;
    for (const auto& [name, timer] : attempt.timers) {
        timers.erase(name);
        if (timer) timers.emplace(name, *timer);
    }
    std::vector<std::string> children = cell.children;
    std::set<std::string_view> known(cell.children.begin(), cell.children.end());
    for (const std::string& child : attempt.children) {
        if (known.insert(child).second) children.push_back(child);
    }
    std::size_t size = 0;
    for (const auto& [name, timer] : timers) size += name.size() + timer.message.size() + 40;
    for (const std::string& child : children) size += child.size();
    if (size > kStateBytesMax) return false;
    cell.timers = std::move(timers);
    cell.children = std::move(children);
    return true;
}

}  // namespace

bool FailureHistory::blame(const Commit& commit, const std::string& reason,
                           const std::set<std::string>& topics, bool is_whole_topic) {
    std::set<Owner> candidates;
    std::set<std::string> written;
    for (const auto& [owner, output] : commit.outputs) {
        if (!topics.contains(output.topic)) continue;
        candidates.insert(owner);
        written.insert(output.topic);
    }
    if (candidates.empty() || written != topics) candidates = commit.owners, is_whole_topic = false;
    if (candidates.size() > 1 && !is_whole_topic) {
        isolate_until = commit.progress.next_offset;
        return true;
    }
    isolate_until.reset();
    bool has_hope = false;
    for (const Owner& owner : candidates) {
        RejectedOutput& rejection = rejections[owner];
        if (rejection.times++ == 0) rejection.reason = reason;
        rejection.topics = topics;
        has_hope |= rejection.times <= 2;
    }
    return has_hope;
}

Shard::Shard(Settings settings, Progress progress, FailureHistory& history, std::int64_t end_offset)
    : settings_(std::move(settings)),
      progress_(std::move(progress)),
      history_(history),
      read_to_(progress_.next_offset),
      probation_end_(history.isolate_until.value_or(end_offset)),
      probation_messages_(kWindow) {
    progress_.host = settings_.host;
    progress_.status = "running";
    progress_.error.clear();
}

// The functions below take the shard's inputs.

bool Shard::has_capacity() const {
    return inbox_.size() < kWindow && inbox_bytes_ <= kRoundBytes;
}

void Shard::receive(Envelope envelope) {
    DLOG_ASSERT(envelope.offset >= read_to_, envelope.offset, read_to_);
    read_to_ = envelope.offset + 1;
    inbox_bytes_ += envelope.size();
    inbox_.push_back(std::move(envelope));
}

std::size_t Shard::scan_limit(Now now) const {
    const bool is_too_soon = now >= scanned_at_ && now < scanned_at_ + kScanGapMs;
    if (now < scan_at_ || is_too_soon || ready_.size() >= kScanRows) return 0;
    return kScanRows + cells_.size();
}

void Shard::scanned(Now now, const DueKeys& rows, std::size_t limit) {
    has_scanned_ = true;
    scanned_at_ = now;
    scan_at_ = now + kScanIntervalMs;
    for (const auto& [key, due] : rows) {
        if (index_.contains(key)) continue;
        if (due > now + kHorizonMs || due_keys_.size() == kScanRows) {
            scan_at_ = std::min(scan_at_, std::max(due, now) - kHorizonMs / 2);
            return;
        }
        due_keys_.push_back(key);
    }
    if (rows.size() == limit) scan_at_ = std::min(scan_at_, rows.back().second);
}

std::vector<std::string> Shard::missing() const {
    std::set<std::string> keys(due_keys_.begin(), due_keys_.end());
    for (const Envelope& envelope : inbox_) {
        if (find(envelope) == nullptr && is_local(envelope)) keys.insert(*envelope.key);
    }
    return {keys.begin(), keys.end()};
}

void Shard::load(Now now, const std::vector<std::string>& keys, const Rows& rows) {
    due_keys_.clear();
    for (const std::string& key : keys) {
        const auto row = rows.find(key);
        Cell& cell = cells_.emplace_back(
            row == rows.end() ? Cell{.key = key} : load_cell(settings_.type, key, row->second));
        const bool is_new = index_.emplace(cell.key, std::prev(cells_.end())).second;
        DLOG_ASSERT(is_new, key);
        cell.used_at = now;
        schedule(now, cell);
    }
}

Cell* Shard::find(const Envelope& envelope) const {
    const auto found = envelope.key ? index_.find(*envelope.key) : index_.end();
    return found == index_.end() ? nullptr : &*found->second;
}

bool Shard::is_local(const Envelope& envelope) const {
    return !envelope.fault &&
           partition_for_key(as_bytes(*envelope.key), settings_.shards) == settings_.shard;
}

std::string Shard::address_of(const Cell& cell) const {
    return settings_.type + '/' + cell.key;
}

// The functions below choose the next work.

void Shard::schedule(Now now, Cell& cell) {
    const auto due = cell.due(now);
    if (cell.attempt != nullptr || !due) return;
    if (*due <= now) {
        if (!std::exchange(cell.is_ready, true)) ready_.push_back(&cell);
    } else if (!cell.wake_at || *due < *cell.wake_at) {
        if (cell.wake_at) alarms_.erase({*cell.wake_at, cell.key});
        cell.wake_at = due;
        alarms_.emplace(*due, cell.key);
    }
}

std::vector<std::shared_ptr<Attempt>> Shard::tick(Now now) {
    while (!alarms_.empty() && alarms_.begin()->first <= now) {
        Cell& cell = *index_.at(alarms_.begin()->second);
        alarms_.erase(alarms_.begin());
        cell.wake_at.reset();
        schedule(now, cell);
    }
    std::vector<std::shared_ptr<Attempt>> expired;
    for (const auto& [key, cell] : running_) {
        if (cell->attempt->deadline <= now) expired.push_back(cell->attempt);
    }
    for (const auto& attempt : expired) {
        const std::string limit = std::to_string(policy_.timeout.ms()) + " ms";
        conclude(now, *index_.at(attempt->key),
                 {"failed", "the handler did not return within " + limit});
    }
    if (now >= sweep_at_ || cells_.size() > settings_.actors_max) evict(now);
    return expired;
}

std::int64_t Shard::wake_at() const {
    const std::int64_t scan_at = std::max(scan_at_, scanned_at_ + kScanGapMs);
    return alarms_.empty() ? scan_at : std::min(scan_at, alarms_.begin()->first);
}

void Shard::evict(Now now) {
    sweep_at_ = now + 1000;
    std::set<const Cell*> needed = {marked_};
    for (const Envelope& envelope : inbox_) needed.insert(find(envelope));
    for (auto next = cells_.begin(); next != cells_.end();) {
        Cell& cell = *next++;
        if (cells_.size() <= settings_.actors_max && now - cell.used_at < settings_.idle_ms) break;
        if (cell.is_ready || cell.attempt != nullptr || needed.contains(&cell) ||
            dirty_.contains(cell.key) || std::ranges::any_of(cell.queue, &Envelope::is_held)) {
            continue;
        }
        if (const auto due = cell.due(now)) scan_at_ = std::min(scan_at_, *due - kHorizonMs / 2);
        is_progress_dirty_ = true;
        drop(cell);
    }
}

void Shard::drop(Cell& cell) {
    if (cell.wake_at) alarms_.erase({*cell.wake_at, cell.key});
    if (probation_cells_) std::erase(*probation_cells_, &cell);
    const auto place = index_.extract(cell.key).mapped();
    cells_.erase(place);
}

bool Shard::has_work() const {
    const bool is_serial = is_crash_looping() || history_.isolate_until;
    if (round_bytes_ > kRoundBytes || (is_serial && (!running_.empty() || !owners_.empty())))
        return false;
    return marked_ != nullptr || !ready_.empty() || can_pull();
}

bool Shard::has_room(const Cell& cell, const Envelope& envelope) const {
    return cell.queue.empty() || (cell.queue.size() < settings_.queue_length_max &&
                                  cell.queue_bytes + envelope.size() <= kQueueBytesMax);
}

bool Shard::can_pull() const {
    if (inbox_.empty() || held_offset_) return false;
    const Envelope& envelope = inbox_.front();
    const Cell* const cell = find(envelope);
    if (cell == nullptr) return !is_local(envelope);
    return !envelope.system.empty() || envelope.fault || has_room(*cell, envelope) ||
           cell->failing_ms >= policy_.stall.ms();
}

std::shared_ptr<Attempt> Shard::next_attempt(Now now) {
    while (has_work()) {
        if (marked_ != nullptr) {
            if (is_progress_dirty_) return nullptr;  // The mark is prepared, but not committed.
            return start(now, *std::exchange(marked_, nullptr));
        }
        // The mailbox and the ready actors take turns, so that neither can starve the other.
        prefers_inbox_ = ready_.empty() || !prefers_inbox_;
        if (prefers_inbox_ && can_pull()) {
            pull(now);
        } else if (!ready_.empty()) {
            Cell& cell = *ready_.front();
            ready_.pop_front();
            cell.is_ready = false;
            if (auto attempt = advance(now, cell)) return attempt;
        }
    }
    return nullptr;
}

/// Even an unchanged row is written, because only its condition shows that SQL has not updated it.
void Shard::touch(Now now, Cell& cell, const Envelope& envelope) {
    DLOG_ASSERT(!cell.unreadable, cell.key);
    owners_.insert(envelope.owner());
    dirty_[cell.key] = &cell;
    cell.used_at = now;
    cells_.splice(cells_.end(), cells_, index_.at(cell.key));
}

void Shard::pull(Now now) {
    Envelope envelope = std::move(inbox_.front());
    inbox_.pop_front();
    inbox_bytes_ -= envelope.size();
    owners_.insert(envelope.owner());
    --probation_messages_;
    Cell* const cell = find(envelope);
    const bool is_system = !envelope.system.empty();
    const auto* const rejection = rejection_of(envelope);
    if (envelope.fault || (rejection && (rejection->times > 1 || is_system || cell == nullptr))) {
        dead_letter(envelope, envelope.fault ? *envelope.fault : fault_for(envelope),
                    rejection != nullptr ? 1 : 0);
        // The attempts of a held message are in the row, and would keep the timers waiting.
        if (cell != nullptr && cell->queue.empty() && (cell->attempts != 0 || cell->running)) {
            touch(now, *cell, envelope);
            reset_attempts(now, *cell);
        }
    } else if (cell == nullptr) {
        send(envelope, {settings_.type, -1, envelope.key, envelope.value, envelope.all_headers()});
    } else if (cell->unreadable) {
        dead_letter(envelope, {"failed", *cell->unreadable}, 0);
        // The next message finds out whether the row has been repaired.
        if (std::ranges::count(inbox_, envelope.key, &Envelope::key) == 0) drop(*cell);
    } else if (!is_system && !has_room(*cell, envelope)) {
        dead_letter(envelope, {"overflow", "the actor keeps failing, and its queue is full"}, 0);
    } else {
        touch(now, *cell, envelope);
        if (is_system) {
            supervise(now, *cell, envelope);
        } else {
            envelope.is_held = envelope.size() > settings_.entry_bytes_max;
            if (envelope.is_held) held_offset_ = envelope.offset;
            cell->queue_bytes += envelope.size();
            cell->queue.push_back(std::move(envelope));
        }
        schedule(now, *cell);
    }
}

std::shared_ptr<Attempt> Shard::advance(Now now, Cell& cell) {
    if (cell.due(now).value_or(INT64_MAX) > now) {
        schedule(now, cell);
        return nullptr;
    }
    fire_timer(now, cell);
    DLOG_ASSERT(!cell.queue.empty() && cell.attempt == nullptr, cell.key);
    const Envelope& envelope = cell.queue.front();
    touch(now, cell, envelope);
    if (const auto* const rejection = rejection_of(envelope)) {
        const Fault fault = fault_for(envelope);
        if (fault.code == "failed" && rejection->times == 1)
            restart_failed(cell, envelope, fault.text);
        give_up(now, cell, fault, cell.attempts + 1);
    } else if (cell.stopped) {
        give_up(now, cell, {"stopped", "the actor's supervisor has given up; restart it"},
                cell.attempts);
    } else if (cell.running && history_.started != envelope.owner()) {
        fail(now, cell, "the host's process ended while the handler ran");
    } else if (is_crash_looping()) {
        cell.running = is_progress_dirty_ = true;
        marked_ = &cell;
        history_.started = envelope.owner();
    } else {
        return start(now, cell);
    }
    return nullptr;
}

/// A timer joins the queue only when it runs, so that an earlier message can still cancel it.
void Shard::fire_timer(Now now, Cell& cell) {
    const bool is_queues_turn = std::exchange(cell.was_timer, false) && !cell.queue.empty();
    if (cell.timers.empty() || cell.stopped || cell.attempts != 0 || cell.running || is_queues_turn)
        return;
    const auto first =
        std::ranges::min_element(cell.timers, {}, [](const auto& each) { return each.second.due; });
    auto& [name, timer] = *first;
    if (timer.due > now) return;
    cell.was_timer = true;
    cell.queue.push_front(
        {.id = address_of(cell) + "/timer/" + name + '/' + std::to_string(timer.due),
         .key = cell.key,
         .value = std::move(timer.message)});
    cell.queue_bytes += cell.queue.front().size();
    cell.timers.erase(first);
}

std::shared_ptr<Attempt> Shard::start(Now now, Cell& cell) {
    const Envelope& envelope = cell.queue.front();
    if (std::exchange(cell.is_ready, false)) std::erase(ready_, &cell);
    running_[cell.key] = &cell;
    cell.attempt.reset(new Attempt{.type = settings_.type,
                                   .key = cell.key,
                                   .message_id = envelope.id,
                                   .sender = envelope.sender,
                                   .message = *envelope.value,
                                   .state = cell.state.value_or(settings_.initial),
                                   .restart = cell.restart,
                                   .number = cell.attempts + 1,
                                   .started_at = now,
                                   .deadline = now + policy_.timeout.ms()});
    return cell.attempt;
}

// The functions below apply the outcome of an attempt.

void Shard::finish(Now now, Attempt& attempt) {
    const auto found = running_.find(attempt.key);
    if (found == running_.end() || found->second->attempt.get() != &attempt) return;
    conclude(now, *found->second, std::move(attempt.outcome));
}

/// After a timeout the handler still runs, so only an outcome "ok" may read the attempt's effects.
void Shard::conclude(Now now, Cell& cell, Outcome outcome) {
    const std::shared_ptr<Attempt> attempt = std::exchange(cell.attempt, nullptr);
    running_.erase(cell.key);
    touch(now, cell, cell.queue.front());
    if (outcome.code == "ok" && !adopt(cell, *attempt))
        outcome = {"failed", "the actor's timers and children exceed 1 MiB"};
    if (outcome.code == "failed") {
        cell.failing_ms += now - attempt->started_at;
        return fail(now, cell, outcome.text);
    }
    if (outcome.code == "ok") {
        apply(cell, *attempt, std::move(outcome));
    } else if (outcome.code == "rejected") {
        reply(cell.queue.front(), error_reply({"rejected", bounded(outcome.text)}));
    } else {
        return give_up(now, cell, {outcome.code, outcome.text}, cell.attempts + 1);
    }
    cell.failing_ms = 0;
    complete(now, cell);
}

void Shard::apply(Cell& cell, Attempt& attempt, Outcome outcome) {
    const Envelope& envelope = cell.queue.front();
    round_bytes_ += outcome.state.size();
    cell.state = std::move(outcome.state);
    if (cell.restart == attempt.restart) cell.restart.clear();
    for (Output& output : attempt.outputs) send(envelope, std::move(output));
    if (attempt.is_deleted) {
        if (!cell.supervisor.empty()) signal(cell, envelope, {cell.supervisor}, "$Exited", "{}");
        cell.state.reset();
        cell.timers.clear();
        cell.children.clear();
        cell.failures.clear();
        cell.supervisor.clear();
        cell.restart.clear();
        cell.restarts = 0;
    }
    reply(envelope, R"({"ok":)" + outcome.text + '}');
}

void Shard::complete(Now now, Cell& cell) {
    cell.queue_bytes -= cell.queue.front().size();
    if (cell.queue.front().is_held) held_offset_.reset();
    cell.queue.pop_front();
    ++cell.completed;
    if (cell.queue.empty()) cell.failing_ms = 0;
    reset_attempts(now, cell);
}

void Shard::reset_attempts(Now now, Cell& cell) {
    cell.attempts = cell.retry_at = 0;
    cell.error.clear();
    cell.running = false;
    schedule(now, cell);
}

void Shard::fail(Now now, Cell& cell, std::string_view error) {
    ++cell.attempts;
    cell.error = bounded(error);
    cell.running = false;
    restart_failed(cell, cell.queue.front(), cell.error);
    if (cell.attempts >= policy_.attempts)
        return give_up(now, cell, {"failed", cell.error}, cell.attempts);
    const RetryPolicy retry{milliseconds(policy_.backoff.ms()), Duration{policy_.backoff_max.ns}};
    const std::int64_t delay = retry.pause(std::min<std::int64_t>(cell.attempts - 1, 40)).ms();
    cell.retry_at = now + delay;
    cell.failing_ms += delay;
    schedule(now, cell);
}

void Shard::give_up(Now now, Cell& cell, const Fault& fault, std::int64_t attempts) {
    dead_letter(cell.queue.front(), fault, attempts);
    complete(now, cell);
}

const FailureHistory::RejectedOutput* Shard::rejection_of(const Envelope& cause) const {
    if (history_.rejections.empty()) return nullptr;
    const auto found = history_.rejections.find(cause.owner());
    return found == history_.rejections.end() ? nullptr : &found->second;
}

Fault Shard::fault_for(const Envelope& envelope) const {
    const auto& rejection = *rejection_of(envelope);
    const bool is_custom = !envelope.request.empty() && !envelope.reply_to.empty() &&
                           envelope.reply_to != settings_.type + actors::kRepliesSuffix;
    const bool is_address =
        is_custom && (rejection.topics.contains(envelope.reply_to) || rejection.times > 1);
    return {is_address ? "bad-reply-address" : "failed",
            bounded("the output was rejected: " + rejection.reason)};
}

void Shard::dead_letter(const Envelope& envelope, Fault fault, std::int64_t attempts) {
    Output letter{settings_.type + actors::kDeadSuffix,
                  settings_.shard,
                  envelope.key,
                  {},
                  envelope.all_headers()};
    const std::string_view key = envelope.key ? *envelope.key : std::string_view();
    if (envelope.size() + key.size() <= kDeadLetterBytes) {
        letter.value = envelope.value;
    } else {
        fault.text = "only offset " + std::to_string(envelope.offset) +
                     " of the mailbox has the message, which is too large to copy: " + fault.text;
        if (!actors::check_key(key)) letter.key = "";
        letter.headers.erase(letter.headers.begin(),
                             letter.headers.begin() + std::ssize(envelope.headers));
    }
    fault.text = bounded(fault.text);
    const Headers added = {{"actor-error-code", fault.code},
                           {"actor-error", fault.text},
                           {"actor-attempts", std::to_string(attempts)}};
    for (const auto& header : added) {
        std::erase_if(letter.headers, [&](const auto& old) { return old.first == header.first; });
        letter.headers.push_back(header);
    }
    send(envelope, std::move(letter));
    ++progress_.dead_letters;
    const auto* const rejection = rejection_of(envelope);
    if (rejection != nullptr) settled_.insert(envelope.owner());
    // After a second rejection, the error reply itself may be at fault.
    if (fault.code != "bad-reply-address" && (rejection == nullptr || rejection->times <= 1))
        reply(envelope, error_reply(fault));
}

void Shard::reply(const Envelope& envelope, std::string text) {
    if (envelope.request.empty()) return;
    const std::string position =
        std::to_string(settings_.shard) + '/' + std::to_string(envelope.offset);
    send(envelope, {.topic = envelope.reply_to.empty() ? settings_.type + actors::kRepliesSuffix
                                                       : envelope.reply_to,
                    .partition = settings_.shard,
                    .key = envelope.request,
                    .value = std::move(text),
                    .headers = {{"actor-position", position}}});
}

void Shard::send(const Envelope& cause, Output output) {
    round_bytes_ += (output.value ? output.value->size() : 0) + 100;
    outputs_.emplace_back(cause.owner(), std::move(output));
}

// The functions below turn the completed work into transactions.

std::int64_t Shard::position() const {
    return held_offset_.value_or(inbox_.empty() ? read_to_ : inbox_.front().offset);
}

bool Shard::has_uncommitted() const {
    return is_progress_dirty_ || !owners_.empty() || position() != progress_.next_offset;
}

/// Ends the probation when the actors have completed the work that they had at its end offset.
void Shard::check_probation(Now now) {
    if (!probation_cells_) {
        const bool is_past = position() >= probation_end_ || probation_messages_ <= 0;
        if (!is_past || !has_scanned_ || !due_keys_.empty()) return;
        probation_cells_.emplace();
        for (Cell& cell : cells_) {
            const auto is_due = [&](const auto& timer) { return timer.second.due <= now; };
            cell.probation_target = cell.completed + std::ssize(cell.queue) +
                                    std::ranges::count_if(cell.timers, is_due);
            probation_cells_->push_back(&cell);
        }
    }
    std::erase_if(*probation_cells_, [](const Cell* cell) {
        return cell->completed >= cell->probation_target ||
               (cell->queue.empty() && !cell->is_ready);
    });
    if (!probation_cells_->empty()) return;
    is_progress_dirty_ |= progress_.starts != 0;
    progress_.starts = 0;
    history_.isolate_until.reset();
}

void Shard::release() {
    if (Cell* const cell = std::exchange(marked_, nullptr)) running_[cell->key] = cell;
    for (const auto& [key, cell] : std::exchange(running_, {})) {
        cell->running = false;
        dirty_[cell->key] = cell;
    }
    progress_.status = "released";
    is_progress_dirty_ = true;
}

std::optional<Commit> Shard::prepare(Now now) {
    if (progress_.starts != 0 || history_.isolate_until) check_probation(now);
    if (!has_uncommitted()) return std::nullopt;
    DLOG_ASSERT(position() >= progress_.next_offset, position(), progress_.next_offset);
    progress_.next_offset = position();
    progress_.active = progress_.status == "running" ? std::ssize(cells_) : 0;
    Commit commit{.outputs = std::exchange(outputs_, {}),
                  .owners = std::exchange(owners_, {}),
                  .progress = progress_};
    for (const auto& [key, cell] : std::exchange(dirty_, {}))
        commit.rows[key] = {cell->version, cell->row(settings_.initial, now)};
    round_bytes_ = 0;
    return commit;
}

void Shard::committed(const Commit& commit, const std::vector<std::int64_t>& offsets) {
    DLOG_ASSERT(offsets.size() == commit.rows.size(), offsets.size(), commit.rows.size());
    auto offset = offsets.begin();
    for (const auto& [key, write] : commit.rows) {
        index_.at(key)->version = write.value ? *offset : -1;
        ++offset;
    }
    // A mark that was set during the transaction is still to be committed.
    is_progress_dirty_ = marked_ != nullptr && dirty_.contains(marked_->key);
    for (const Owner& owner : commit.owners) {
        if (settled_.erase(owner) > 0) history_.rejections.erase(owner);
    }
}

}  // namespace dlog::hosting
