/// A run: consecutive records from one member's outbox, signed by that member.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "federation/chain/charter.h"
#include "record/reader.h"

namespace dlog::chain {

/// Limits a run's size, which bounds both its bytes and the work of validating it.
inline constexpr std::int64_t kRunSizeMax = 4 << 20;
/// A record's size is that of its decompressed contents plus these overheads.
inline constexpr std::int64_t kRecordOverhead = 64;
inline constexpr std::int64_t kHeaderOverhead = 32;
/// The end of the year 9999, where CometBFT's and SQL's times end.
inline constexpr std::int64_t kTimeMsMax = 253'402'300'799'999;

/// How far a member has forwarded its outbox. Only that member interprets it.
struct OutboxPosition {
    std::int64_t next_offset = 0;
    /// The `fingerprint_of` the record before `next_offset`, by which the member detects that its
    /// outbox was restored or recreated.
    Hash last_record = {};

    bool operator==(const OutboxPosition&) const = default;
    auto fields(this auto& self) { return std::tie(self.next_offset, self.last_record); }
};

struct RunHead {
    std::string member;
    std::int64_t sequence = 0;  ///< From 0, for each member.
    /// The id of the member's previous run, so that runs that it signed before and after a restart
    /// cannot be mixed.
    Hash previous = {};
    Hash charter = {};  ///< The hash of the charter whose rule the records satisfy.
    OutboxPosition outbox = {};
    std::int64_t record_count = 0;
    std::int64_t size = 0;
    Hash digest = {};  ///< The BLAKE3 hash of the batches.
    Signature signature = {};

    bool operator==(const RunHead&) const = default;
    auto fields(this auto& self) {
        return std::tie(self.member, self.sequence, self.previous, self.charter, self.outbox,
                        self.record_count, self.size, self.digest, self.signature);
    }

    [[nodiscard]] Hash id() const;
    [[nodiscard]] Buffer signed_bytes(const std::string& chain_id) const;
};

struct Run {
    RunHead head;
    /// Record batches with base offset 0, and without a leader epoch or a producer.
    Buffer batches = {};

    auto fields(this auto& self) { return std::tie(self.head, self.batches); }
};

/// Checks the signature, then checks the batches as a broker checks a producer's, and against the
/// charter's rule. `run.head.charter` must be the hash of `charter`.
[[nodiscard]] Result<void> verify_run(const Run& run, const Charter& charter,
                                      const std::string& chain_id, record::ReaderScratch& scratch);

/// Returns why the charter's rule or the format rejects the record, or an empty string.
[[nodiscard]] std::string find_violation(const Charter& charter, const record::Record& record);

/// Concatenates buffers.
[[nodiscard]] Buffer concatenate(const std::vector<Buffer>& parts);

/// Turns the batches of an outbox into runs. A batch whose records are all valid keeps its bytes
/// and compression.
class RunBuilder {
  public:
    struct Rejected {
        Offset offset;
        Hash fingerprint;
        std::string reason;
        Buffer batch;  ///< The record, with headers for its origin and the reason.
    };

    /// The fingerprints of records that were rejected earlier, by offset.
    using Skipped = std::map<Offset, Hash>;

    /// `skipped` records are neither added nor rejected again, whatever the rule is now.
    RunBuilder(CharterPtr charter, record::ReaderScratch& scratch, const Skipped* skipped = nullptr)
        : charter_(std::move(charter)), scratch_(scratch), skipped_(skipped) {}
    /// Returns the offset and fingerprint in a record of `Rejected::batch`.
    [[nodiscard]] static std::optional<std::pair<Offset, Hash>> origin_of(
        const record::Record& rejected);

    /// Adds the records from offset `from` on of one whole, committed data batch. Returns false if
    /// the run is full before the batch ends.
    [[nodiscard]] Result<bool> add(ByteView batch, Offset from);

    /// True until a record has been added or rejected.
    [[nodiscard]] bool is_empty() const { return head_.outbox.next_offset == 0; }
    /// The records that violate the rule or are too large.
    [[nodiscard]] const std::vector<Rejected>& rejected() const { return rejected_; }
    /// The run lacks its member, sequence, previous run and signature.
    [[nodiscard]] Run finish() const;

  private:
    [[nodiscard]] Result<bool> add_records(ByteView batch, Offset from);
    [[nodiscard]] bool has_skipped(Offset first, Offset end) const;
    [[nodiscard]] Result<void> reject(const record::Record& record, const Hash& fingerprint,
                                      std::string reason);

    CharterPtr charter_;
    record::ReaderScratch& scratch_;
    const Skipped* skipped_;
    RunHead head_;
    std::vector<Buffer> batches_;
    std::vector<Rejected> rejected_;
    std::int64_t dropped_bytes_ = 0;
};

/// The first half covers a record's offset, timestamp and key, and the second half the rest.
[[nodiscard]] Hash fingerprint_of(const record::Record& record);
/// Also true if the record has lost its value, as it does when its key is forgotten.
[[nodiscard]] bool has_fingerprint(const record::Record& record, const Hash& fingerprint);

}  // namespace dlog::chain
