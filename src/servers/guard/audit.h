/// The record of who did what: the topic `__audit`.
#pragma once

#include <cstdint>
#include <deque>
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

/// One event, in words that stay valid for the call.
struct AuditEvent {
    std::string_view event;  ///< `sign-in`, `refusal` or `change`.
    const access::Caller* caller = nullptr;
    std::string_view client_id = {};
    std::string_view action = {};     ///< The request, such as `CreateTopics`.
    std::string_view resources = {};  ///< As `topic:orders, group:billing`.
    std::string_view outcome = {};    ///< `done`, or why not.
    /// Set for a request about users, roles or rules, even if it has changed nothing.
    const access::Change* access = nullptr;
    /// A change of which the rules have allowed nothing. Anybody can ask for such, so it is bounded
    /// like what is noted.
    bool is_refused = false;
};

/// Writes one core's events to the audit topic as JSON, one record each, a batch at a time. A
/// cluster where everybody may do everything has no such topic, and nothing to record.
class Audit {
  public:
    explicit Audit(node::Core& core) : core_(core) {}
    Audit(const Audit&) = delete;
    Audit& operator=(const Audit&) = delete;

    /// The cluster has rules or users.
    [[nodiscard]] bool is_on() const;
    /// Written soon, with long texts cut. Of a flood of events most are only counted, and the next
    /// one says how many.
    void note(const AuditEvent& event);
    /// Returns once the event is written; after kPatience in any case, with a line in the log.
    [[nodiscard]] port::Task<void> write(AuditEvent event);

  private:
    struct Entry {
        Timestamp time;
        std::string text;
    };

    /// Returns false, and counts the event, if this second has had too many.
    [[nodiscard]] bool add_bounded(AuditEvent event);
    void add(const AuditEvent& event);
    static port::Task<void> run(Audit* self);
    /// The number of entries that are written next.
    [[nodiscard]] std::size_t batch_size() const;
    [[nodiscard]] port::Task<bool> write_some(std::size_t count);

    node::Core& core_;
    std::deque<Entry> entries_;
    /// Counts all events ever added; those before `next_written_` are written or given up.
    std::uint64_t next_added_ = 0;
    std::uint64_t next_written_ = 0;
    port::Notifier written_;
    bool is_running_ = false;
    /// The second in which events are counted, and how many of it were taken.
    Instant second_began_;
    std::uint32_t taken_ = 0;
    std::uint64_t passed_over_ = 0;
};

}  // namespace dlog::guard
