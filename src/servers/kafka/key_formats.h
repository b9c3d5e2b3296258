/// Gives a table the `key.format` of its producer (cdc/key_format.h), and holds all producers to
/// it.
///
/// 1. A table without the setting has canonical keys. Its leaders watch for a *foreign* key: one of
///    Kafka Connect, or one in the registry's wire format.
/// 2. Such a batch waits in its producer's queue, while the node samples the table's stored keys.
///    If they are canonical, the batch is rejected, because a row would get two keys.
/// 3. Otherwise the node commits the setting as a new definition, so that SQL transactions that
///    have used canonical keys fail. Then the batch is checked again.
///
/// A request that gives a topic its PRIMARY KEY takes the setting from such a sample too.
#pragma once

#include <optional>
#include <string>
#include <string_view>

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
    /// `topic` must outlive this object. `may_adopt` is false after step 3.
    KeyChecks(const node::TopicView& topic, bool may_adopt)
        : topic_(topic), may_adopt_(may_adopt) {}
    [[nodiscard]] static bool are_needed(const node::TopicView& topic);

    /// Returns the reason to reject the record.
    [[nodiscard]] std::optional<std::string> check(const record::Record& record);
    /// The first foreign key, for `adopt_key_format`. Empty if there is none.
    [[nodiscard]] const std::string& foreign_key() const { return foreign_key_; }

  private:
    const node::TopicView& topic_;
    const bool may_adopt_;
    std::string foreign_key_;
};

/// Runs steps 2 and 3. Also succeeds if the key only looks like a frame, or if the table has got a
/// format meanwhile. The rejection is that of the batch.
[[nodiscard]] port::Task<metadata::Rejection> adopt_key_format(node::Core* core, TopicId topic,
                                                               std::string foreign_key);

/// Adds `key.format` to the changes, if they give a PRIMARY KEY to a topic with foreign keys.
[[nodiscard]] port::Task<metadata::Rejection> add_key_format(node::Core* core,
                                                             metadata::AlteredResource* resource,
                                                             bool replaces_all);

}  // namespace dlog::kafka
