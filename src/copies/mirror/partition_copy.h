/// Keeps the copy of one partition up to date.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "client/copies.h"
#include "mirror/reader.h"
#include "mirror/sites.h"
#include "mirror/status.h"
#include "mirror/tombstones.h"
#include "mirror/writer.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::mirror {

/// The objects that all partitions of a mirror share.
struct Link {
    Link(Sites& both, bool ends)
        : sites(both),
          source(both.source),
          target(both.target),
          writer(both.target),
          tombstones(both),
          is_once(ends) {}

    Sites& sites;
    Reader source;
    Reader target;
    Writer writer;
    TombstoneCheck tombstones;
    /// Each partition ends when it has the records that the source had at its first answer.
    const bool is_once;
    std::int64_t copied_bytes = 0;
};

/// It appends only records that continue the copy. A source can lose records only through an
/// election or a restart, and these change the leader epoch of its next batch or the connection. So
/// after either, and after every failure, it compares the copy's last records with the source.
class PartitionCopy {
  public:
    struct Config {
        Place source;
        Place target;
        std::string mirror_source;
        bool is_verified = false;
    };

    PartitionCopy(Link& link, Config config);

    /// Retries after failures. With `Link::is_once` it gives up after the time of one request.
    static port::Task<void> run(port::Gate::Hold hold, std::shared_ptr<PartitionCopy> self);
    void stop() { stopping_.raise(); }

    [[nodiscard]] PartitionStatus status() const;
    /// The copy's end, if the source is known to have the same records before it.
    [[nodiscard]] std::optional<Offset> checked_end() const;
    /// Keeps the lag true while the partition cannot be read or written.
    void note_source_end(Offset end);
    /// Sets the source's delete.retention.ms.
    void set_tombstone_retention_ms(std::int64_t ms) { tombstone_retention_ms_ = ms; }
    [[nodiscard]] bool is_failing() const { return error_.has_value(); }

  private:
    /// The source's log as of the last comparison.
    struct Witness {
        std::uint64_t connection = 0;
        std::optional<LeaderEpoch> epoch = {};
    };
    /// The source had this end at this time.
    struct Mark {
        Offset end;
        Instant time;
    };

    /// Returns early, without an error, if another mirror has appended.
    port::Task<Result<void>> follow();
    port::Task<Result<Offset>> offset_after_refusal(Offset asked, Error refusal);
    port::Task<Result<void>> check(Range source);
    port::Task<Result<void>> check_tombstones(const Page* page, Instant requested_at);
    /// Returns false if another mirror has appended.
    port::Task<Result<bool>> append(const Page* page);
    port::Task<Result<void>> complete_tree();
    void note_progress(const Page& page);
    [[nodiscard]] Instant now() const;

    Link& link_;
    const Config config_;
    port::StopSignal stopping_;
    Range copy_;
    Offset source_end_ = kNoOffset;
    std::optional<Offset> goal_;
    std::optional<Witness> witness_;
    std::optional<Mark> mark_;
    Instant caught_up_at_;
    std::optional<Error> error_;
    Instant failing_since_;
    std::int64_t missed_ = 0;
    std::int64_t tombstone_retention_ms_ = 0;
    /// At this time the copy was empty or had all stable records, so it lacked no tombstone.
    std::optional<Instant> complete_at_;
    /// The source has a gap at or after this offset.
    Offset last_gap_ = kNoOffset;
    /// The copy's end when a missed tombstone was found.
    Offset stale_end_ = kNoOffset;
    bool has_unchecked_gaps_ = false;
    bool has_followed_ = false;
    bool has_diverged_ = false;
    bool may_lack_leaves_ = true;
    bool is_done_ = false;
    bool has_ended_ = false;
};

}  // namespace dlog::mirror
