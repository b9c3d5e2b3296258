#include "remote/remote_writer.h"

#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/sqlstate.h"
#include "remote/registry_tables.h"
#include "remote/request.h"
#include "serde/cdc/table_format.h"
#include "serde/decoding/table_keys.h"
#include "wire/ipc/log_messages.h"

namespace dlog::remote {

namespace {

/// The bytes that fit into one batch under Kafka's default for max.message.bytes.
constexpr std::size_t kBatchMax = 512 << 10;

std::size_t bytes_in(const contract::NewRecord& record) {
    constexpr std::size_t kFrame = 64;
    std::size_t bytes = kFrame;
    if (record.key) bytes += record.key->size();
    if (record.value) bytes += record.value->size();
    for (const auto& [name, value] : record.headers) {
        bytes += name.size() + (value ? value->size() : 0);
    }
    return bytes;
}

/// Gives a row's key the spelling of the table's connector.
contract::Result<void> apply_table_format(contract::NewRecord& record) {
    const contract::Topic& topic = *record.topic;
    if (topic.cdc->has_events && record.value) {
        return contract::fail(
            sqlstate::kFeatureNotSupported,
            "cannot write rows to \"" + topic.name + "\", which has format=debezium",
            "Change the rows in the source database. Add a column without a default, and widen one "
            "with dlog topic alter.");
    }
    if (!topic.cdc->keys || !record.key) return {};
    auto stored = decoding::stored_key(*topic.cdc->keys, topic.subjects.schemas.get(), *record.key);
    if (!stored) {
        return contract::fail(
            sqlstate::kInvalidParameterValue,
            "the primary key of a row cannot be written in the key.format of \"" + topic.name + '"',
            "A time or a decimal may have more digits than that format.");
    }
    record.key = std::move(stored);
    return {};
}

class RemoteWriter final : public contract::Writer {
  public:
    RemoteWriter(NodeLink& link, std::int64_t session, std::int64_t number, WriterHooks hooks)
        : link_(link), session_(session), number_(number), hooks_(std::move(hooks)) {}
    RemoteWriter(const RemoteWriter&) = delete;
    RemoteWriter& operator=(const RemoteWriter&) = delete;
    ~RemoteWriter() override {
        if (!is_open_) return;
        ipc::EndWrite end;
        end.writer = number_;
        // Abort now, because an open transaction hides all later records from Kafka consumers.
        (void)ask<ipc::Done>(link_, session_, end);
    }

    contract::Result<void> add(std::vector<contract::NewRecord> records) override {
        contract::TopicPtr checked;
        for (contract::NewRecord& record : records) {
            if (record.topic != checked) {
                DLOG_TRY(check(*record.topic));
                checked = record.topic;
            }
            if (record.topic->cdc) DLOG_TRY(apply_table_format(record));
            if (record.topic->subjects.schemas) DLOG_TRY(encode(record));
            // The commit keeps a record, whose timestamp is above all that the transaction read.
            if (held_bytes_ > kBatchMax) DLOG_TRY(send_held(false));
            held_bytes_ += bytes_in(record);
            held_.push_back(std::move(record));
        }
        return {};
    }

    contract::Result<void> change_catalog(std::vector<contract::CatalogChange> changes) override {
        changes_ = std::move(changes);
        return {};
    }

    contract::Result<void> change_access(std::int32_t count) override {
        access_count_ = count;
        return {};
    }

    contract::Result<void> commit() override {
        if (!is_open_ && held_.empty() && !changes_metadata()) return {};
        return send_held(true);
    }

    contract::Result<void> commit_if_unchanged(std::span<const contract::TopicEnds> read) override {
        return send_held(true, read);
    }

    std::span<const contract::Appended> appended() const override { return appended_; }

  private:
    bool changes_metadata() const { return !changes_.empty() || access_count_ > 0; }

    /// Checks write access early, so that the statement fails rather than the commit.
    contract::Result<void> check(const contract::Topic& topic) {
        if (checked_.contains(topic.address())) return {};
        // An open transaction must not write the format that a registration has replaced.
        if (hooks_.has_new_schemas(topic)) {
            hooks_.forget_topics();
            return std::unexpected(contract::outdated_definition(topic.name));
        }
        if (hooks_.may_write(topic)) {
            checked_.insert(topic.address());
            return {};
        }
        ipc::CheckWrite question;
        question.topic = topic.address();
        DLOG_TRY(ask<ipc::Done>(link_, session_, question));
        checked_.insert(topic.address());
        return {};
    }

    contract::Result<void> encode(contract::NewRecord& record) {
        if (!encoder_ || encoder_->topic() != record.topic) {
            encoder_.emplace(record.topic);
            encoded_ids_.insert(record.topic->id);
        }
        return encoder_->encode(record);
    }

    /// The records have their table's committed format, and would be misread under another.
    contract::Result<void> check_formats_kept() const {
        for (const contract::CatalogChange& change : changes_) {
            if (!checked_.contains(change.topic->address())) continue;
            for (const std::string_view name : {cdc::kFormatSetting, cdc::kKeyFormatSetting,
                                                cdc::kTimeUnitSetting, cdc::kDecimalsSetting}) {
                if (!change.alteration.settings.contains(std::string(name))) continue;
                return contract::fail(sqlstate::kFeatureNotSupported,
                                      "a transaction cannot both write to \"" + change.topic->name +
                                          "\" and change its " + std::string(name),
                                      "Commit the ALTER TABLE first.");
            }
        }
        return {};
    }

    contract::Result<void> send_held(bool is_commit,
                                     std::span<const contract::TopicEnds> read = {}) {
        DLOG_TRY(check_formats_kept());
        ipc::WriteRecords message = ipc::to_message(held_);
        message.writer = number_;
        message.is_commit = is_commit;
        message.access_count = access_count_;
        for (const auto& [topic, ends] : read) {
            message.unchanged.push_back({.name = topic->address(),
                                         .id = topic->id,
                                         .ends = ends,
                                         .version = topic->version});
        }
        for (contract::CatalogChange& change : changes_) ipc::add_change(message, change);
        std::optional<contract::Result<void>> outcome;
        if (const auto acquire = std::exchange(hooks_.acquire_lock, {})) {
            if (is_commit && read.empty()) outcome = commit_with_lock(message);
            if (!outcome) DLOG_TRY(acquire());
        }
        is_open_ = true;
        auto done = outcome ? *std::move(outcome) : send(std::move(message));
        held_.clear();
        held_bytes_ = 0;
        // The node closes the writer after a commit.
        if (is_commit) is_open_ = false;
        if (!done || !changes_.empty()) hooks_.forget_topics();
        return done;
    }

    /// Returns nothing if the commit has not been attempted, and still needs its lock.
    std::optional<contract::Result<void>> commit_with_lock(ipc::WriteRecords message) {
        if (held_.size() != 1 || !held_[0].key || !held_[0].expected || changes_metadata())
            return std::nullopt;
        message.locks_row = true;
        auto response = ask<ipc::Appended>(link_, session_, std::move(message));
        if (!response) return std::unexpected(std::move(response).error());
        if (response->message.is_declined) return std::nullopt;
        note_appended(response->message);
        return contract::Result<void>();
    }

    contract::Result<void> send(ipc::WriteRecords message) {
        DLOG_TRY_ASSIGN(auto response, ask<ipc::Appended>(link_, session_, std::move(message)));
        note_appended(response.message);
        return {};
    }

    void note_appended(ipc::Appended& response) {
        for (auto& run : response.runs) {
            // A schema adds the defaults of undeclared fields, so the row must be read back.
            if (encoded_ids_.contains(run.topic_id)) continue;
            appended_.push_back({.topic_id = std::move(run.topic_id),
                                 .partition = run.partition,
                                 .first = run.first,
                                 .epoch = run.epoch,
                                 .positions = std::move(run.positions),
                                 .timestamps_ms = std::move(run.timestamps_ms)});
            if (run.marker >= 0) appended_.back().marker = run.marker;
        }
    }

    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t number_;
    WriterHooks hooks_;
    std::set<std::string> checked_;
    std::optional<RowEncoder> encoder_;
    std::set<std::string> encoded_ids_;
    std::vector<contract::NewRecord> held_;
    std::size_t held_bytes_ = 0;
    std::vector<contract::CatalogChange> changes_;
    std::int32_t access_count_ = 0;
    std::vector<contract::Appended> appended_;
    bool is_open_ = false;  ///< The node has an open writer with this id.
};

}  // namespace

std::unique_ptr<contract::Writer> open_writer(NodeLink& link, std::int64_t session,
                                              std::int64_t number, WriterHooks hooks) {
    return std::make_unique<RemoteWriter>(link, session, number, std::move(hooks));
}

}  // namespace dlog::remote
