/// The I/O of one shard: it feeds the machine, starts its handlers and writes its transactions.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/cluster.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"
#include "sdk/hosting/runner/actor_type.h"
#include "sdk/hosting/runner/tables.h"
#include "sdk/hosting/shard.h"

namespace dlog::hosting {

/// The services that differ between a process and the simulator. Called on the host's core.
class Environment {
  public:
    virtual ~Environment() = default;
    /// Calls `run_attempt` elsewhere, and then `done` on the host's core, never from this call.
    virtual void start(std::shared_ptr<Attempt> attempt, std::function<void()> done) = 0;
    /// While a handler may be ending the process, the affected shards of all its hosts take turns,
    /// so that only that handler's attempts are counted.
    [[nodiscard]] virtual bool take_turn() = 0;
    virtual void end_turn() = 0;
    [[nodiscard]] virtual std::unique_ptr<Tables> open_tables(client::Cluster& cluster) = 0;
    virtual void warn(const std::string& text) = 0;
};

struct HostConfig {
    client::ClusterConfig cluster;
    Settings settings;  ///< `shard` is not used
    Columns columns = {};
    std::size_t concurrency = 32;
    Duration session_timeout = seconds(6);
};

/// The reason why an activation has ended.
struct Setback {
    enum class Kind : std::uint8_t {
        kOutage,
        kFenced,
        kBroken,    ///< The shard cannot run until an operator repairs something.
        kRejected,  ///< The broker has rejected `commit`, which therefore had no effect.
    };

    Setback(Kind what, std::string why) : kind(what), text(std::move(why)) {}
    Setback(const client::Error& error);  // NOLINT(google-explicit-constructor): for DLOG_CO_TRY

    Kind kind;
    std::string text;
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    Commit commit = {};
    std::string topic = {};
    bool is_whole_topic = false;
};

/// Runs one shard until it is stopped, and starts it again after each failure. Belongs to one core.
class Runner {
  public:
    /// The arguments must outlive the runner, which must outlive `run`.
    Runner(const port::Ports& ports, const HostConfig& config, Environment& environment,
           std::int32_t shard);
    ~Runner();

    /// Fails if this host may not use the shard's transactional id, so that it can never start it.
    [[nodiscard]] port::Task<client::Result<void>> run();
    /// Commits the completed work and releases the shard.
    void stop();
    /// Closes the connections without a commit.
    void abort();
    /// Starts again if the type's topics are no longer those that the shard has checked.
    void compare(const TopicIdentity& identity);
    [[nodiscard]] std::optional<std::int64_t> next_offset() const { return next_offset_; }

  private:
    class Activation;

    const port::Ports& ports_;
    const HostConfig& config_;
    Environment& environment_;
    Settings settings_;
    std::shared_ptr<Activation> activation_;
    port::Notifier changed_;
    bool is_stopping_ = false;

    // These members pass from one activation to the next.
    FailureHistory history_;
    std::optional<Setback> rejection_;
    std::optional<std::int64_t> next_offset_;
    int failures_ = 0;
    bool has_started_ = false;
    bool is_row_suspect_ = false;
};

}  // namespace dlog::hosting
