/// Keeps live views up to date. The leader of a view's partition opens a session as the view's
/// owner, in which one long-running statement refreshes the view continuously.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "client/admin/groups.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/internal_client.h"
#include "supervisor/service.h"
#include "wire/error.h"

namespace dlog::supervisor {

/// Describes the error of a refresh. The view's readers may lack access to its inputs, so this
/// omits any message that could quote a value.
[[nodiscard]] std::string reason_for_readers(const wire::Error& error);

/// Two nodes may refresh the same view during a failover. That is safe, because a refresh is a
/// conditional write that fails if it is outdated. Belongs to the first core. The constructor
/// arguments must outlive it.
class ViewRefresher {
  public:
    ViewRefresher(node::Core& first, const InternalAccess& access, Service& service)
        : core_(first), access_(access), service_(service) {}
    ViewRefresher(const ViewRefresher&) = delete;
    ViewRefresher& operator=(const ViewRefresher&) = delete;

    /// `before` is null for a created topic, and `after` for a deleted one.
    void note_change(const node::TopicView* before, const node::TopicView* after);
    /// Called when topics or ACLs change, because a broken view may then work again.
    void wake();
    /// Returns after `interrupt`, when all sessions are closed.
    [[nodiscard]] port::Task<void> run();
    void interrupt();
    void measure(node::MetricSums& sums) const;

  private:
    struct Kept {
        TopicId id;
        std::string name;
        Session* session = nullptr;  ///< null between two attempts
        bool is_wanted = true;
        /// The current attempt has refreshed the view.
        bool has_refreshed = false;
        /// The latest input offsets, still to be committed to the consumer group that tracks the
        /// view's lag. They wait here while another commit is in flight.
        std::vector<client::CommittedOffset> untold = {};
        bool is_telling = false;
        /// The number of records that have failed the query, as of the last report.
        std::int64_t errors = 0;
        /// The topic setting that holds the view's last error is being removed.
        bool is_clearing = false;
    };
    using KeptPtr = std::shared_ptr<Kept>;

    [[nodiscard]] bool leads(TopicId view) const;
    /// False once the view is renamed or dropped. Its refresh statement names it.
    [[nodiscard]] bool has_its_name(const Kept& kept) const;
    [[nodiscard]] const node::TopicView* find(const Kept& kept) const;
    [[nodiscard]] schema::LiveQuery query_of(const Kept& kept) const;
    [[nodiscard]] std::string_view shown_error(const Kept& kept) const;
    static void let_go(Kept& kept);
    [[nodiscard]] client::Cluster& cluster();

    [[nodiscard]] port::Task<void> keep(KeptPtr kept);
    /// Records that the view is waiting for the engine, in the offset metadata of the consumer
    /// group that tracks its lag. Returns false on failure.
    [[nodiscard]] port::Task<bool> show_waiting(KeptPtr kept);
    /// Runs one session, and returns why it has ended.
    [[nodiscard]] port::Task<wire::Error> attempt(KeptPtr kept);
    /// Parses the statement's progress output.
    void note_progress(const KeptPtr& kept, std::string_view lines);
    [[nodiscard]] port::Task<void> commit_progress(KeptPtr kept);
    /// Stores `reason` in the topic setting that holds the view's last error. An empty reason
    /// removes the setting.
    [[nodiscard]] port::Task<void> show_error(KeptPtr kept, std::string reason);

    node::Core& core_;
    const InternalAccess& access_;
    Service& service_;
    std::set<TopicId> views_;  ///< all live views in the cluster
    std::map<TopicId, KeptPtr> kept_;
    std::unique_ptr<InternalClient> client_;  ///< created lazily
    port::Gate work_;
    port::Notifier changed_;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
