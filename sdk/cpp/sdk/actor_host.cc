/// `ActorHost`: runs `hosting::Host` on a client thread of its own, and handlers on a thread pool.
#include "sdk/actor_host.h"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdio>
#include <deque>
#include <list>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "dlog/actor.h"
#include "sdk/core.h"
#include "sdk/hosting/runner/actor_type.h"
#include "sdk/hosting/runner/host.h"

namespace dlog::sdk {

namespace {

/// A thread cannot be interrupted, so each handler that never returns keeps one.
constexpr std::ptrdiff_t kOverdueHandlersMax = 1000;
constexpr std::chrono::seconds kThreadIdleTime(10);

thread_local bool runs_handlers = false;
std::atomic<bool> is_crash_loop_turn_taken = false;

/// Runs handlers. One thread runs them back to back, and each thread that starts a handler wakes
/// the next, so no attempt waits behind a slow one. The shards' concurrency limits the number of
/// threads. They are detached and share this object, because a handler may never return.
class HandlerPool : public std::enable_shared_from_this<HandlerPool> {
  public:
    struct Job {
        std::shared_ptr<hosting::Attempt> attempt;
        std::function<void()> done;
    };

    HandlerPool(Behavior behavior, Core* core) : behavior_(std::move(behavior)), core_(core) {}

    void submit(Job job) {
        const std::lock_guard lock(mutex_);
        queue_.push_back(std::move(job));
        wake_one();
    }

    /// Drops the queued jobs, and waits for the running ones until their deadlines.
    void stop() {
        std::unique_lock lock(mutex_);
        core_ = nullptr;
        queue_.clear();
        work_.notify_all();
        const auto is_over = [](std::int64_t deadline) { return deadline <= wall_now().ms; };
        while (!std::ranges::all_of(deadlines_, is_over))
            work_.wait_for(lock, std::chrono::milliseconds(50));
        // The handlers' captures must not be destroyed on a detached thread, after `close` returns.
        if (deadlines_.empty()) behavior_ = {};
    }

    /// Called on the host's thread if attempts can no longer get a thread.
    std::function<void(std::string)> on_exhausted;

  private:
    void wake_one() {
        if (queue_.empty() || is_waking_) return;
        is_waking_ = true;
        if (idle_ > 0) return work_.notify_one();
        const std::int64_t now = wall_now().ms;
        const auto overdue = std::ranges::count_if(deadlines_, [&](auto end) { return end < now; });
        std::string problem = plural(overdue, "handler") + " timed out and never returned";
        try {
            if (overdue < kOverdueHandlersMax)
                return std::thread([self = shared_from_this()] { self->work(); }).detach();
        } catch (const std::system_error& error) {
            problem = std::string("cannot start a thread for a handler: ") + error.what();
        }
        post([this, problem] { on_exhausted(problem + "; restart the process"); });
    }

    void work() {
        runs_handlers = true;
        std::unique_lock lock(mutex_);
        is_waking_ = false;
        while (core_ != nullptr) {
            if (queue_.empty()) {
                ++idle_;
                const bool is_late =
                    work_.wait_for(lock, kThreadIdleTime) == std::cv_status::timeout;
                --idle_;
                is_waking_ = false;
                if (is_late && queue_.empty()) return;
                continue;
            }
            Job job = std::move(queue_.front());
            queue_.pop_front();
            const auto deadline = deadlines_.insert(deadlines_.end(), job.attempt->deadline);
            wake_one();
            lock.unlock();
            hosting::run_attempt(behavior_, *job.attempt);
            lock.lock();
            deadlines_.erase(deadline);
            post(std::move(job.done));
        }
    }

    /// Calls `done` on the host's thread, which is woken once for several.
    void post(std::function<void()> done) {
        if (core_ == nullptr) return;
        finished_.push_back(std::move(done));
        if (finished_.size() > 1) return;
        static_cast<void>(
            core_->run([self = shared_from_this()](port::Ports&) { return drain(self); }));
    }

    static port::Task<void> drain(std::shared_ptr<HandlerPool> self) {
        std::unique_lock lock(self->mutex_);
        const auto finished = std::exchange(self->finished_, {});
        lock.unlock();
        for (const auto& done : finished) done();
        co_return;
    }

    Behavior behavior_;
    std::mutex mutex_;
    std::condition_variable work_;
    Core* core_;  ///< null after `stop`
    std::deque<Job> queue_;
    std::list<std::int64_t> deadlines_;  ///< one for each running handler
    std::vector<std::function<void()>> finished_;
    std::size_t idle_ = 0;
    bool is_waking_ = false;
};

std::string default_host_id() {
    char name[256] = {};
    ::gethostname(name, sizeof(name) - 1);
    return std::string(name) + ':' + std::to_string(::getpid());
}

port::Task<client::Result<std::int32_t>> prepare_type(client::Cluster* cluster, std::string type,
                                                      std::int32_t partitions,
                                                      hosting::Columns columns) {
    DLOG_CO_TRY_ASSIGN(const auto shards,
                       co_await hosting::create_type(*cluster, type, partitions));
    DLOG_CO_TRY(co_await hosting::add_columns(*cluster, type, std::move(columns)));
    co_return shards;
}

}  // namespace

bool is_handler_thread() {
    return runs_handlers;
}

class HostCore final : private hosting::Environment {
  public:
    HostCore(Ref<Core> core, Behavior behavior, hosting::HostConfig config, HostOptions options)
        : core_(std::move(core)),
          log_(std::move(options.log)),
          pool_(std::make_shared<HandlerPool>(std::move(behavior), core_.get())) {
        pool_->on_exhausted = [this](std::string text) {
            if (host_ == nullptr) return;
            host_->stop(
                unexpected(client::Error{client::ErrorKind::kRefused, {}, std::move(text)}));
        };
        static_cast<void>(
            core_->run([this, config = std::move(config)](port::Ports&) { return serve(config); }));
    }
    ~HostCore() override { close(); }

    std::vector<std::int32_t> shards() {
        using Shards = std::vector<std::int32_t>;
        const auto list = [](HostCore* self) -> port::Task<client::Result<Shards>> {
            co_return self->host_ == nullptr ? Shards() : self->host_->shards();
        };
        return core_->call<Shards>([&](client::Cluster&, Instant) { return list(this); })
            .value_or(Shards());
    }

    Result<void> wait() {
        std::unique_lock lock(mutex_);
        ended_.wait(lock, [this] { return result_.has_value(); });
        return *result_;
    }

    void close() {
        std::call_once(closing_, [this] {
            const auto stop = [](HostCore* self) -> port::Task<void> {
                if (self->host_ != nullptr) self->host_->stop();
                co_return;
            };
            static_cast<void>(core_->run([this, stop](port::Ports&) { return stop(this); }));
            static_cast<void>(wait());
            pool_->stop();
            core_->shut_down();
        });
    }

  private:
    port::Task<void> serve(hosting::HostConfig config) {
        const std::string type = config.settings.type;
        client::Result<void> result;
        {
            hosting::Host host(core_->cluster().ports(), std::move(config), *this);
            host_ = &host;
            result = co_await host.run();
            host_ = nullptr;
        }
        if (!result) warn("the host of " + type + " has stopped: " + result.error().text());
        const std::lock_guard lock(mutex_);
        result_ = result ? Result<void>() : std::unexpected(public_error(result.error()));
        ended_.notify_all();
    }

    void start(std::shared_ptr<hosting::Attempt> attempt, std::function<void()> done) override {
        pool_->submit({std::move(attempt), std::move(done)});
    }
    bool take_turn() override { return !is_crash_loop_turn_taken.exchange(true); }
    void end_turn() override { is_crash_loop_turn_taken = false; }
    std::unique_ptr<hosting::Tables> open_tables(client::Cluster& cluster) override {
        return std::make_unique<hosting::SqlTables>(cluster);
    }
    void warn(const std::string& text) override {
        if (log_) return log_(printable(text));
        std::fprintf(stderr, "dlog: %s\n", printable(text).c_str());
    }

    const Ref<Core> core_;
    const std::function<void(std::string_view)> log_;
    const std::shared_ptr<HandlerPool> pool_;
    hosting::Host* host_ = nullptr;  ///< only for the host's thread
    std::once_flag closing_;
    std::mutex mutex_;
    std::condition_variable ended_;
    std::optional<Result<void>> result_;
};

}  // namespace dlog::sdk

namespace dlog {

Result<ActorHost> ActorHost::start(Client& client, std::string_view type, sdk::Behavior behavior,
                                   HostOptions options) {
    if (options.concurrency < 1 || options.actors_max < 0 || options.idle_timeout.ns < 0 ||
        options.session_timeout.ms() < 3 || !is_utf8(options.host_id)) {
        return std::unexpected(sdk::error_of(
            ErrorKind::kBadRequest,
            "HostOptions: concurrency and session_timeout must be positive, actors_max and "
            "idle_timeout cannot be negative, and host_id must be UTF-8"));
    }
    DLOG_TRY_ASSIGN(std::string initial, hosting::initial_state(behavior));
    DLOG_TRY_ASSIGN(sdk::Ref<sdk::Core> core, sdk::ClientAccess::core_of(client).open_another());
    hosting::HostConfig config{
        .settings = {.type = std::string(type),
                     .host = options.host_id.empty() ? sdk::default_host_id() : options.host_id,
                     .supervision = behavior.supervision,
                     .initial = std::move(initial),
                     .actors_max = static_cast<std::size_t>(options.actors_max),
                     .idle_ms = options.idle_timeout.ms()},
        .columns = behavior.columns,
        .concurrency = static_cast<std::size_t>(options.concurrency),
        .session_timeout = sdk::duration_of(options.session_timeout)};
    const auto prepare = [&](client::Cluster& cluster, Instant) {
        config.cluster = cluster.config();
        return sdk::prepare_type(&cluster, config.settings.type, options.partitions,
                                 config.columns);
    };
    DLOG_TRY_ASSIGN(config.settings.shards, core->call<std::int32_t>(prepare));
    return ActorHost(std::make_shared<sdk::HostCore>(std::move(core), std::move(behavior),
                                                     std::move(config), std::move(options)));
}

std::vector<std::int32_t> ActorHost::shards() const {
    return core_->shards();
}

Result<void> ActorHost::wait() const {
    return core_->wait();
}

void ActorHost::close() {
    core_->close();
}

Result<std::int32_t> create_actor_type(Client& client, std::string_view type,
                                       std::int32_t partitions) {
    return sdk::ClientAccess::core_of(client).call<std::int32_t>(
        [&](client::Cluster& cluster, Instant) {
            return hosting::create_type(cluster, std::string(type), partitions);
        });
}

}  // namespace dlog
