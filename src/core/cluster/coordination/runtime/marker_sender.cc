#include "coordination/runtime/marker_sender.h"

#include <utility>

#include "coordination/runtime/messages/transaction_calls.h"
#include "coordination/runtime/transaction_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/spawn.h"
#include "replicas/call_body.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::coordinators {

using coordination::transaction::Ended;
using port::Task;
using protocol::ErrorCode;

namespace {

/// A new topic may not be in this node's metadata yet. After this time, an unknown topic counts as
/// deleted.
constexpr Duration kNewsPatience = seconds(2);
/// The timeout for committing the markers of one RPC.
constexpr Duration kMarkerCommitTimeout = seconds(5);
/// The maximum number of markers per RPC.
constexpr std::size_t kMarkersMax = 5'000;

PlacedMarker placed(const LedPartition& led, const Ended& ended, TopicId topic,
                    PartitionId partition) {
    return {.topic = topic,
            .partition = partition,
            .marker = {.producer_id = ended.producer.id,
                       .producer_epoch = ended.producer.epoch,
                       .coordinator_epoch = led.epoch.value,
                       .is_commit = ended.is_commit,
                       .commit_time = ended.commit_time},
            .version = ended.client_version};
}

/// Returns true if the marker is in the partition. kInvalidProducerEpoch counts too, because a
/// newer producer epoch can write only after this transaction's marker.
bool is_written(ErrorCode error) {
    return error == ErrorCode::kNone || error == ErrorCode::kInvalidProducerEpoch;
}

}  // namespace

void MarkerSender::add(const LedPartition& led, Ended ended) {
    auto marking = std::make_shared<Marking>(Marking{
        .led = led, .ended = std::move(ended), .began = core_.ports.clock.now(), .left = 0});
    Markers markers;
    for (const auto& [topic, numbers] : marking->ended.partitions) {
        for (const std::int32_t number : numbers) {
            markers.push_back(
                {.of = marking, .added = &topic, .partition = PartitionId(number), .topic = {}});
        }
    }
    marking->left = markers.size();
    if (markers.empty()) return listener_.marked(marking->led, marking->ended);
    core_.ports.spawn.spawn(place(this, std::move(markers), Duration{}));
}

bool MarkerSender::is_needed(Marker& marker) const {
    const node::TopicView* const topic = core_.view->find(marker.added->id);
    const bool is_known = topic != nullptr && topic->has(marker.partition.value);
    marker.topic = is_known ? topic->topic->id : TopicId{};
    return is_known || core_.ports.clock.now() < marker.of->began + kNewsPatience;
}

void MarkerSender::finish(const Marker& marker) {
    Marking& marking = *marker.of;
    DLOG_ASSERT(marking.left > 0);
    if (--marking.left == 0) listener_.marked(marking.led, marking.ended);
}

Task<void> MarkerSender::place(MarkerSender* self, Markers markers, Duration pause) {
    const port::Gate::Hold hold = self->work_.enter();
    node::Core& core = self->core_;
    if (pause > Duration{}) (void)co_await self->stopping_.pause_for(core.ports.clock, pause);
    std::vector<LogPlace> places;
    std::vector<bool> are_needed;
    for (Marker& marker : markers) {
        are_needed.push_back(self->is_needed(marker));
        places.push_back({marker.topic, marker.partition});
    }
    const auto leaders = co_await find_leaders(&core, std::move(places));
    Markers leaderless;
    for (std::size_t i = 0; i < markers.size(); ++i) {
        Marker& marker = markers[i];
        if (self->stopping_.is_raised()) co_return;
        if (!self->listener_.is_coordinated(marker.of->led)) continue;
        if (!are_needed[i]) {
            self->finish(marker);
        } else if (leaders[i] && !marker.topic.is_zero()) {
            self->destinations_[*leaders[i]].waiting.push_back(std::move(marker));
        } else {
            leaderless.push_back(std::move(marker));
        }
    }
    for (auto& [node, destination] : self->destinations_) {
        if (destination.is_sending || destination.waiting.empty()) continue;
        destination.is_sending = true;
        core.ports.spawn.spawn(send_waiting(self, node));
    }
    if (!leaderless.empty())
        core.ports.spawn.spawn(place(self, std::move(leaderless), kElectionRetryPause));
}

Task<void> MarkerSender::send_waiting(MarkerSender* self, NodeId node) {
    const port::Gate::Hold hold = self->work_.enter();
    Destination& destination = self->destinations_[node];
    while (!destination.waiting.empty() && !self->stopping_.is_raised()) {
        Markers markers;
        while (!destination.waiting.empty() && markers.size() < kMarkersMax) {
            markers.push_back(std::move(destination.waiting.front()));
            destination.waiting.pop_front();
        }
        const std::vector<ErrorCode> errors = co_await self->send(node, &markers);
        Markers failed;
        for (std::size_t i = 0; i < markers.size(); ++i) {
            if (is_written(errors[i])) {
                self->finish(markers[i]);
            } else {
                failed.push_back(std::move(markers[i]));
            }
        }
        if (failed.empty()) continue;
        self->core_.ports.spawn.spawn(place(self, std::move(failed), kElectionRetryPause));
    }
    destination.is_sending = false;
}

Task<std::vector<ErrorCode>> MarkerSender::send(NodeId node, const Markers* markers) {
    std::vector<PlacedMarker> all;
    for (const Marker& one : *markers) {
        all.push_back(placed(one.of->led, one.of->ended, one.topic, one.partition));
    }
    const Instant deadline = core_.ports.clock.now() + kMarkerCommitTimeout;
    if (node == core_.config.node_id) {
        return write_markers(&core_, std::move(all), deadline);
    }
    return send_markers_call(&core_, node, std::move(all), deadline);
}

Task<void> MarkerSender::stop() {
    stopping_.raise();
    while (work_.held() > 0) co_await work_.left().wait();
}

}  // namespace dlog::coordinators
