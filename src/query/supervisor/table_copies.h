/// Copies of the files in which SQL keeps the rows of tables, from node to node: a fresh node need
/// not read a long topic from its beginning. Column files go the same way.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "columnar/build_request.h"
#include "columnar/copy_request.h"
#include "contract/error.h"
#include "node/core.h"
#include "port/task.h"
#include "supervisor/internal_client.h"

namespace dlog::supervisor {

/// As `contract::Log::find_copy` has it.
struct WantedCopy {
    /// The asking engine's `Rights::name`. An engine with other rights could forge rows.
    std::string rights;
    std::string topic;
    std::string topic_id;
    std::string version;
    std::int64_t least = 0;
};

/// Another node's file on its way here. Belongs to its core.
class TableCopy {
  public:
    TableCopy(node::Core& core, const InnerAccess& access, WantedCopy wanted)
        : core_(core), access_(access), wanted_(std::move(wanted)) {}

    /// Asks all nodes that live for the copy with the most records. Returns false if none has
    /// enough of them.
    [[nodiscard]] port::Task<bool> find();
    /// Returns the next piece; nothing at the end. A piece is empty if more is to come, but not
    /// yet. After `find`, one call at a time.
    [[nodiscard]] port::Task<contract::Result<std::optional<Buffer>>> next();

  private:
    /// The nodes to ask, the cheapest first.
    [[nodiscard]] std::vector<NodeId> sources() const;
    /// Brings `call` to an engine of the node. Returns nothing if none answers.
    [[nodiscard]] port::Task<std::optional<Buffer>> ask(NodeId node, Buffer call,
                                                        Duration patience) const;
    [[nodiscard]] std::unexpected<contract::Error> fail(const char* reason) const;

    node::Core& core_;
    const InnerAccess& access_;
    const WantedCopy wanted_;
    const bool is_column_file_ = columnar::parse_copy_request(wanted_.version).has_value();
    /// The file comes from this node's column builder.
    const bool is_build_ = columnar::parse_build_request(wanted_.version).has_value();
    NodeId source_;
    std::int64_t position_ = -1;  ///< how far the source has the topic's records
    std::int64_t number_ = 0;     ///< of the copy, drawn by chance
    std::int64_t size_ = 0;
    int waits_ = 0;
};

}  // namespace dlog::supervisor
