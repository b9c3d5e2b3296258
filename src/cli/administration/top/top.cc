#include "cli/administration/top/top.h"

#include <cstdint>
#include <expected>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/parse_number.h"
#include "base/result.h"
#include "cli/administration/top/top_collect.h"
#include "cli/administration/top/top_tables.h"
#include "cli/administration/top/top_view.h"
#include "cli/bench_support.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "cli/target.h"
#include "cli/terminal.h"
#include "console/monitor/report.h"
#include "console/monitor/report_json.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "port/sync.h"

namespace dlog::cli {

namespace {

/// An escape byte with no further input for this long is the Escape key.
constexpr Duration kEscapeDelay = milliseconds(50);

struct TopPlan {
    std::string place;  ///< the bootstrap address, as given
    Duration interval;
    std::int64_t iterations = 0;  ///< 0 is unlimited
    bool is_json = false;
    std::vector<MetricsAddress> http;
};

std::expected<Duration, std::string> parse_interval(const std::string& text) {
    constexpr double kLeast = 0.01;
    constexpr double kMax = 86'400;
    double seconds = 0;
    if (!parse_into(text, seconds) || !(seconds >= kLeast && seconds <= kMax)) {
        return unexpected("--interval \"" + text +
                          "\" is not a number of seconds from 0.01 to 86400");
    }
    return nanoseconds(static_cast<std::int64_t>(seconds * 1e9));
}

std::expected<TopPlan, std::string> top_plan(const Invocation& invocation) {
    TopPlan plan{.place = bootstrap_text(invocation), .is_json = invocation.is_on("json")};
    DLOG_TRY_ASSIGN(plan.interval, parse_interval(invocation.option("interval")));
    DLOG_TRY_ASSIGN(plan.iterations, number_of(invocation, "iterations", 0, INT64_MAX));
    for (const std::string& text : invocation.all("http")) {
        DLOG_TRY_ASSIGN(MetricsAddress place, parse_metrics_address(text));
        plan.http.push_back(std::move(place));
    }
    return plan;
}

/// Prints tables or JSON to standard output, and stops at the first failed snapshot.
port::Task<int> print_reports(Session& session, const TopPlan* plan) {
    auto before = co_await take_snapshot(session, plan->http);
    if (!before) co_return tell(before.error());
    for (std::int64_t i = 0; plan->iterations == 0 || i < plan->iterations; ++i) {
        co_await port::sleep_for(session.ports.clock, plan->interval);
        auto now = co_await take_snapshot(session, plan->http);
        if (!now) co_return tell(now.error());
        const monitor::Report report = compare(*before, *now);
        for (const std::string& complaint : report.complaints) {
            static_cast<void>(tell(kOk, complaint));
        }
        const std::string text =
            plan->is_json ? report_json(report) + '\n' : plain_text(tables_of(report));
        if (!write_out(text)) co_return kFailed;
        before = std::move(now);
    }
    co_return kOk;
}

/// A report, or the error that prevented it.
using News = std::expected<monitor::Report, std::string>;

/// Passes reports from the event loop thread to the terminal thread.
class Board {
  public:
    explicit Board(const Terminal& terminal) : terminal_(terminal) {}

    void post(News news) {
        const std::lock_guard lock(mutex_);
        news_ = std::move(news);
        terminal_.ring();
    }
    /// Call this after the last `post`.
    void finish() {
        const std::lock_guard lock(mutex_);
        is_finished_ = true;
        terminal_.ring();
    }
    /// Removes and returns the newest report, if any.
    [[nodiscard]] std::optional<News> take() {
        const std::lock_guard lock(mutex_);
        return std::exchange(news_, std::nullopt);
    }
    [[nodiscard]] bool is_finished() const {
        const std::lock_guard lock(mutex_);
        return is_finished_;
    }

  private:
    const Terminal& terminal_;
    mutable std::mutex mutex_;
    std::optional<News> news_;
    bool is_finished_ = false;
};

/// The state of the polling task that runs while the screen is shown. Owned by the event loop.
struct Looking {
    bool is_over = false;
    port::Notifier over;
    port::Gate gate;
};

/// Polls the cluster, and keeps retrying if it is unreachable. `hold` is the first parameter so
/// that it is destroyed last.
port::Task<void> poll_cluster([[maybe_unused]] port::Gate::Hold hold, Session& session,
                              const TopPlan* plan, Board* board, Looking* looking) {
    std::optional<monitor::SnapshotPtr> before;
    std::int64_t shown = 0;
    while (!looking->is_over && (plan->iterations == 0 || shown < plan->iterations)) {
        const Instant next = session.ports.clock.now() + plan->interval;
        auto now = co_await take_snapshot(session, plan->http);
        if (!now) {
            board->post(unexpected(now.error().text()));
        } else {
            // The first snapshot is compared with itself and does not count as an iteration.
            shown += before ? 1 : 0;
            board->post(compare(before ? *before : *now, *now));
            before = *std::move(now);
        }
        while (!looking->is_over && session.ports.clock.now() < next) {
            static_cast<void>(co_await looking->over.wait_until(session.ports.clock, next));
        }
    }
    board->finish();
}

/// Draws the screen and handles keys until exit. Returns the terminating signal, or 0.
int watch(Terminal& terminal, Board& board, TopView& view) {
    KeyReader keys;
    terminal.enter();
    bool needs_drawing = true;
    while (!board.is_finished()) {
        if (needs_drawing) {
            const ScreenSize size = Terminal::size();
            terminal.draw(screen_text(view.lines(size.width, size.height)));
        }
        const auto wake = terminal.wait(keys.is_waiting() ? kEscapeDelay : seconds(3600));
        if (wake.ended_by != 0) return wake.ended_by;
        if (wake.hung_up) return 0;
        const auto typed = wake.typed.empty() ? keys.give_up() : keys.read(wake.typed);
        for (const Key& key : typed) {
            if (!view.press(key)) return 0;
        }
        needs_drawing = wake.needs_drawing || wake.rang || !typed.empty();
        if (auto news = board.take()) {
            *news ? view.take(**std::move(news)) : view.fail(news->error());
        }
    }
    return 0;
}

port::Task<int> show(Session& session, const TopPlan* plan, Terminal* terminal, int* ended_by) {
    Board board(*terminal);
    TopView view(plan->place, plan->interval);
    Looking looking;
    session.ports.spawn.spawn(poll_cluster(looking.gate.enter(), session, plan, &board, &looking));
    // Terminal I/O blocks, so it runs off the event loop.
    co_await session.ports.spawn.offload([&] {
        *ended_by = watch(*terminal, board, view);
        terminal->leave();
    });
    looking.is_over = true;
    looking.over.notify_all();
    session.cluster.close();
    while (looking.gate.held() > 0) co_await looking.gate.left().wait();
    co_return kOk;
}

}  // namespace

int top(const Invocation& invocation) {
    const auto plan = top_plan(invocation);
    if (!plan) return tell(kUsage, plan.error());
    // The terminal must be opened before any thread starts.
    auto terminal = plan->is_json ? nullptr : Terminal::open();
    int ended_by = 0;
    const int exit_code = run_session(invocation, [&](Session& session) {
        return terminal == nullptr ? print_reports(session, &*plan)
                                   : show(session, &*plan, terminal.get(), &ended_by);
    });
    terminal.reset();
    if (ended_by != 0) end_by(ended_by);
    return exit_code;
}

}  // namespace dlog::cli
