/// The client's thread and the connections to one cluster.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/security.h"
#include "client/sql_session.h"
#include "dlog/client.h"
#include "dlog/sql.h"
#include "port/ports.h"
#include "port/task.h"
#include "reactor/reactor.h"
#include "sdk/convert.h"
#include "sdk/shared.h"

namespace dlog::client {
class SendTracer;
}

namespace dlog::sdk {

class SpanWriter;

/// The interface through which the client shuts down a producer or consumer.
class Part : public Shared {
  public:
    /// Stops all waits and in-flight work. Called on the client thread after the cluster is closed.
    virtual void end() = 0;
    /// True if no caller is still waiting for a result. Thread-safe.
    [[nodiscard]] virtual bool has_ended() = 0;
    /// Stops posting to the client thread, which is about to exit. Thread-safe.
    virtual void silence() = 0;
    /// Abandons the remaining work. Called after the client thread has exited.
    virtual void abandon() = 0;
};

/// A pooled SQL session and its last statement, which is still prepared on the broker.
struct IdleSession {
    std::unique_ptr<client::SqlSession> session;
    std::string statement;
    std::vector<QueryColumn> columns;
};

/// Shared by the Client and every object that it created. The client thread runs from `open` to
/// `shut_down`, which only the Client calls; afterwards every call returns kClosed.
class Core final : public Shared {
  public:
    [[nodiscard]] static Result<Ref<Core>> open(std::string_view bootstrap,
                                                const ClientOptions& options);
    /// Opens a client with the same options, for work that blocks its thread.
    [[nodiscard]] Result<Ref<Core>> open_another() const { return open(bootstrap_, options_); }
    ~Core() override;
    void shut_down();
    /// Enables tracing of produce requests. Call it before the first producer is created.
    [[nodiscard]] Result<void> observe(const ObservabilityConfig& config);
    /// Null without `observe`.
    [[nodiscard]] client::SendTracer* tracer() const;

    [[nodiscard]] const port::Ports& ports() const { return reactor_->ports(CoreId(0)); }
    /// The client's thread only.
    [[nodiscard]] client::Cluster& cluster() { return *cluster_; }
    /// The session pool of `look_up`. Only for the client thread.
    [[nodiscard]] std::vector<IdleSession>& idle_sessions() { return idle_sessions_; }
    [[nodiscard]] bool is_own_thread() const { return std::this_thread::get_id() == thread_; }
    [[nodiscard]] Duration request_timeout() const { return request_timeout_; }
    [[nodiscard]] bool uses_record_time() const { return options_.record_time; }

    /// On any thread: runs a coroutine on the client's thread. False if that thread has ended.
    [[nodiscard]] bool run(reactor::Reactor::Start start);
    /// Like `run`, and registers `part` to be notified when the client shuts down.
    [[nodiscard]] bool run_part(Ref<Part> part, reactor::Reactor::Start start);
    void forget_part(const Part& part);
    /// Returns the part with this name, which `make` creates on first use and which lasts until the
    /// client shuts down. Returns null afterwards.
    [[nodiscard]] Ref<Part> named_part(const std::string& name,
                                       const std::function<Ref<Part>()>& make);

    template <class T>
    using ClusterCall =
        std::move_only_function<port::Task<client::Result<T>>(client::Cluster&, Instant)>;
    /// Runs `ask` on the client thread, and blocks the user's thread until it finishes. `ask` must
    /// return a coroutine that owns its arguments.
    template <class T>
    [[nodiscard]] Result<T> call(ClusterCall<T> ask) {
        if (is_own_thread()) {
            return std::unexpected(
                error_of(ErrorKind::kWouldBlock, "cannot block on the client's own thread"));
        }
        auto waiting = std::make_shared<Waiting<T>>();
        const bool is_running = run([this, &ask, waiting](port::Ports&) -> port::Task<void> {
            return answer<T>(cluster_.get(), &ask, PendingCall<T>{waiting}, request_timeout_);
        });
        if (!is_running) return std::unexpected(error_of(ErrorKind::kClosed, kClosedText));
        std::unique_lock lock(waiting->mutex);
        waiting->changed.wait(lock, [&] { return waiting->is_done; });
        if (!waiting->result) return std::unexpected(error_of(ErrorKind::kClosed, kClosedText));
        if (!*waiting->result) return std::unexpected(public_error(waiting->result->error()));
        if constexpr (std::is_void_v<T>) {
            return {};
        } else {
            return **std::move(waiting->result);
        }
    }

    [[nodiscard]] bool is_closed() {
        const std::lock_guard lock(mutex_);
        return is_closed_;
    }

    // Remembers which checks have passed, so that they are not repeated. Thread-safe.
    [[nodiscard]] bool has_noted(const std::string& fact) {
        const std::lock_guard lock(mutex_);
        return noted_.contains(fact);
    }
    void note(std::string fact) {
        const std::lock_guard lock(mutex_);
        noted_.insert(std::move(fact));
    }

    static constexpr std::string_view kClosedText = "the client was closed";

  private:
    template <class T>
    struct Waiting {
        std::mutex mutex;
        std::condition_variable changed;
        std::optional<client::Result<T>> result;
        bool is_done = false;
    };
    /// Unblocks the caller when the coroutine that holds it finishes or is destroyed.
    template <class T>
    struct PendingCall {
        std::shared_ptr<Waiting<T>> waiting;
        explicit PendingCall(std::shared_ptr<Waiting<T>> on) : waiting(std::move(on)) {}
        PendingCall(PendingCall&& other) noexcept = default;
        PendingCall& operator=(PendingCall&&) = delete;
        ~PendingCall() {
            if (waiting == nullptr) return;
            const std::lock_guard lock(waiting->mutex);
            waiting->is_done = true;
            waiting->changed.notify_all();
        }
    };
    template <class T>
    static port::Task<void> answer(client::Cluster* cluster, ClusterCall<T>* ask,
                                   PendingCall<T> answering, Duration timeout) {
        const Instant deadline = cluster->ports().clock.now() + timeout;
        client::Result<T> result = co_await (*ask)(*cluster, deadline);
        const std::lock_guard lock(answering.waiting->mutex);
        answering.waiting->result.emplace(std::move(result));
    }

    Core(std::string_view bootstrap, const ClientOptions& options);
    static port::Task<void> close(Core* core);

    const std::string bootstrap_;
    const ClientOptions options_;
    const Duration request_timeout_;
    std::unique_ptr<reactor::Reactor> reactor_;
    std::unique_ptr<client::SecurePorts> secured_;
    std::unique_ptr<client::Cluster> cluster_;
    std::unique_ptr<SpanWriter> spans_;
    std::vector<IdleSession> idle_sessions_;
    std::thread::id thread_;
    std::mutex mutex_;
    bool is_closed_ = false;
    std::vector<Ref<Part>> parts_;
    std::map<std::string, Part*> named_parts_;
    std::set<std::string> noted_;
};

/// Gives library functions access to the private core of a `Client`.
struct ClientAccess {
    [[nodiscard]] static Core& core_of(const Client& client) { return *client.core_; }
};

}  // namespace dlog::sdk
