/// A topic of the target cluster whose records are `JournalEntry`s
/// (docs/formats/mirror-journal.md). Each append names the end offset that it expects, so of two
/// processes only one can continue.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "client/copies.h"
#include "client/mirror_journal.h"
#include "mirror/leaders.h"
#include "mirror/reader.h"
#include "mirror/writer.h"
#include "port/task.h"

namespace dlog::mirror {

/// The retriable error for a topic that another process has written to.
[[nodiscard]] Error changed_by_other();

/// Belongs to one core. Calls must not overlap.
class JournalTopic {
  public:
    /// Both `reader` and `writer` are connected to the target.
    JournalTopic(Reader& reader, Writer& writer, std::string name, std::string_view source_cluster);

    [[nodiscard]] const std::string& name() const { return place_.topic; }
    /// These two are as of the last successful call.
    [[nodiscard]] TopicId id() const { return place_.id; }
    [[nodiscard]] Range range() const { return range_; }
    /// True if another process has written to the topic since it was last located.
    [[nodiscard]] bool is_contended() const { return is_contended_; }

    /// Succeeds if the topic exists already.
    [[nodiscard]] port::Task<Result<void>> create(std::int16_t replication_factor,
                                                  Duration segment_age);
    /// Like `create`, with at least three replicas, and fewer only if the cluster has no more
    /// nodes.
    [[nodiscard]] port::Task<Result<void>> create_replicated(std::int16_t replication_factor,
                                                             Duration segment_age);
    /// True if the topic exists, and the user may describe it. Needs no privilege.
    [[nodiscard]] port::Task<Result<bool>> is_listed();
    /// Reads the topic's id and `range()`. Call it before the functions below.
    [[nodiscard]] port::Task<Result<void>> locate();
    /// Returns at least one batch. Fails with a retriable error if another process has deleted it.
    [[nodiscard]] port::Task<Result<Page>> read(Offset from, ReadKind kind);
    /// Returns nothing if the record is a staged append.
    [[nodiscard]] port::Task<Result<std::optional<client::RoundCommit>>> read_round(Offset offset);
    /// Appends one batch, and then deletes the records before `start`.
    [[nodiscard]] port::Task<Result<void>> write(std::vector<Buffer> entries,
                                                 Offset start = kNoOffset);
    [[nodiscard]] port::Task<Result<void>> delete_before(Offset start);
    /// Adds the topic's name, and advice.
    [[nodiscard]] Error error_of(Error cause) const;

  private:
    port::Task<Result<void>> append(client::CopyAppend append);

    Reader& reader_;
    Writer& writer_;
    const std::string mirror_source_;
    Place place_;
    Range range_;
    bool is_contended_ = false;
};

}  // namespace dlog::mirror
