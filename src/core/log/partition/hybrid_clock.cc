#include "partition/hybrid_clock.h"

#include <array>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "partition/partition_types.h"
#include "port/clock.h"
#include "port/disk_failure.h"
#include "port/spawn.h"
#include "port/stored_twice.h"
#include "storage/timestamps/commit_index.h"

namespace dlog::partition {

using port::DiskResult;
using port::Task;
using storage::ClockWindow;

namespace {

/// The ceiling is stored this far ahead of physical time, and renewed when less than
/// `kCeilingReserve` is left. So a busy core writes once per second, and tolerates a slow sync.
constexpr Duration kCeilingAhead = seconds(3);
constexpr Duration kCeilingReserve = seconds(2);
constexpr Duration kLeaseCeilingAhead = milliseconds(500);
/// A clock that is ahead of physical time gets only small margins. Otherwise each restart or
/// election would move it further ahead.
constexpr Duration kLogicalAhead = milliseconds(100);
constexpr Duration kLogicalReserve = milliseconds(50);
constexpr Duration kLogicalLeaseAhead = milliseconds(1);
/// The floor stays this far behind, because followers receive batches with a delay.
constexpr Duration kFloorBehind = seconds(2);
constexpr Duration kClockOffsetLifetime = milliseconds(100);
constexpr Duration kWatchGapMax{20'000};
constexpr Duration kWatchMax = milliseconds(20);
constexpr Duration kPeerClockWait = seconds(10);
/// A wall clock this close to the median is preferred, which lags by the heartbeats' latency.
constexpr Duration kWallClockSlack = seconds(1);
constexpr Duration kWallClockErrorMax = seconds(60);
/// Wall clocks are clamped to the year 2223, which leaves room below kHybridTimeMax.
constexpr std::int64_t kWallMsMax = 8'000'000'000'000;

/// Returns the wall clock minus the monotonic clock, up to a millisecond too small.
Duration least_wall_offset(const port::Clock& clock) {
    const auto wall_ms = std::clamp<std::int64_t>(clock.wall_now().ms, 0, kWallMsMax);
    return {milliseconds(wall_ms).ns - clock.exact_now().ns};
}

/// Time travel compares timestamps with microseconds, but the wall clock has milliseconds. So this
/// takes the greatest offset during one of them, unless the `known` offset still fits.
Duration exact_wall_offset(const port::Clock& clock, Duration known) {
    constexpr Duration kTick = milliseconds(1);
    Instant previous = clock.exact_now();
    const Instant deadline = previous + kWatchMax;
    Duration offset = least_wall_offset(clock);
    if (known > offset - kTick && known < offset + kTick) return std::max(known, offset);
    for (Duration watched; watched < kTick && previous < deadline;) {
        offset = std::max(offset, least_wall_offset(clock));
        const Instant now = clock.exact_now();
        if (now == previous) break;  // Simulated time does not advance here.
        // The thread may have been descheduled during the tick, so start again.
        const Duration step = now - std::exchange(previous, now);
        watched = step < kWatchGapMax ? watched + step : Duration{};
    }
    return offset;
}

int count_valid_slots(ByteView file) {
    int count = 0;
    for (; file.size() >= storage::kClockSlotBytes; file = file.subspan(storage::kClockSlotBytes)) {
        const auto state = storage::decode_clock_file(file.first(storage::kClockSlotBytes));
        count += state && state->sequence > 0 ? 1 : 0;
    }
    return count;
}

/// Returns the later state of the two copies, and makes them equal: an idle core never writes them.
Task<std::expected<storage::ClockState, std::string>> read_clock(port::Ports ports,
                                                                 std::string path) {
    const std::array<std::string, 2> paths = port::copies_of(path);
    std::array<Buffer, 2> bytes;
    std::array<std::optional<storage::ClockState>, 2> states;
    for (std::size_t at = 0; at < paths.size(); ++at) {
        auto file = co_await port::read_file(ports.disk, paths[at], 2 * storage::kClockSlotBytes);
        if (!file && !port::is_damage(file.error()))
            co_return unexpected(port::disk_failure("Cannot read", paths[at], file.error()) + ".");
        if (!file) continue;
        bytes[at] = *std::move(file);
        if (auto state = storage::decode_clock_file(bytes[at].view()))
            states[at] = *std::move(state);
    }
    const auto rank = [&](std::size_t at) {
        return std::tuple(states[at].has_value(), states[at] ? states[at]->sequence : 0,
                          count_valid_slots(bytes[at].view()), bytes[at].size());
    };
    const std::size_t best = rank(1) > rank(0) ? 1 : 0;
    if (!states[best]) {
        co_return unexpected("The file " + path +
                             " and its copy are corrupt. Check that the system clock is correct, "
                             "then delete both and start the node again.");
    }
    if (!std::ranges::equal(bytes[0].view(), bytes[1].view())) {
        // A crash can leave a copy one write behind, or with one torn slot.
        if (std::get<1>(rank(1 - best)) + 1 < states[best]->sequence)
            port::report_damaged_copy(ports.log, paths[1 - best]);
        // A node must start on a full disk too.
        (void)co_await port::replace_file(ports.disk, paths[1 - best], bytes[best]);
    }
    co_return *std::move(states[best]);
}

}  // namespace

Task<std::expected<StoredClocks, std::string>> read_clocks(port::Ports ports,
                                                           std::string data_dir) {
    const auto names = co_await ports.disk.list(data_dir);
    if (!names) {
        co_return unexpected(port::disk_failure("Cannot read", data_dir, names.error()) + ".");
    }
    StoredClocks stored;
    for (const std::string& listed : *names) {
        const std::string name(port::original_of(listed));
        if (!name.ends_with(storage::kClockFileSuffix) || stored.contains(name)) continue;
        DLOG_CO_TRY_ASSIGN(stored[name], co_await read_clock(ports, data_dir + "/" + name));
    }
    co_return stored;
}

HybridClock::HybridClock(const port::Ports& ports, const std::string& data_dir)
    : ports_(ports),
      name_(std::string(storage::kClockFilePrefix) + std::to_string(ports.spawn.core().value) +
            std::string(storage::kClockFileSuffix)),
      dir_(data_dir) {}

void HybridClock::restore(const StoredClocks& stored) {
    DLOG_ASSERT(indexes_.empty() && !has_stored_);
    // The number of cores may have changed, so any core may have owned this one's partitions.
    for (const auto& [name, state] : stored) {
        state_.inherit(state);
        if (name == name_) state_.sequence = state.sequence;
    }
    observe(state_.window.ceiling);
    unsaved_ceiling_ = state_.window.ceiling;
    jumps_ = storage::ClockJumpFilter(ports_.clock.now(), state_.window.ceiling);
}

void HybridClock::set_peers(PeerOffsets peers, bool expects_peers) {
    peers_ = std::move(peers);
    awaits_peers_until_ = expects_peers ? ports_.clock.now() + kPeerClockWait : Instant{};
}

HybridTime HybridClock::physical() {
    const Instant now = ports_.clock.now();
    if (now >= offset_expiry_) {
        std::vector<Duration> offsets = peers_ ? peers_() : std::vector<Duration>();
        if (offsets.empty() && now < awaits_peers_until_) return {};
        // A node that has heard no peer must notice the first one at once: it may then lead.
        const bool is_alone = offsets.empty() && awaits_peers_until_ != Instant{};
        offsets.push_back(offsets.empty() ? exact_wall_offset(ports_.clock, offset_)
                                          : least_wall_offset(ports_.clock));
        median_ = storage::median_clock_offset(offsets);
        offset_ = jumps_.filter(now, median_, last_);
        // Of two middle clocks the earlier is the safer one to expire data by. But it is wrong if
        // it is far behind timestamps that exist already.
        const bool is_behind = now.ns + median_.ns < last_.value - kWallClockErrorMax.ns;
        if (is_behind && offsets.size() % 2 == 0) {
            offsets.push_back(Duration{INT64_MAX});
            median_ = storage::median_clock_offset(std::move(offsets));
        }
        offset_expiry_ = is_alone ? now : now + kClockOffsetLifetime;
    }
    return HybridTime(
        std::clamp<std::int64_t>(now.ns + offset_.ns, 0, milliseconds(kWallMsMax).ns));
}

Timestamp HybridClock::wall_at(Duration offset) const {
    const Timestamp local = ports_.clock.wall_now();
    const Timestamp agreed{Duration{ports_.clock.now().ns + offset.ns}.ms()};
    return std::abs(local.ms - agreed.ms) > kWallClockSlack.ms() ? agreed : local;
}

Timestamp HybridClock::wall_now() {
    return physical() == HybridTime{} ? ports_.clock.wall_now() : wall_at(median_);
}

Timestamp HybridClock::expiry_now() {
    return physical() == HybridTime{} ? ports_.clock.wall_now() : wall_at(offset_);
}

Timestamp HybridClock::plausible_now() {
    const Timestamp median = wall_now();
    const Timestamp filtered = expiry_now();
    return median.ms - filtered.ms > storage::ClockJumpFilter::kJumpMax.ms() ? filtered : median;
}

void HybridClock::check_wall_clock() {
    const HybridTime now = physical();
    if (now == HybridTime{}) return;
    const std::int64_t ahead_ms =
        ports_.clock.wall_now().ms - Duration{std::max(now, last_).value}.ms();
    const bool is_wrong = std::abs(ahead_ms) > kWallClockErrorMax.ms();
    if (is_wrong == std::exchange(is_wall_clock_wrong_, is_wrong)) return;
    if (!is_wrong) return ports_.log.info("the system clock agrees with commit timestamps again");
    ports_.log.error(
        ahead_ms > 0
            ? "the system clock is ahead of commit timestamps, which do not follow it: "
              "correct it, or see \"Clocks\" in docs/guides/cluster/operations.md if it is right"
            : "the system clock is behind commit timestamps, which never go back: time "
              "travel and compaction are off by the difference; check the system clock",
        {{"core", ports_.spawn.core().value}, {"difference_s", std::abs(ahead_ms) / 1000}});
}

void HybridClock::probe_disk(Duration age) {
    if (ports_.clock.now() - stored_at_ >= age) start_renewal(true);
}

void HybridClock::housekeep() {
    check_wall_clock();
    std::erase_if(promises_, [this](const auto& one) { return one.second <= last_; });
    // After a crash, the stale window of an idle core would widen the gaps of all cores.
    const bool is_stale = stored().floor != kHybridTimeMax && stored().ceiling < physical() &&
                          earliest_unsaved() == kHybridTimeMax;
    // Reads need the file too, so create it before the disk can fill up.
    if (is_stale || state_.sequence == 0) start_renewal(true);
}

HybridTime HybridClock::stamp(HybridTime above) {
    observe(above);
    const Instant now = ports_.clock.now();
    if (is_shared_ && now == turn_) return last_;
    last_ = std::max(last_ + 1, physical());
    turn_ = now;
    is_shared_ = true;
    return last_;
}

HybridTime HybridClock::read() {
    observe(std::max(last_, physical()));
    return last_;
}

void HybridClock::promise(const PartitionKey& key, HybridTime ceiling) {
    HybridTime& known = promises_[{key.topic_id, key.partition}];
    known = std::max(known, ceiling);
    promised_ = std::max(promised_, ceiling);
}

HybridTime HybridClock::bound_of(const PartitionKey& key) const {
    const auto found = promises_.find({key.topic_id, key.partition});
    return found == promises_.end() ? last_ : std::max(last_, found->second);
}

HybridTime HybridClock::lease_ceiling_for(HybridTime time) {
    return std::max(physical() + kLeaseCeilingAhead.ns, time + kLogicalLeaseAhead.ns);
}

bool HybridClock::contains(const ClockWindow& needed) const {
    return stored().floor <= needed.floor && needed.ceiling <= stored().ceiling;
}

bool HybridClock::covers(ClockWindow needed) {
    if (bound() == HybridTime{}) return true;
    const HybridTime due = std::max(physical() + kCeilingReserve.ns, bound() + kLogicalReserve.ns);
    if (due > stored().ceiling) start_renewal();
    return contains(needed);
}

Task<DiskResult<void>> HybridClock::cover(ClockWindow needed) {
    DLOG_ASSERT(needed.ceiling <= bound(), needed.ceiling, bound());
    if (covers(needed)) co_return {};
    // A renewal that is already in progress may have chosen its window too early, but not the next.
    for (int renewals = 0; renewals < 2 && !contains(needed); ++renewals) {
        start_renewal();
        co_await renewed_.wait();
        if (!renewal_ && !contains(needed)) co_return renewal_;
    }
    co_return {};
}

ClockWindow HybridClock::next_window() {
    const HybridTime now = physical();
    const HybridTime behind = std::max(std::min(now, last_) - kFloorBehind.ns, HybridTime{});
    return {.floor = std::min(behind, earliest_unsaved()),
            .ceiling =
                std::max({stored().ceiling, now + kCeilingAhead.ns, bound() + kLogicalAhead.ns})};
}

void HybridClock::start_renewal(bool is_idle) {
    if (std::exchange(is_renewing_, true)) return;
    ports_.spawn.spawn(renew(is_idle));
}

Task<void> HybridClock::renew(bool is_idle) {
    // Yield, so that the window includes the other appends of this event loop turn.
    co_await port::yield(ports_.spawn);
    const ClockWindow closed{.floor = earliest_unsaved(), .ceiling = stored().ceiling};
    unstored_since_ = std::min(unstored_since_, ports_.clock.now());
    renewal_ = co_await store(is_idle ? closed : next_window());
    if (renewal_) stored_at_ = ports_.clock.now();
    // A lack of space or descriptors is no failure of the device.
    if (renewal_ || renewal_.error() == port::DiskError::kNoSpace ||
        renewal_.error() == port::DiskError::kTooManyFiles) {
        unstored_since_ = kNever;
    }
    is_renewing_ = false;
    renewed_.notify_all();
}

Task<DiskResult<void>> HybridClock::store(ClockWindow window) {
    // Until the write succeeds, a crash may leave either window.
    state_.window = {.floor = std::max(stored().floor, window.floor),
                     .ceiling = std::min(stored().ceiling, window.ceiling)};
    has_stored_ = true;
    storage::ClockState next = state_;
    next.sequence += 1;
    next.window = window;
    const DiskResult<void> written = co_await write_slot(next);
    if (written) {
        state_ = std::move(next);
        co_return written;
    }
    files_.clear();
    if (renewal_) {
        ports_.log.error(
            "cannot write the clock file; appends and snapshot reads fail until it can be written",
            {{"file", dir_ + "/" + name_}, {"error", port::disk_error_name(written.error())}});
    }
    co_return written;
}

Task<DiskResult<void>> HybridClock::write_slot(storage::ClockState state) {
    port::Disk& disk = ports_.disk;
    const bool is_opening = files_.empty();
    if (is_opening) {
        DLOG_CO_TRY(co_await disk.make_directories(dir_));
        for (const std::string& path : port::copies_of(dir_ + "/" + name_)) {
            DLOG_CO_TRY_ASSIGN(port::FilePtr file,
                               co_await disk.open(path, port::OpenMode::kCreate));
            files_.push_back(std::move(file));
        }
    }
    std::vector<Buffer> parts{storage::encode_clock_slot(state)};
    if (state.sequence == 1) {
        // Allocate the second slot too, so that later writes succeed on a full disk.
        parts.push_back(Buffer::allocate(storage::kClockSlotBytes));
        std::ranges::fill(parts.back().mutable_view(), std::uint8_t{0});
    }
    const std::uint64_t position = (state.sequence - 1) % 2 * storage::kClockSlotBytes;
    for (const port::FilePtr& file : files_)
        DLOG_CO_TRY(co_await disk.write(file, position, parts));
    // This bypasses the flusher, where it would wait for the syncs of large segments. So would one
    // call for both files and their directory, which syncs the whole file system.
    DLOG_CO_TRY(co_await disk.sync(files_, {}));
    if (!is_opening) co_return {};
    std::vector<std::string> directories(1, dir_);
    co_return co_await disk.sync({}, std::move(directories));
}

HybridTime HybridClock::earliest_unsaved() const {
    HybridTime earliest = pinned_floor_;
    for (const storage::CommitIndex* index : indexes_) {
        earliest = std::min(earliest, index->earliest_unsaved());
    }
    return earliest;
}

void HybridClock::untrack(const storage::CommitIndex& index, bool keeps_files) {
    if (indexes_.erase(&index) == 0 || !keeps_files) return;
    if (index.earliest_unsaved() == kHybridTimeMax) return;
    pinned_floor_ = std::min(pinned_floor_, index.earliest_unsaved());
    unsaved_ceiling_ = std::max(unsaved_ceiling_, index.latest());
}

HybridTime HybridClock::floor_after(HybridTime after) const {
    return std::max(after, std::min(state_.floor_after(after), pinned_floor_));
}

Task<void> HybridClock::stop() {
    while (is_renewing_) co_await renewed_.wait();
    if (!has_stored_) co_return;
    // After a failure the previous window stays valid.
    (void)co_await store({.floor = earliest_unsaved(), .ceiling = bound()});
    files_.clear();
}

}  // namespace dlog::partition
