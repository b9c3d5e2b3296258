/// Cuts a mirror's tables at the last round that was complete at the snapshot, so that SQL sees
/// only states of the source (mirror/served_cuts.h).
///
/// 1. Cut the partitions as usual. That checks their definitions, and finds their start offsets.
/// 2. Cut the topic of the served cuts at the same snapshot, and read its last record. DDL deletes
///    that record before it deletes any rows, so this must follow step 1.
/// 3. Replace the ends and the excluded transactions. A visible transaction may lack its marker.
///
/// While a table is unavailable, a new snapshot is taken again for a few seconds.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "snapshots/cuts.h"

namespace dlog::supervisor {

/// The mirror has no state of the source for the table now.
inline constexpr protocol::ErrorCode kMirrorUnavailable = protocol::ErrorCode::kInvalidTxnState;
/// It no longer has one for the snapshot.
inline constexpr protocol::ErrorCode kMirrorTooOld = protocol::ErrorCode::kOffsetOutOfRange;
/// Two tables are at different snapshots of their source.
inline constexpr protocol::ErrorCode kMirrorsDiffer = protocol::ErrorCode::kInconsistentClusterId;

/// Returns the id of the topic with the served cuts, if `topic` is a mirror topic that may have
/// one.
[[nodiscard]] std::optional<TopicId> find_served_cuts(const node::MetadataSnapshot& view,
                                                      TopicId topic);

/// The state of one session, whose transaction may cut each table in a request of its own.
class MirrorCuts {
  public:
    /// Like `snapshots::find_cuts`. If a new snapshot `is_lasting`, later requests may name it.
    [[nodiscard]] port::Task<snapshots::Result<snapshots::Cuts>> find(
        node::Core* core, snapshots::CutsRequest request, bool is_lasting);

  private:
    /// A table that was read at `snapshot`.
    struct TableRead {
        HybridTime snapshot;
        TopicId served_cuts;
        std::int64_t source_time = 0;
        std::string name;
    };
    /// The first read of each recent snapshot and source.
    using TableReads = std::deque<TableRead>;

    port::Task<snapshots::Result<void>> replace_cuts(node::Core* core,
                                                     const snapshots::CutsRequest* request,
                                                     snapshots::Cuts* found, TableReads* reads);
    [[nodiscard]] static snapshots::Result<void> check_same_state(TableReads& reads,
                                                                  TableRead read);

    TableReads reads_;
    /// The last lasting snapshot, and the metadata of that time.
    HybridTime lasting_time_;
    node::MetadataPtr lasting_view_;
};

}  // namespace dlog::supervisor
