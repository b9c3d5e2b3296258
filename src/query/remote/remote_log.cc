#include "remote/remote_log.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/bytes.h"
#include "base/result.h"
#include "channel/log_messages.h"
#include "remote/ask.h"
#include "remote/remote_cursor.h"
#include "remote/remote_writer.h"

namespace dlog::remote {

namespace {

/// Topics that a session remembers.
constexpr std::size_t kKnownMost = 1000;

/// Another node's file, piece by piece.
class RemoteCopy final : public engine::TableCopy {
  public:
    RemoteCopy(NodeLink& link, std::int64_t session, std::int64_t number)
        : link_(link), session_(session), number_(number) {}
    RemoteCopy(const RemoteCopy&) = delete;
    RemoteCopy& operator=(const RemoteCopy&) = delete;
    ~RemoteCopy() override {
        channel::EndCopy end;
        end.copy = number_;
        link_.tell(session_, end);
    }

    engine::Result<std::optional<std::string_view>> next() override {
        channel::ReadCopy question;
        question.copy = number_;
        DLOG_TRY_ASSIGN(Told<channel::CopyPiece> told,
                        ask<channel::CopyPiece>(link_, session_, question));
        if (told.message.is_end) return std::nullopt;
        piece_ = std::move(told.payload);
        return as_text(piece_.view());
    }

  private:
    NodeLink& link_;
    const std::int64_t session_;
    const std::int64_t number_;
    Buffer piece_;
};

engine::Result<void> ask_create(NodeLink& link, std::int64_t session, const engine::NewTopic& topic,
                                bool is_check) {
    const std::string schema =
        topic.fields.empty() ? std::string() : channel::schema_text(topic.fields);
    channel::CreateTopic question;
    question.is_check = is_check;
    question.name = topic.name;
    question.schema = as_bytes(schema);
    for (const auto& [name, value] : topic.settings) question.settings.push_back({name, value});
    DLOG_TRY(ask<channel::Done>(link, session, question));
    return {};
}

engine::Result<void> ask_drop(NodeLink& link, std::int64_t session, const engine::Topic& topic,
                              bool is_check) {
    channel::DropTopic question;
    question.is_check = is_check;
    question.name = topic.name;
    DLOG_TRY(ask<channel::Done>(link, session, question));
    return {};
}

engine::Result<void> ask_alter(NodeLink& link, std::int64_t session, const engine::Topic& topic,
                               engine::TopicChange change, bool is_check) {
    if (change.fields) change.settings["schema"] = channel::schema_text(*change.fields);
    channel::AlterTopic question;
    question.is_check = is_check;
    question.topic = topic.name;
    for (const auto& [name, value] : change.settings)
        question.settings.push_back({name, as_bytes(value)});
    DLOG_TRY(ask<channel::Done>(link, session, question));
    return {};
}

}  // namespace

engine::Result<std::vector<engine::TopicPtr>> RemoteLog::topics() {
    DLOG_TRY_ASSIGN(const auto told,
                    ask<channel::TopicList>(link_, session_, channel::ListTopics()));
    is_metered_ = told.message.is_metered;
    std::vector<engine::TopicPtr> topics;
    for (const auto& topic : told.message.topics) topics.push_back(channel::topic_in(topic));
    return topics;
}

std::optional<RemoteLog::KnownTopic> RemoteLog::known(std::string_view name) {
    const std::lock_guard lock(mutex_);
    const auto found = known_.find(name);
    if (found == known_.end() || found->second.version != trusted_version_) return std::nullopt;
    return found->second;
}

engine::Result<engine::TopicPtr> RemoteLog::find(std::string_view name) {
    if (const auto topic = known(name)) return topic->topic;
    channel::FindTopic question;
    question.name = name;
    DLOG_TRY_ASSIGN(const auto told, ask<channel::TopicList>(link_, session_, question));
    is_metered_ = told.message.is_metered;
    if (told.message.topics.empty()) return nullptr;
    const engine::TopicPtr topic = channel::topic_in(told.message.topics.front());
    const std::lock_guard lock(mutex_);
    // Values can become unreadable without a new version.
    if (known_.size() >= kKnownMost || !topic->secrecy.empty()) known_.clear();
    if (topic->secrecy.empty()) {
        known_.insert_or_assign(std::string(name),
                                KnownTopic{.version = told.message.version,
                                           .topic = topic,
                                           .is_writable = told.message.topics.front().is_writable});
    }
    return topic;
}

engine::Result<bool> RemoteLog::may_know(std::string_view name) {
    channel::MayKnow question;
    question.name = name;
    DLOG_TRY_ASSIGN(const auto told, ask<channel::Truth>(link_, session_, question));
    return told.message.is_true;
}

engine::Result<bool> RemoteLog::is_granted(std::string_view user, engine::Privilege privilege,
                                           std::string_view topic) {
    channel::CheckPrivilege request;
    request.user = user;
    request.privilege = static_cast<std::int8_t>(privilege);
    request.topic = topic;
    DLOG_TRY_ASSIGN(const auto response, ask<channel::Truth>(link_, session_, request));
    return response.message.is_true;
}

bool RemoteLog::has_read(std::span<const engine::TopicPtr> topics) {
    const std::lock_guard lock(mutex_);
    return std::ranges::all_of(topics, [&](const engine::TopicPtr& topic) {
        const auto found = read_.find(topic->id);
        return found != read_.end() && found->second == trusted_version_ && found->second >= 0;
    });
}

void RemoteLog::note_read(std::span<const engine::TopicPtr> topics) {
    const std::lock_guard lock(mutex_);
    if (read_.size() >= kKnownMost) read_.clear();
    for (const engine::TopicPtr& topic : topics) read_[topic->id] = trusted_version_;
}

engine::Result<std::vector<std::vector<engine::OffsetRange>>> RemoteLog::ranges(
    std::span<const engine::TopicPtr> topics) {
    if (has_read(topics)) {
        if (auto shown = pages_.ranges(topics)) return *std::move(shown);
    }
    return ask_ranges(topics, -1);
}

engine::Result<engine::OffsetRange> RemoteLog::range_of(const engine::TopicPtr& topic,
                                                        std::int32_t partition) {
    if (has_read({&topic, 1})) {
        if (const auto shown = pages_.range_of(*topic, partition)) return *shown;
    }
    DLOG_TRY_ASSIGN(const auto ranges, ask_ranges({&topic, 1}, partition));
    return ranges.at(0).at(static_cast<std::size_t>(partition));
}

engine::Result<std::vector<std::vector<engine::OffsetRange>>> RemoteLog::ask_ranges(
    std::span<const engine::TopicPtr> topics, std::int32_t partition) {
    channel::FindRanges question;
    question.partition = partition;
    for (const engine::TopicPtr& topic : topics) {
        question.topics.push_back(topic->name);
        question.ids.push_back(topic->id);
    }
    const auto told = ask<channel::RangeList>(link_, session_, question);
    if (!told) {
        forget_topics();
        return std::unexpected(told.error());
    }
    note_read(topics);
    channel::TopicRanges ranges = channel::ranges_in(told->message);
    ranges.resize(topics.size());
    // Since the statement began, the topic may have got more partitions.
    for (std::size_t i = 0; i < topics.size(); ++i) {
        ranges[i].resize(static_cast<std::size_t>(topics[i]->partition_count));
    }
    return ranges;
}

engine::Result<std::vector<std::int64_t>> RemoteLog::first_at(const engine::TopicPtr& topic,
                                                              std::int64_t timestamp_ms) {
    channel::FindOffsets question;
    question.topic = topic->name;
    question.timestamp_ms = timestamp_ms;
    DLOG_TRY_ASSIGN(auto told, ask<channel::OffsetList>(link_, session_, question));
    told.message.offsets.resize(static_cast<std::size_t>(topic->partition_count));
    return std::move(told.message.offsets);
}

std::unique_ptr<engine::Cursor> RemoteLog::read(engine::Scan scan) {
    return open_cursor(link_, session_, ++last_number_, std::move(scan));
}

engine::Result<bool> RemoteLog::still_has(const engine::TopicPtr& topic, std::int32_t partition,
                                          const engine::ReadMark& read) {
    if (read.end == 0) return true;
    channel::CheckMark question;
    question.topic = topic->name;
    question.partition = partition;
    question.end = read.end;
    question.epoch = read.epoch;
    DLOG_TRY_ASSIGN(const auto told, ask<channel::Truth>(link_, session_, question));
    return told.message.is_true;
}

std::unique_ptr<engine::TableCopy> RemoteLog::find_copy(const engine::TopicPtr& topic,
                                                        const std::string& version,
                                                        std::int64_t least) {
    const std::int64_t number = ++last_number_;
    channel::FindCopy question;
    question.copy = number;
    question.topic = topic->name;
    question.topic_id = topic->id;
    question.version = version;
    question.least = least;
    const auto told = ask<channel::Truth>(link_, session_, question);
    if (!told || !told->message.is_true) return nullptr;
    return std::make_unique<RemoteCopy>(link_, session_, number);
}

void RemoteLog::charge(std::int64_t bytes) {
    if (!is_metered_) return;
    channel::Charge question;
    question.bytes = bytes;
    // If the session has ended, its statement is interrupted too.
    (void)ask<channel::Done>(link_, session_, question);
}

std::unique_ptr<engine::Writer> RemoteLog::write() {
    const auto may_write = [this](const engine::Topic& topic) {
        const auto told = known(topic.name);
        return told && told->is_writable;
    };
    return open_writer(link_, session_, ++last_number_,
                       {.may_write = may_write, .has_failed = [this] { forget_topics(); }});
}

engine::Result<void> RemoteLog::create(engine::NewTopic topic) {
    forget_topics();
    return ask_create(link_, session_, topic, false);
}

engine::Result<void> RemoteLog::check_create(const engine::NewTopic& topic) {
    return ask_create(link_, session_, topic, true);
}

engine::Result<void> RemoteLog::drop(const engine::TopicPtr& topic) {
    forget_topics();
    return ask_drop(link_, session_, *topic, false);
}

engine::Result<void> RemoteLog::check_drop(const engine::TopicPtr& topic) {
    return ask_drop(link_, session_, *topic, true);
}

engine::Result<void> RemoteLog::alter(const engine::TopicPtr& topic, engine::TopicChange change) {
    forget_topics();
    return ask_alter(link_, session_, *topic, std::move(change), false);
}

engine::Result<void> RemoteLog::check_alter(const engine::TopicPtr& topic,
                                            engine::TopicChange change) {
    return ask_alter(link_, session_, *topic, std::move(change), true);
}

engine::Result<void> RemoteLog::delete_before(const engine::TopicEnds& ends) {
    // The next ranges come from the leaders, and not from a page that was written before.
    forget_topics();
    channel::TruncateTopic question;
    question.name = ends.topic->name;
    question.id = ends.topic->id;
    question.ends = ends.ends;
    DLOG_TRY(ask<channel::Done>(link_, session_, question));
    return {};
}

}  // namespace dlog::remote
