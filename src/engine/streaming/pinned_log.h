/// The log as the statements of one refresh see it: each input as of one moment, and parts of the
/// inputs as topics of their own. Nothing can be written to it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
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

/// Any thread of a statement may read it. Only between statements it is changed.
class PinnedLog final : public contract::Log {
  public:
    using Ranges = std::vector<contract::OffsetRange>;
    using Done = contract::Result<void>;

    explicit PinnedLog(std::shared_ptr<contract::Log> log) : log_(std::move(log)) {}

    /// Forgets all topics. Until `end_planning`, statements find those of the log. Afterwards they
    /// find only these again, so a query reads nothing that its plan does not name.
    void begin_planning();
    /// Returns the topics that were found, in order of name.
    std::vector<contract::TopicPtr> end_planning();
    /// Whether one of these names means something else now. Throws.
    [[nodiscard]] bool is_outdated();

    /// Statements find the topic from now on, and see these records of it.
    void pin(const contract::TopicPtr& topic, Ranges ranges);
    /// These two show records as a topic without a key that has the columns of `topic`. They return
    /// its name, which is the same for each `slot`.
    std::string show(const std::string& slot, const contract::TopicPtr& topic, Ranges ranges);
    std::string show(const std::string& slot, const contract::TopicPtr& topic,
                     std::vector<RowImage> rows);
    /// Frees the rows that were shown.
    void hide_parts();

    contract::Result<std::vector<contract::TopicPtr>> topics() override;
    contract::Result<contract::TopicPtr> find(std::string_view name) override;
    contract::Result<bool> may_know(std::string_view name) override { return log_->may_know(name); }
    contract::Result<bool> is_granted(std::string_view user, contract::Privilege privilege,
                                    std::string_view topic) override {
        return log_->is_granted(user, privilege, topic);
    }
    contract::Result<std::vector<Ranges>> ranges(std::span<const contract::TopicPtr> topics) override;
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
    Done create(contract::NewTopic /*topic*/) override { return only_reads(); }
    Done drop(const contract::TopicPtr& /*topic*/) override { return only_reads(); }
    Done alter(const contract::TopicPtr& /*topic*/, contract::TopicChange /*change*/) override {
        return only_reads();
    }
    Done delete_before(const contract::TopicEnds& /*ends*/) override { return only_reads(); }
    Done check_create(const contract::NewTopic& /*topic*/) override { return only_reads(); }
    Done check_drop(const contract::TopicPtr& /*topic*/) override { return only_reads(); }
    Done check_alter(const contract::TopicPtr& /*topic*/, contract::TopicChange /*change*/) override {
        return only_reads();
    }
    static Done only_reads();

  private:
    class Rows;
    struct Part {
        contract::TopicPtr shown;
        contract::TopicPtr source;
        /// In order of partition and offset. Null for a range of the source.
        std::shared_ptr<const std::vector<RowImage>> rows = nullptr;
    };
    Part& part_of(const std::string& slot, const contract::TopicPtr& topic);

    const std::shared_ptr<contract::Log> log_;
    bool is_planning_ = false;
    /// By the name that a statement has asked for.
    std::map<std::string, contract::TopicPtr, std::less<>> found_;
    /// These three by the topic's name.
    std::map<std::string, contract::TopicPtr, std::less<>> pinned_;
    std::map<std::string, Ranges> ranges_;
    std::map<std::string, Part, std::less<>> parts_;
};

}  // namespace dlog::duck
