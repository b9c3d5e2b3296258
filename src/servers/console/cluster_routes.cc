#include "console/cluster_routes.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "http/accept.h"
#include "monitor/series.h"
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

/// A member that an event leaves out has not changed.
class ClusterStream final : public EventStream {
  public:
    ClusterStream(const Question& question, OpenStreams::Place place)
        : EventStream(question.core(), std::move(place), question.request.gone),
          watcher_(question.context.watcher),
          viewer_(question.context.viewers.find(question.caller)) {}

  private:
    Task<std::optional<Instant>> produce() override {
        const monitor::Looks looks = co_await watcher_.look();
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

    Watcher& watcher_;
    const std::shared_ptr<Viewer> viewer_;
    /// As they were sent last.
    Buffer topics_;
    Buffer groups_;
};

}  // namespace

Task<Response> tell_cluster(const Question* question) {
    const std::string* const accept = question->request.head.header("accept");
    const Shape* const shape = http::most_wanted(kShapes, accept == nullptr ? "" : *accept);
    if (shape == nullptr)
        co_return web::json_refusal(406, "There are text/event-stream and application/json.");
    if (shape->is_stream && !question->at) {
        OpenStreams::Place place = question->context.streams.enter(question->caller.principal.name);
        if (place == nullptr) co_return OpenStreams::refusal();
        co_return EventStream::respond(
            std::make_unique<ClusterStream>(*question, std::move(place)));
    }
    auto looks = co_await looks_asked(question);
    if (!looks) co_return std::move(looks).error();
    // A viewer of its own, since that of the streams may have lists of another time.
    Viewer viewer(question->core(), question->caller);
    const ClusterText& text = viewer.text_of(*looks);
    std::string json = text.head;
    json.append(as_text(text.topics.view())).append(as_text(text.groups.view())) += '}';
    if (!shape->is_stream) co_return web::json_answer(std::move(json));
    // The past does not change, so its stream has one event.
    Response response = web::json_answer("data: " + json + '\n');
    response.content_type = shape->content_type;
    co_return response;
}

Task<Response> tell_past(const Question* question) {
    auto minutes = number_asked(*question, "minutes", 30, monitor::History::kSpan.ms() / 60'000);
    if (!minutes) co_return std::move(minutes).error();
    auto looks = co_await looks_asked(question);
    if (!looks) co_return std::move(looks).error();
    const Watcher& watcher = question->context.watcher;
    const Duration step = watcher.history_pace();
    monitor::SeriesQuestion wanted{
        .until = looks->now->wall,
        .step = step,
        .step_count = static_cast<std::size_t>(*minutes * 60'000 / step.ms() + 1)};
    if (const std::string* const group = question->request.head.parameter("group"))
        wanted.group = *group;
    const monitor::History history = watcher.history();
    monitor::Sight sight = sight_of(question->core(), question->caller);
    std::string json;
    const ReadTurns::Turn turn =
        co_await question->context.turns.take(question->caller.principal.name);
    co_await question->core().ports.spawn.offload(
        [&] { json = monitor::series_json(monitor::make_series(history, wanted, sight)); });
    co_return web::json_answer(std::move(json));
}

}  // namespace dlog::console
