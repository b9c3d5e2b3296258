/// Makes the topics of a site that has led into copies of the site that leads now.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "mirror/sites.h"
#include "mirror/survey.h"
#include "port/task.h"

namespace dlog::mirror {

/// A partition of the target that is not the beginning of the source's.
struct OwnRecords {
    std::int32_t partition = 0;
    /// The sites agree before this offset.
    Offset agreed;
    /// The records from there on, and earlier ones of transactions that only the source has
    /// aborted. Markers and records that the target has aborted do not count.
    std::int64_t count = 0;
    /// If false, the source may have had some of them, and has compacted or deleted them.
    bool is_certain = true;
};

struct DivergedTopic {
    std::string name;
    std::vector<OwnRecords> partitions;
    /// The target's topic that has the records now. Empty if none were saved.
    std::string saved_in = {};
};

struct Rejoined {
    /// The topics that have become copies with the records that they had.
    std::vector<std::string> converted;
    std::vector<DivergedTopic> diverged;
};

/// The target is the old site. A log cannot be cut back, so a topic with records of its own cannot
/// follow. With `saves` these records go to a topic beside it, and it is deleted for a mirror to
/// copy it anew. Without `saves` it stays, and if that is clear from the start, no topic changes.
/// It is safe to repeat.
[[nodiscard]] port::Task<Result<Rejoined>> rejoin(Sites& sites, Selection selection, bool saves);

}  // namespace dlog::mirror
