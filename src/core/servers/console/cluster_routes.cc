#include "console/cluster_routes.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/tenant.h"
#include "autopilot/status.h"
#include "console/monitor/series.h"
#include "http/accept.h"
#include "port/spawn.h"
#include "web/json_response.h"

namespace dlog::console {

using http::Response;
using port::Task;

namespace {

struct Shape {
    std::string_view content_type;
    bool is_stream = false;
};
constexpr Shape kShapes[] = {{"text/event-stream", true}, {"application/json", false}};

/// Streams cluster snapshots. An event omits the topic and group lists if they are unchanged.
class ClusterStream final : public EventStream {
  public:
    ClusterStream(const Request& request, OpenStreams::Place place)
        : EventStream(request.core(), std::move(place), request.message.gone),
          watcher_(request.context.watcher),
          viewer_(request.context.viewers.find(request.caller)) {}

  private:
    Task<std::optional<Instant>> produce() override {
        const monitor::Snapshots looks = co_await watcher_.look();
        const ClusterText& text = viewer_->text_of(looks);
        begin_event(text.head);
        add_if_new(text.topics, topics_);
        add_if_new(text.groups, groups_);
        end_event("}");
        co_return looks.now->at + watcher_.pace();
    }

    void add_if_new(const Buffer& member, Buffer& sent) {
        if (member.shares_block_with(sent)) return;
        sent = member;
        add(member);
    }

    SnapshotPoller& watcher_;
    const std::shared_ptr<Viewer> viewer_;
    /// The topic and group lists that were last sent.
    Buffer topics_;
    Buffer groups_;
};

}  // namespace

Task<Response> get_cluster(const Request* request) {
    const std::string* const accept = request->message.head.header("accept");
    const Shape* const shape = http::most_preferred(kShapes, accept == nullptr ? "" : *accept);
    if (shape == nullptr)
        co_return web::json_rejection(406, "Accept must be text/event-stream or application/json.");
    if (shape->is_stream && !request->at) {
        OpenStreams::Place place =
            request->context.streams.enter(access::charged_user(request->caller.principal.name));
        if (place == nullptr) co_return OpenStreams::rejection();
        co_return EventStream::respond(std::make_unique<ClusterStream>(*request, std::move(place)));
    }
    auto looks = co_await looks_asked(request);
    if (!looks) co_return std::move(looks).error();
    // Use a separate `Viewer`, because the user's shared one may have cached topic and group lists
    // from another point in time.
    Viewer viewer(request->core(), request->caller);
    const ClusterText& text = viewer.text_of(*looks);
    std::string json = text.head;
    json.append(as_text(text.topics.view())).append(as_text(text.groups.view())) += '}';
    if (!shape->is_stream) co_return web::json_response(std::move(json));
    // A historical snapshot never changes, so its stream has a single event.
    Response response = web::json_response("data: " + json + '\n');
    response.content_type = shape->content_type;
    co_return response;
}

Task<Response> get_autopilot(const Request* request) {
    constexpr std::int64_t kDecisions = 100;
    if (request->at) {
        co_return web::json_rejection(400, "The autopilot's status has no history.",
                                      "Omit the parameter at.");
    }
    const auto entries =
        co_await autopilot::describe(&request->core(), request->caller, kDecisions);
    if (entries) co_return web::json_response(planner::status_json(*entries));
    co_return web::rejection_of(
        client::broker_error(entries.error().code, entries.error().message));
}

Task<Response> get_history(const Request* request) {
    auto minutes = int_parameter(*request, "minutes", 30, monitor::History::kSpan.ms() / 60'000);
    if (!minutes) co_return std::move(minutes).error();
    auto looks = co_await looks_asked(request);
    if (!looks) co_return std::move(looks).error();
    const SnapshotPoller& watcher = request->context.watcher;
    const Duration step = watcher.history_pace();
    monitor::SeriesQuery wanted{
        .until = looks->now->wall,
        .step = step,
        .step_count = static_cast<std::size_t>(*minutes * 60'000 / step.ms() + 1)};
    if (const std::string* const group = request->message.head.parameter("group"))
        wanted.group = *group;
    const monitor::History history = watcher.history();
    monitor::VisibleScope scope = scope_of(request->core(), request->caller);
    std::string json;
    const ReadTurns::Turn turn =
        co_await request->context.turns.take(access::charged_user(request->caller.principal.name));
    co_await request->core().ports.spawn.offload(
        [&] { json = monitor::series_json(monitor::make_series(history, wanted, scope)); });
    co_return web::json_response(std::move(json));
}

}  // namespace dlog::console
