/// The audit log, stored in the topic `__audit`.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "access/entries.h"
#include "access/principal.h"
#include "base/time.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::node {
struct Core;
}

namespace dlog::guard {

/// One audit event. Its strings need to stay valid only during the call.
struct AuditEvent {
    std::string_view event;  ///< `sign-in`, `refusal` or `change`.
    const access::Caller* caller = nullptr;
    std::string_view client_id = {};
    std::string_view action = {};     ///< The request name, such as `CreateTopics`.
    std::string_view resources = {};  ///< For example `topic:orders, group:billing`.
    std::string_view outcome = {};    ///< `done`, or the reason for the failure.
    /// Set for a request about users, roles or ACLs, even if it changed nothing.
    const access::Change* access = nullptr;
    /// Set if the ACLs denied the whole request. Any client can cause such events, so they are
    /// rate-limited as in `Audit::note`.
    bool is_rejected = false;
    /// Set if the request has passed `Audit::throttle`.
    bool is_throttled = false;
};

/// Writes one core's events to the audit topic in batches, one JSON record per event. A cluster
/// without ACLs and users has no audit topic and records nothing.
class Audit {
  public:
    explicit Audit(node::Core& core) : core_(core) {}
    Audit(const Audit&) = delete;
    Audit& operator=(const Audit&) = delete;

    /// Whether the cluster has ACLs or users.
    [[nodiscard]] bool is_on() const;
    /// Writes the event asynchronously and truncates long strings. Events over the rate limit are
    /// only counted, and the next written event reports the count.
    void note(const AuditEvent& event);
    /// Returns once the event is written. After kPatience it logs an error and returns anyway.
    /// It returns later for a tenant that exceeds `changes.per.second`.
    [[nodiscard]] port::Task<void> write(AuditEvent event);
    /// Delays a tenant's change until its `changes.per.second` admit it.
    [[nodiscard]] port::Task<void> throttle(const access::Caller* caller);

  private:
    struct Entry {
        Timestamp time;
        std::string text;
    };

    /// Queues the event. If the per-second limit has been reached, only counts it and returns
    /// false.
    [[nodiscard]] bool add_bounded(AuditEvent event);
    void add(const AuditEvent& event);
    static port::Task<void> run(Audit* self);
    /// The number of entries in the next batch.
    [[nodiscard]] std::size_t batch_size() const;
    [[nodiscard]] port::Task<bool> write_some(std::size_t count);

    node::Core& core_;
    std::deque<Entry> entries_;
    /// Counts all events ever added. Events before `next_written_` were written or dropped.
    std::uint64_t next_added_ = 0;
    std::uint64_t next_written_ = 0;
    port::Notifier written_;
    bool is_running_ = false;
    /// The start of the current one-second window, and the events accepted in it.
    Instant second_began_;
    std::uint32_t taken_ = 0;
    std::map<std::string, std::uint32_t> taken_by_user_;
    std::uint64_t passed_over_ = 0;
};

}  // namespace dlog::guard
