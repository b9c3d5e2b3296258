/// Flocks: sets of members with leases, and one deployed actor for each member
/// (docs/guides/sql/actor-patterns.md). Hosts, members and deployed actors can each be in C++ or in
/// Python.
///
///     dlog::flocks::Flock fleet(client, "fleet");
///     auto leases = fleet.host();
///     auto twins = deploy<Twin>(fleet, "fleet_twins");  // Twin handles Joined and Left
///     auto member = fleet.join("boiler-7");
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "dlog/actor.h"

namespace dlog::flocks {

/// Tells a deployed actor that the member with its key is in the flock.
struct Joined {
    std::string flock;
    std::string session;
    Json data;  ///< The member's `JoinOptions::data`.
};
/// Follows each `Joined` once, when the session or the deployment ends.
struct Left {
    std::string flock;
    std::string session;
    std::string reason;  ///< "left", "expired" or "undeployed"
};

struct JoinOptions {
    Json data = {};                          ///< At most 16 KiB.
    TimeSpan lease = TimeSpan::seconds(10);  ///< From 100 milliseconds to one day.
    /// How long to wait for another session with the name, such as that of a crashed predecessor,
    /// to end. The default is the client's `request_timeout`.
    std::optional<TimeSpan> timeout = {};
};

enum class Lease : std::uint8_t {
    kHeld,  ///< No other session can have the name.
    /// No renewal within the last lease was acknowledged: stop any work that needs the lease. It is
    /// held again only if the session was never interrupted.
    kUncertain,
    kLost,  ///< The session has ended, or the client was closed.
};

/// A session in a flock, whose lease a thread renews. Thread-safe.
class Member {
  public:
    Member(Member&& other) noexcept;
    /// Leaves the flock, and waits for a renewal that is in flight. If the message cannot be sent,
    /// the lease expires instead.
    ~Member();

    /// The random id that `Joined` and `Left` carry.
    [[nodiscard]] const std::string& session() const;
    [[nodiscard]] Lease state() const { return wait(TimeSpan()); }
    /// Blocks while the lease is held, for at most `timeout`, and returns `state`.
    Lease wait(TimeSpan timeout) const;

  private:
    friend class Flock;
    struct Core;
    explicit Member(std::unique_ptr<Core> core);
    std::unique_ptr<Core> core_;
};

/// A named set of live members. Thread-safe. The client must outlive it and its hosts.
class Flock {
  public:
    Flock(Client& client, std::string name) : client_(&client), name_(std::move(name)) {}

    /// Creates the flock if it is missing, and runs its leases, as at least one process must.
    [[nodiscard]] Result<ActorHost> host(const HostOptions& options = {}) const;
    /// Starts a session. Fails with kConflict if the name is still in use after the timeout, and
    /// otherwise like `ActorRef::ask`.
    [[nodiscard]] Result<Member> join(std::string_view member,
                                      const JoinOptions& options = {}) const;
    /// Returns the data of each member by its name, from one snapshot.
    [[nodiscard]] Result<std::map<std::string, Json>> members() const;
    /// Use the function `deploy` instead.
    [[nodiscard]] Result<ActorHost> deploy(std::string_view type, const sdk::Behavior& behavior,
                                           const HostOptions& options) const;
    /// Ends a deployment, if it exists. Each actor receives `Left` at its member's next renewal.
    [[nodiscard]] Result<void> undeploy(std::string_view type) const;

  private:
    Client* client_;
    std::string name_;
};

/// Hosts an actor type, whose actor with a member's name receives `Joined` and `Left` exactly once
/// for each session. A member that joined earlier is reported at its next renewal. The deployment
/// outlasts the host, until `Flock::undeploy`. Fails with kBadRequest without those two handlers.
template <class State>
[[nodiscard]] Result<ActorHost> deploy(
    const Flock& flock, std::string_view type, const HostOptions& options = {},
    const ActorDefinition<State>& definition = ActorDefinition<State>()) {
    return flock.deploy(type, definition.behavior(), options);
}

}  // namespace dlog::flocks
