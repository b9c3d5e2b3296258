/// Copies SQL table files and column files between nodes, so that a new node does not have to
/// replay a long topic from the beginning.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "contract/error.h"
#include "iceberg/columnar/build_request.h"
#include "iceberg/columnar/copy_request.h"
#include "iceberg/columnar/export_request.h"
#include "node/core.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// The arguments of `contract::Log::find_copy`.
struct WantedCopy {
    /// The requesting engine's `Privileges::name`. Files are copied only from engines with the same
    /// or full privileges, because any other engine could forge rows.
    std::string privileges;
    std::string topic;
    std::string topic_id;
    std::string version;
    std::int64_t least = 0;
};

/// A file transfer from another node. Belongs to its core.
class TableCopy {
  public:
    TableCopy(node::Core& core, const InternalAccess& access, WantedCopy wanted)
        : core_(core), access_(access), wanted_(std::move(wanted)) {}

    /// Queries all live nodes and selects the one whose file has the most records. Returns false if
    /// no file reaches the minimum, `least`.
    [[nodiscard]] port::Task<bool> find();
    /// Returns the next chunk, or nullopt at the end. An empty chunk means that the next one is not
    /// ready yet. Requires `find`. Calls must not overlap.
    [[nodiscard]] port::Task<contract::Result<std::optional<Buffer>>> next();

  private:
    /// Returns the nodes to query, cheapest first.
    [[nodiscard]] std::vector<NodeId> sources() const;
    /// Sends `call` to an engine on `node`. Returns nullopt if none responds.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask(NodeId node, Buffer call,
                                                        Duration patience) const;
    [[nodiscard]] std::unexpected<contract::Error> fail(const char* reason) const;

    node::Core& core_;
    const InternalAccess& access_;
    const WantedCopy wanted_;
    const bool is_column_file_ = columnar::parse_copy_request(wanted_.version).has_value();
    /// The file comes from this node's column builder.
    const bool is_build_ = columnar::parse_build_request(wanted_.version).has_value() ||
                           columnar::parse_export_request(wanted_.version).has_value();
    NodeId source_;
    std::int64_t position_ = -1;  ///< the offset that the source's copy has reached
    std::int64_t number_ = 0;     ///< random id of the copy
    std::int64_t size_ = 0;
    int waits_ = 0;
};

}  // namespace dlog::supervisor
