/// The base class of share groups and streams groups.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "coordination/group/deadlines.h"
#include "coordination/group/step.h"

namespace dlog::coordination {

/// The reason why a heartbeat is rejected.
struct HeartbeatError {
    protocol::ErrorCode code = protocol::ErrorCode::kInvalidRequest;
    std::string message;
};

/// The limit on the member ids, process ids and other names that members choose.
inline constexpr std::size_t kMemberNameBytesMax = 256;
/// The member epoch of a heartbeat that leaves the group.
inline constexpr std::int32_t kDepartingEpoch = -1;

/// A group whose members use only its own heartbeat API. The coordinator treats the two kinds alike
/// for listings, deadlines, offsets and deletion.
class ManagedGroup {
  public:
    ManagedGroup(std::string group_id, Timetable& timetable)
        : id_(std::move(group_id)), timetable_(timetable) {}
    ManagedGroup(const ManagedGroup&) = delete;
    ManagedGroup& operator=(const ManagedGroup&) = delete;
    virtual ~ManagedGroup() { timetable_.forget(id_, slot_); }

    [[nodiscard]] const std::string& id() const { return id_; }
    /// Returns "share" or "streams".
    [[nodiscard]] virtual std::string_view type() const = 0;
    [[nodiscard]] virtual std::string_view state() const = 0;
    [[nodiscard]] virtual std::size_t member_count() const = 0;
    [[nodiscard]] virtual bool is_subscribed(std::string_view topic) const = 0;
    /// Returns kNone if the sender may commit offsets.
    [[nodiscard]] virtual protocol::ErrorCode check_commit(const Commit& commit) const = 0;

    /// Finishes replay.
    virtual void begin(Step& step) = 0;
    /// Removes the members whose deadlines have passed, and schedules the next check.
    void check_deadlines(Step& step) {
        timetable_.forget(id_, slot_);
        expire_members(step);
    }
    virtual void add_tombstones(Effects& effects) const = 0;

  protected:
    /// Must call `wake_by` for each remaining deadline.
    virtual void expire_members(Step& step) = 0;
    void wake_by(Instant at) { timetable_.wake_by(at, id_, slot_); }

  private:
    std::string id_;
    Timetable& timetable_;
    Timetable::Slot slot_;
};

}  // namespace dlog::coordination
