/// Renews the site lease of the source's nodes, through the target and through the witness: steps
/// 1 to 3 and 6 of decisions.h.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "mirror/automatic/decisions.h"
#include "mirror/automatic/requests.h"
#include "mirror/clusters.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

class Mirror;

/// Belongs to one core, and runs once. It has no durable state, and any number may run at once.
/// Each node and each record has its own loop, so that an unreachable one delays no other. The
/// guard has its own connections, on which no request waits behind a mirror's batches.
class Guard {
  public:
    /// `mirror` may be null. Otherwise it supplies the lag, and must outlive the guard.
    Guard(const Sites& sites, const client::Cluster& witness, const Mirror* mirror);

    /// Returns after `stop`. Errors are reported through `problems`.
    [[nodiscard]] port::Task<void> run();
    void stop();

    /// Returns null until the record has been read once.
    [[nodiscard]] const ObservedRecord* target_record() const;
    [[nodiscard]] ObservedRecord witness_record() const;
    [[nodiscard]] const std::string& target_id() const { return target_id_; }
    /// Returns an empty string until the source has responded once.
    [[nodiscard]] const std::string& source_id() const { return source_id_; }
    /// Returns true if the last call to the source's controller has succeeded.
    [[nodiscard]] bool reaches_source() const { return controller().has_value(); }
    [[nodiscard]] std::vector<std::string> problems() const;

  private:
    /// The target or the witness.
    struct Voter {
        client::Cluster cluster;
        const bool is_witness;
        std::optional<ObservedRecord> observed = {};
        std::optional<Instant> renewed_at = {};
        /// Empty unless the attempts have failed since `failing_since`.
        std::string error = {};
        Instant failing_since = {};
    };
    struct Node {
        bool is_listed = true;
        std::optional<NodeLease> lease = {};  ///< The response to the last call.
        Instant requested_at = {};
        std::optional<LeaseGrant> grant = {};  ///< For the next call.
        std::string error = {};
    };

    port::Task<void> discover_nodes();
    port::Task<void> serve_node(port::Gate::Hold hold, NodeId id);
    port::Task<void> serve_voter(port::Gate::Hold hold, Voter* voter);
    port::Task<Result<void>> visit(Voter* voter);
    port::Task<Result<void>> renew(Voter* voter, RecordPlace place, StoredRecord next);
    [[nodiscard]] std::optional<ControllerSighting> controller() const;
    [[nodiscard]] Duration period() const;

    port::Clock& clock_;
    const Mirror* const mirror_;
    client::Cluster source_;
    Voter target_;
    Voter witness_;
    std::string source_id_;
    std::string source_error_;
    std::string target_id_;
    /// The source's `mirror.site.lease`, which names the witness's record while the target is down.
    std::string lease_id_;
    std::map<NodeId, Node> nodes_;
    port::StopSignal stopping_;
    port::Notifier has_grants_;
    port::Notifier has_new_node_;
    port::Gate loops_;
};

}  // namespace dlog::mirror
