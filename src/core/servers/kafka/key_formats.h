/// Gives a table the `key.format` of its producer (serde/cdc/key_format.h), and holds all producers
/// to it.
///
/// 1. A table without the setting has canonical keys. Its leaders watch for a batch that has
///    a *foreign* key: one of Kafka Connect, or one in the registry's wire format.
/// 2. Such a batch waits in its producer's queue. It is rejected if the table has records, whose
///    keys would change their meaning, or if its producer may not lock the other producers out.
/// 3. The node prepares the setting as a new definition. From the barrier on, the leaders append no
///    batch that was built or checked without it.
/// 4. If the table still has no records, the node commits, and the batch is checked again.
///
/// A key is foreign too if it differs from the table's format only in its schema, because the
/// source has widened it. The same steps add that schema to the format, although the table has
/// records.
///
/// A request that gives a topic another PRIMARY KEY takes the setting from a stored key.
#pragma once

#include <optional>
#include <string>

#include "access/principal.h"
#include "metadata/alter_configs.h"
#include "node/metadata_snapshot.h"
#include "port/task.h"
#include "record/reader.h"

namespace dlog::node {
struct Core;
}

namespace dlog::kafka {

/// Checks the keys of one batch that SQL has not written. Any thread may use it.
class KeyChecks {
  public:
    /// `topic` must outlive this object. `may_adopt` is false after a futile attempt.
    KeyChecks(const node::TopicView& topic, bool may_adopt)
        : topic_(topic), may_adopt_(may_adopt) {}
    [[nodiscard]] static bool are_needed(const node::TopicView& topic);

    /// Returns the reason to reject the record. Only framed keys need to be decoded.
    [[nodiscard]] std::optional<std::string> check(const record::Record& stored,
                                                   const record::Record& decoded);
    /// The first foreign key, for `adopt_key_format`. Empty if there is none.
    [[nodiscard]] const std::string& foreign_key() const { return foreign_key_; }

  private:
    const node::TopicView& topic_;
    bool may_adopt_;
    bool has_misfit_ = false;
    std::string foreign_key_;
};

/// Runs steps 2 to 4. Also succeeds, without a change, if the key only looks foreign or the format
/// has changed meanwhile. The rejection is that of the batch. `producer` is null if it has no
/// privilege to change the table.
[[nodiscard]] port::Task<metadata::Rejection> adopt_key_format(node::Core* core, TopicId topic,
                                                               std::string foreign_key,
                                                               const access::Caller* producer);

/// Adds `key.format` to the changes, if they give a PRIMARY KEY to a topic with foreign keys, or
/// replace all settings of a table that has adopted one.
[[nodiscard]] port::Task<metadata::Rejection> add_key_format(node::Core* core,
                                                             metadata::AlteredResource* resource,
                                                             bool replaces_all);

}  // namespace dlog::kafka
