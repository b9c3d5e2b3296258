/// Keeps live views up to date. The node that leads a view's partition has a session in the name of
/// the view's owner, in which one statement refreshes the view without end.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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

/// Two nodes may keep the same view during a failover. That is safe, because the log refuses an
/// outdated refresh. Belongs to the first core. Its arguments outlive it.
class ViewKeeper {
  public:
    ViewKeeper(node::Core& first, const InnerAccess& access, Service& service)
        : core_(first), access_(access), service_(service) {}
    ViewKeeper(const ViewKeeper&) = delete;
    ViewKeeper& operator=(const ViewKeeper&) = delete;

    /// One of the two is null for a topic that was created or deleted.
    void note_change(const node::TopicView* before, const node::TopicView* after);
    /// Topics or rules have changed, so a broken view may work again.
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
        /// The present attempt has refreshed the view.
        bool has_refreshed = false;
        /// For the group that shows the lag. The newest wait here while others are sent.
        std::vector<client::CommittedOffset> untold = {};
        bool is_telling = false;
        bool is_clearing = false;  ///< The setting with its error is being removed.
    };
    using KeptPtr = std::shared_ptr<Kept>;

    [[nodiscard]] bool leads(TopicId view) const;
    [[nodiscard]] std::string_view setting(const Kept& kept, std::string_view name) const;
    static void let_go(Kept& kept);
    [[nodiscard]] client::Cluster& cluster();

    [[nodiscard]] port::Task<void> keep(KeptPtr kept);
    /// Adds the setting that views of earlier versions lack.
    [[nodiscard]] port::Task<void> retain_tombstones(KeptPtr kept);
    /// Notes in the view's group that it waits for the engine. Returns false if that has failed.
    [[nodiscard]] port::Task<bool> show_waiting(KeptPtr kept);
    /// Runs one session, and returns why it has ended.
    [[nodiscard]] port::Task<wire::Error> attempt(KeptPtr kept);
    /// Takes the lines in which the statement says how far it is.
    void note_progress(const KeptPtr& kept, std::string_view lines);
    [[nodiscard]] port::Task<void> tell_progress(KeptPtr kept);
    /// An empty reason removes the setting.
    [[nodiscard]] port::Task<void> show_error(KeptPtr kept, std::string reason);
    /// Aborts the transactions that other nodes have left open in the view.
    [[nodiscard]] port::Task<void> end_transactions(std::string view);

    node::Core& core_;
    const InnerAccess& access_;
    Service& service_;
    std::set<TopicId> views_;  ///< of the whole cluster
    std::map<TopicId, KeptPtr> kept_;
    std::unique_ptr<InnerClient> client_;  ///< made when first needed
    port::Gate work_;
    port::Notifier changed_;
    bool is_stopping_ = false;
};

}  // namespace dlog::supervisor
