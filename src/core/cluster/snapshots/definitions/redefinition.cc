#include "snapshots/definitions/redefinition.h"

#include <string>
#include <utility>
#include <vector>

#include "control/catalog_calls.h"
#include "control/controller.h"
#include "partition/hybrid_clock.h"
#include "snapshots/definitions/barrier.h"

namespace dlog::definitions {

namespace {

/// Covers an election. Meanwhile, the statements on the table wait.
constexpr Duration kRedefinitionTimeout = seconds(10);

}  // namespace

port::Task<metadata::Rejection> commit_redefinition(node::Core* core, metadata::TopicChange change,
                                                    metadata::Author author,
                                                    Precondition precondition) {
    port::Clock& clock = core->ports.clock;
    const Instant deadline = clock.now() + kRedefinitionTimeout;
    const TopicId id = change.id;
    metadata::Finish finish{.id = control::random_id(*core)};
    metadata::Prepare prepare{.id = finish.id, .topics = {}, .author = std::move(author)};
    prepare.topics.push_back(std::move(change));
    const auto prepared = co_await control::prepare_change(core, std::move(prepare), deadline);
    metadata::Rejection rejection = prepared ? metadata::Rejection{} : prepared.error();
    if (!prepared && rejection.code != protocol::ErrorCode::kRequestTimedOut) co_return rejection;
    if (prepared) {
        std::vector<coordinators::LogPlace> places;
        const node::TopicView* const topic = core->view->find(id);
        for (std::int32_t i = 0; topic != nullptr && i < topic->partition_count(); ++i) {
            places.push_back({id, PartitionId(i)});
        }
        const auto passed =
            co_await await_prepared(core, finish.id, std::move(places),
                                    [&clock, deadline] { return clock.now() >= deadline; });
        if (passed && precondition) rejection = co_await precondition();
        finish.commits = passed && rejection.code == protocol::ErrorCode::kNone;
        if (passed) {
            finish.time = core->shard.hybrid_clock().stamp(*passed);
        } else {
            rejection = {protocol::ErrorCode::kLeaderNotAvailable,
                         "The definition was not changed, because partition " +
                             std::to_string(passed.error().partition.value) + " has no leader."};
        }
    }
    // The controller finishes the changes only of nodes that have failed.
    const auto finished = co_await control::finish_change(core, finish, kNever);
    if (!finish.commits) co_return rejection;
    if (!finished) co_return finished.error();
    if (!finished->is_committed) {
        co_return metadata::Rejection{metadata::kCatalogConflict,
                                      "The controller has discarded the change."};
    }
    co_await await_finished(core, finish.id);
    co_return metadata::Rejection{};
}

}  // namespace dlog::definitions
