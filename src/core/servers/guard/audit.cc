#include "guard/audit.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "access/tenant.h"
#include "base/log.h"
#include "base/system_topics.h"
#include "base/text.h"
#include "base/time_text.h"
#include "control/internal_topic.h"
#include "guard/core_guard.h"
#include "metadata/tenants/settings.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/builder.h"

namespace dlog::guard {

using port::Task;

namespace {

/// The maximum number of authentication and denial events per second and core, and the maximum size
/// of each client-controlled string in them.
constexpr std::uint32_t kNotedMax = 100;
constexpr std::size_t kNotedBytesMax = 300;
constexpr std::size_t kEntriesOfBatch = 500;
/// A larger access control change is written as null, because its record would be too large for the
/// topic.
constexpr std::size_t kChangeBytesMax = 256 << 10;
constexpr std::size_t kBytesOfBatch = 512 << 10;
constexpr Duration kPatience = seconds(5);
constexpr std::string_view kRetentionMs = "7776000000";  // 90 days

void append_field(std::string& json, std::string_view name, std::string_view value) {
    if (value.empty()) return;
    json.append(json.empty() ? "{\"" : ",\"").append(name).append("\":\"");
    append_json_text(json, value);
    json += '"';
}

/// A large event counts as several changes, because it takes more space in the audit log.
constexpr std::size_t kBytesPerChange = 2048;
/// After a change, the client may hold locks, and must not time out.
constexpr Duration kResponseDelayMax = seconds(5);

/// Returns a tenant's throttle time. Changes cost the time of the controller and of all cores.
Duration charge_changes(node::Core& core, const access::Caller& caller, std::size_t count) {
    constexpr std::uint64_t kChangeMeter = 1004;
    const std::string_view tenant = access::tenant_of(caller);
    if (tenant.empty()) return {};
    const std::int64_t rate =
        metadata::tenant_limit(core.view->state(), tenant, "changes.per.second");

    QuotaMeters& meters = *core.part<CoreGuard>().node.meters;
    return meters.charge(meters.key_of(kChangeMeter, tenant, std::to_string(rate)),
                         cost_of(static_cast<double>(count), static_cast<double>(rate)),
                         core.ports.clock.now(), seconds(10));
}

}  // namespace

bool Audit::is_on() const {
    if (core_.view == nullptr) return false;
    const metadata::State& state = core_.view->state();
    return state.rules().size() > 0 || !state.scram_users().is_empty();
}

void Audit::note(const AuditEvent& event) {
    if (is_on()) (void)add_bounded(event);
}

bool Audit::add_bounded(AuditEvent event) {
    const Instant now = core_.ports.clock.now();
    if (now - second_began_ >= seconds(1)) {
        second_began_ = now;
        taken_ = 0;
        taken_by_user_.clear();
    }
    // One user's flood must not hide another's denials. A failed sign-in can claim any name.
    constexpr std::uint32_t kReservedPerUser = 10;
    const bool is_reserved = event.event != "sign-in" && taken_ < 10 * kNotedMax &&
                             ++taken_by_user_[share_of(*event.caller)] <= kReservedPerUser;
    if (taken_ >= kNotedMax && !is_reserved) {
        ++passed_over_;
        return false;
    }
    ++taken_;
    event.client_id = event.client_id.substr(0, kNotedBytesMax);
    event.resources = event.resources.substr(0, kNotedBytesMax);
    add(event);
    return true;
}

Task<void> Audit::write(AuditEvent event) {
    // The request may have removed the last ACL or user.
    const bool has_removed = event.access != nullptr && (!event.access->removed.rules.empty() ||
                                                         !event.access->removed.users.empty());
    if (!is_on() && !has_removed) co_return;
    if (!event.is_rejected) {
        add(event);
    } else if (!add_bounded(event)) {
        co_return;
    }
    const std::uint64_t number = next_added_ - 1;
    const std::size_t count =
        (event.is_throttled ? 0 : 1) + entries_.back().text.size() / kBytesPerChange;
    const Duration delay =
        event.is_rejected || count == 0 ? Duration() : charge_changes(core_, *event.caller, count);
    while (next_written_ <= number) co_await written_.wait();
    if (delay.ns > 0)
        (void)co_await core_.stopping.pause_for(core_.ports.clock,
                                                std::min(delay, kResponseDelayMax));
}

Task<void> Audit::throttle(const access::Caller* caller) {
    if (const Duration delay = charge_changes(core_, *caller, 1); delay.ns > 0)
        (void)co_await core_.stopping.pause_for(core_.ports.clock, delay);
}

void Audit::add(const AuditEvent& event) {
    const Timestamp now = core_.shard.wall_now();
    std::string json;
    append_field(json, "time", utc_text(now));
    append_field(json, "event", event.event);
    append_field(json, "principal", event.caller->principal.text());
    append_field(json, "host", event.caller->host);
    append_field(json, "client_id", event.client_id);
    append_field(json, "action", event.action);
    append_field(json, "resources", event.resources);
    append_field(json, "outcome", event.outcome);
    json.append(",\"node\":").append(std::to_string(core_.config.node_id.value));
    if (event.caller->is_owner) json += ",\"is_owner\":true";
    if (event.access != nullptr) {
        const std::string change = access::change_json(*event.access);
        json.append(",\"access\":").append(change.size() <= kChangeBytesMax ? change : "null");
    }
    if (passed_over_ > 0) {
        json.append(",\"passed_over\":").append(std::to_string(std::exchange(passed_over_, 0)));
    }
    json += '}';
    entries_.push_back({.time = now, .text = std::move(json)});
    ++next_added_;
    if (std::exchange(is_running_, true)) return;
    core_.ports.spawn.spawn(run(this));
}

Task<void> Audit::run(Audit* self) {
    const port::Gate::Hold hold = self->core_.work.enter();
    // Yield first, so that the caller that added the first event can add more to the same batch.
    co_await port::yield(self->core_.ports.spawn);
    while (!self->entries_.empty()) {
        const std::size_t count = self->batch_size();
        if (!co_await self->write_some(count)) {
            for (std::size_t i = 0; i < count; ++i) {
                self->core_.ports.log.error("cannot write an audit event",
                                            {{"event", self->entries_[i].text}});
            }
        }
        self->entries_.erase(self->entries_.begin(),
                             self->entries_.begin() + static_cast<std::ptrdiff_t>(count));
        self->next_written_ += count;
        self->written_.notify_all();
    }
    self->is_running_ = false;
}

std::size_t Audit::batch_size() const {
    std::size_t count = 0;
    for (std::size_t bytes = 0; count < entries_.size() && bytes < kBytesOfBatch; ++count) {
        bytes += entries_[count].text.size();
    }
    return std::min(count, kEntriesOfBatch);
}

Task<bool> Audit::write_some(std::size_t count) {
    record::BatchBuilder events(record::BatchSpec{});
    for (std::size_t i = 0; i < count; ++i) {
        events.append(entries_[i].time, std::nullopt, as_bytes(entries_[i].text));
    }
    metadata::NewTopic topic = control::internal_topic_spec(
        core_.config, kAuditTopicName, {{"retention.ms", std::string(kRetentionMs)}});
    const auto written = co_await control::append_internal_topic(
        &core_, std::move(topic), std::move(events), core_.ports.clock.now() + kPatience);
    if (!written) {
        core_.ports.log.error("cannot write to the audit topic", {{"reason", written.error()}});
    }
    co_return written.has_value();
}

}  // namespace dlog::guard
