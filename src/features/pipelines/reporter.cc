#include "pipelines/reporter.h"

#include <utility>

#include "base/log.h"
#include "client/producer/transactions.h"
#include "metadata/copy_origin.h"
#include "pipelines/context.h"
#include "port/clock.h"
#include "schema/pipeline.h"

namespace dlog::pipelines {

namespace {

constexpr std::uint64_t kLinesPerSecondMax = 100;
constexpr std::size_t kLineBytesMax = 1000;
/// A deposed leader may write its status after that of its successor, who then corrects it.
constexpr Duration kStatusInterval = seconds(60);
constexpr Duration kAbortTimeout = seconds(5);

}  // namespace

std::string transactional_id_of(TopicId pipeline) {
    return std::string(schema::kPipelineIdPrefix) + metadata::topic_id_hex(pipeline);
}

Reporter::Reporter(node::Core& core, TopicId topic, std::string revision, port::StopSignal& closing)
    : core_(core),
      topic_(topic),
      revision_(std::move(revision)),
      client_(core, access::Caller{.is_owner = true}, closing, kClientId),
      window_end_(core.ports.clock.now()) {}

void Reporter::set_status(deployments::Status::Kind kind, std::string_view message) {
    deployments::Status next{kind, revision_, std::string(message.substr(0, kLineBytesMax))};
    if (next == status_) return;
    status_ = std::move(next);
    is_status_written_ = false;
}

void Reporter::log(std::string_view line) {
    const Instant now = core_.ports.clock.now();
    if (now >= window_end_) {
        window_end_ = now + seconds(1);
        lines_in_window_ = 0;
    }
    if (++lines_in_window_ <= kLinesPerSecondMax)
        lines_.emplace_back(line.substr(0, kLineBytesMax));
    if (lines_in_window_ == kLinesPerSecondMax + 1)
        lines_.emplace_back("further lines of this second are dropped");
}

port::Task<bool> Reporter::flush() {
    std::vector<deployments::KeyedValue> records;
    for (std::string& line : std::exchange(lines_, {}))
        records.push_back({deployments::log_key(line_number_++), std::move(line)});
    const Instant now = core_.ports.clock.now();
    const bool has_status = !is_status_written_ || now >= status_due_;
    if (has_status) records.push_back({std::string(deployments::kStatusKey), status_->text()});
    if (records.empty()) co_return true;
    // Another topic may have taken the name of a deleted pipeline.
    const node::TopicView* const topic = core_.view == nullptr ? nullptr : core_.view->find(topic_);
    if (topic == nullptr || topic->is_hidden()) co_return false;
    const std::string name = topic->topic->name;
    // The message may quote a record, so the node's log omits it.
    if (!is_status_written_ && is_failing())
        core_.ports.log.warn("a function or trigger has failed: see its log", {{"topic", name}});
    const auto written =
        co_await deployments::write_records(client_.cluster(), name, std::move(records));
    if (written && has_status) {
        is_status_written_ = true;
        status_due_ = now + kStatusInterval;
    }
    co_return written.has_value();
}

port::Task<void> Reporter::abort_transaction() {
    deployments::FirstFailure unused;
    client::Producer producer(client_.cluster(), {.transactional_id = transactional_id_of(topic_)},
                              unused);
    producer.start();
    // If this fails, the next attempt or the timeout aborts it.
    (void)co_await producer.transactions().initialize(core_.ports.clock.now() + kAbortTimeout);
    co_await producer.close();
}

}  // namespace dlog::pipelines
