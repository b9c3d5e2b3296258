/// A read-only snapshot of the log for the statements of one refresh. It pins each input to fixed
/// offsets, and exposes parts of the inputs as virtual topics.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "contract/log.h"

namespace dlog::duck {

/// A row of a keyed table, with all its columns in a JSON object.
struct RowImage {
    std::string key;
    std::string value;
    std::int32_t partition = 0;
    std::int64_t offset = 0;
    std::int64_t timestamp_ms = 0;
};

struct SourceRecord {
    std::string topic;
    std::int32_t partition = 0;
    std::int64_t offset = 0;

    auto operator<=>(const SourceRecord&) const = default;
};

/// Any thread of a statement may read it. It may be modified only between statements.
class PinnedLog final : public contract::Log {
  public:
    using Ranges = std::vector<contract::OffsetRange>;
    using Done = contract::Result<void>;

    explicit PinnedLog(std::shared_ptr<contract::Log> log) : log_(std::move(log)) {}

    /// Clears all topics. Until `end_planning`, statements can find any topic of the log.
    /// Afterwards they find only the topics found in between, so a query reads nothing that its
    /// plan does not name.
    void begin_planning();
    /// Returns the topics that were found, in order of name.
    std::vector<contract::TopicPtr> end_planning();
    /// Notes that the planned query has an AT clause of its own.
    void note_time_travel() { has_time_travel_ = true; }
    /// Whether any of the planned topics has been dropped or redefined. Throws on error.
    [[nodiscard]] bool is_outdated();

    /// From now on, a scan fails with 72000 if its records are deleted before it reads them.
    void require_complete_reads() { requires_complete_reads_ = true; }

    /// Any thread of a statement may call it, and it may throw.
    using UnknownSchema = std::function<void(SourceRecord, std::int32_t schema_id)>;
    /// Reports each record of a log with columns whose schema id is not a version of its subject.
    /// Null ends that.
    void on_unknown_schema(UnknownSchema report) { on_unknown_schema_ = std::move(report); }

    /// Makes the topic visible to statements, limited to these offset ranges.
    void pin(const contract::TopicPtr& topic, Ranges ranges);
    /// Both overloads expose records as a virtual topic with the columns of `topic` and no primary
    /// key. They return its name, which depends only on `slot`. The topic omits the records that
    /// `except` shows, which is empty or has a range for each partition.
    std::string show(const std::string& slot, const contract::TopicPtr& topic, Ranges ranges,
                     Ranges except = {});
    std::string show(const std::string& slot, const contract::TopicPtr& topic,
                     std::vector<RowImage> rows);
    /// Returns the real topic of a virtual one, and any other topic unchanged.
    [[nodiscard]] contract::TopicPtr source_of(const contract::TopicPtr& topic) const;
    /// Frees the rows that were passed to `show`.
    void hide_parts();

    contract::Result<std::vector<contract::TopicPtr>> topics() override;
    contract::Result<contract::TopicPtr> find(std::string_view name) override;
    /// A plan has one definition of each topic, so this fails if that would misread earlier rows.
    contract::Result<contract::TopicPtr> find_at(std::string_view name,
                                                 std::int64_t time_ns) override;
    contract::Result<bool> may_know(std::string_view name) override { return log_->may_know(name); }
    contract::Result<bool> is_granted(std::string_view user, contract::Privilege privilege,
                                      std::string_view topic) override {
        return log_->is_granted(user, privilege, topic);
    }
    contract::Result<std::vector<Ranges>> ranges(
        std::span<const contract::TopicPtr> topics) override;
    contract::Result<contract::SnapshotRanges> ranges_at(
        std::span<const contract::TopicPtr> topics,
        const std::optional<contract::Snapshot>& snapshot) override;
    /// Not pinned, because a row store calls it to notice a concurrent compaction. Only point
    /// statements read at such a cut, and a live session runs none.
    contract::Result<contract::OffsetRange> range_of(const contract::TopicPtr& topic,
                                                     std::int32_t partition) override {
        return log_->range_of(topic, partition);
    }
    contract::Result<std::vector<std::int64_t>> first_at(const contract::TopicPtr& topic,
                                                         std::int64_t timestamp_ms) override;
    std::unique_ptr<contract::Cursor> read(contract::Scan scan) override;
    contract::Result<bool> still_has(const contract::TopicPtr& topic, std::int32_t partition,
                                     const contract::ReadMark& read) override;
    std::unique_ptr<contract::TableCopy> find_copy(const contract::TopicPtr& topic,
                                                   const std::string& version,
                                                   std::int64_t least) override;
    void charge(std::int64_t bytes) override { log_->charge(bytes); }

    std::unique_ptr<contract::Writer> write() override;
    Done create(contract::NewTopic /*topic*/) override { return read_only_error(); }
    Done drop(const contract::TopicPtr& /*topic*/) override { return read_only_error(); }
    Done alter(const contract::TopicPtr& /*topic*/, contract::TopicChange /*change*/) override {
        return read_only_error();
    }
    Done delete_before(const contract::TopicEnds& /*ends*/) override { return read_only_error(); }
    Done check_create(const contract::NewTopic& /*topic*/) override { return read_only_error(); }
    Done check_drop(const contract::TopicPtr& /*topic*/) override { return read_only_error(); }
    Done check_alter(const contract::TopicPtr& /*topic*/,
                     contract::TopicChange /*change*/) override {
        return read_only_error();
    }
    static Done read_only_error();

  private:
    class Rows;
    struct Part {
        contract::TopicPtr shown;
        contract::TopicPtr source;
        /// The virtual topic's rows, in order of partition and offset. Null if it is an offset
        /// range of the real topic.
        std::shared_ptr<const std::vector<RowImage>> rows = nullptr;
        Ranges except = {};
    };
    Part& part_of(const std::string& slot, const contract::TopicPtr& topic);
    std::unique_ptr<contract::Cursor> read_source(const contract::Scan& scan);

    const std::shared_ptr<contract::Log> log_;
    bool is_planning_ = false;
    bool has_time_travel_ = false;
    bool requires_complete_reads_ = false;
    UnknownSchema on_unknown_schema_;
    /// Keyed by the name that a statement looked up.
    std::map<std::string, contract::TopicPtr, std::less<>> found_;
    /// These three maps are keyed by topic name.
    std::map<std::string, contract::TopicPtr, std::less<>> pinned_;
    std::map<std::string, Ranges> ranges_;
    std::map<std::string, Part, std::less<>> parts_;
};

}  // namespace dlog::duck
