#include "duck/transaction.h"

#include <algorithm>
#include <iterator>
#include <new>

#include "base/assert.h"
#include "duck/errors.h"
#include "duck/table.h"

namespace dlog::duck {

using engine::TopicPtr;

namespace {

/// The author of a fact is in the record's value. A record that removes a fact has no value.
void name_author(std::vector<engine::NewRecord>& records, duckdb::ClientContext& context) {
    const std::string& user = SessionState::of(context)->user;
    for (engine::NewRecord& record : records)
        if (!record.value) record.headers.emplace_back("author", user);
}

}  // namespace

KeyedTable& bound_table(duckdb::ClientContext& context, const char* function) {
    const auto session = SessionState::of(context);
    if (!session || session->bound_table == nullptr)
        raise({.sqlstate = "42883",
               .message = std::string("function ") + function + "() does not exist"});
    return *session->bound_table;
}

LogTransaction::LogTransaction(duckdb::TransactionManager& manager, duckdb::ClientContext& context)
    : Transaction(manager, context) {
    if (const auto session = SessionState::of(context)) log_ = session->log;
}

LogTransaction::~LogTransaction() = default;

TopicPtr LogTransaction::find(const std::string& name) {
    if (!log_) return nullptr;
    std::lock_guard lock(mutex_);
    const auto known = topics_.find(name);
    if (known != topics_.end()) return known->second;
    const TopicPtr found = value_or_raise(log_->find(name));
    if (!found) return nullptr;
    // If the transaction knows the topic by another spelling, its columns stay as they were then:
    // the rows that `seen_` has are of these.
    const TopicPtr topic = topics_.try_emplace(found->name, found).first->second;
    topics_.emplace(name, topic);
    return topic;
}

void LogTransaction::forget(const std::string& name) {
    std::lock_guard lock(mutex_);
    read_.erase(name);
    std::erase_if(topics_, [&](const auto& known) {
        if (known.second->name != name) return false;
        seen_.erase(known.second->id);
        return true;
    });
}

void LogTransaction::will_read(const TopicPtr& topic) {
    std::lock_guard lock(mutex_);
    read_.try_emplace(topic->name, topic);
}

/// Between BEGIN and COMMIT: nobody knows yet which of them later statements will name.
std::vector<TopicPtr> LogTransaction::other_tables() const {
    const auto client = context.lock();
    if (!client || client->transaction.IsAutoCommit()) return {};
    auto topics = value_or_raise(log_->topics());
    std::erase_if(topics, [&](const TopicPtr& topic) {
        return !topic->is_keyed() || !topic->is_readable || read_.contains(topic->name);
    });
    return topics;
}

const std::vector<engine::OffsetRange>& LogTransaction::ranges(const TopicPtr& topic) {
    std::lock_guard lock(mutex_);
    // Connections that DuckDB opens for itself have no log, and `find` returns them no topics.
    DLOG_ASSERT(log_ != nullptr);
    auto& found = read_.try_emplace(topic->name, topic).first->second.ranges;
    if (!found.empty()) return found;
    std::vector<TopicPtr> wanted;
    for (const auto& [name, each] : read_)
        if (each.ranges.empty()) wanted.push_back(each.topic);
    std::vector<TopicPtr> asked = wanted;
    if (wanted.size() == read_.size()) std::ranges::copy(other_tables(), std::back_inserter(asked));
    auto answers = log_->ranges(asked);
    if (!answers && asked.size() > wanted.size()) {
        // Another table may have just been dropped.
        asked = std::move(wanted);
        answers = log_->ranges(asked);
    }
    auto ranges = value_or_raise(std::move(answers));
    DLOG_ASSERT(ranges.size() == asked.size(), ranges.size(), asked.size());
    for (std::size_t i = 0; i < asked.size(); ++i)
        read_.try_emplace(asked[i]->name, asked[i]).first->second.ranges = std::move(ranges.at(i));
    return found;
}

std::vector<std::int64_t> LogTransaction::first_at(const TopicPtr& topic,
                                                   std::int64_t timestamp_ms) {
    std::lock_guard lock(mutex_);
    auto& found = first_at_[{topic, timestamp_ms}];
    if (found.empty()) found = value_or_raise(log_->first_at(topic, timestamp_ms));
    return found;
}

LogTable& LogTransaction::keep(std::shared_ptr<LogTable> table) {
    std::lock_guard lock(mutex_);
    return **tables_.insert(std::move(table)).first;
}

duckdb::CatalogEntry* LogTransaction::view(
    const engine::Topic& topic,
    const std::function<std::unique_ptr<duckdb::CatalogEntry>()>& make) {
    std::lock_guard lock(mutex_);
    const auto [known, is_new] = views_.try_emplace(topic.id);
    if (is_new) known->second = make();
    return known->second.get();
}

void LogTransaction::write(std::vector<engine::NewRecord> records) {
    std::lock_guard lock(writer_mutex_);
    if (!writer_) writer_ = log_->write();
    value_or_raise(writer_->add(std::move(records)));
}

const ViewState* LogTransaction::seen(const engine::Topic& topic) const {
    const auto found = seen_.find(topic.id);
    return found == seen_.end() ? nullptr : &found->second;
}

void LogTransaction::remember(const engine::Topic& topic, const ViewState& state) {
    seen_.insert_or_assign(topic.id, state);
}

Changes& LogTransaction::changes(const TopicPtr& topic) {
    auto& [known, changes] = changes_[topic->id];
    known = topic;
    return changes;
}

void LogTransaction::commit() {
    for (auto& [id, changed] : changes_) {
        auto& [topic, changes] = changed;
        for (auto records = changes.take(topic); !records.empty(); records = changes.take(topic)) {
            if (topic->model == "facts") name_author(records, *context.lock());
            write(std::move(records));
        }
    }
    if (!writer_) return;
    value_or_raise(writer_->commit());
    try {
        give_to_views();
    } catch (const std::bad_alloc&) {
        // The commit stands, and the views will read its records from the log.
        return;
    }
}

void LogTransaction::give_to_views() {
    const auto& views = SessionState::of(*context.lock())->views;
    for (const engine::Appended& place : writer_->appended()) {
        const auto changed = changes_.find(place.topic_id);
        if (changed == changes_.end() || place.partition != 0) continue;
        auto& [topic, changes] = changed->second;
        if (const auto view = views->find(*topic))
            view->add_written({.place = place, .records = changes.take_written()});
    }
}

void LogTransaction::drop_if_rolled_back(TopicPtr topic) {
    created_.push_back(std::move(topic));
}

void LogTransaction::roll_back() {
    writer_.reset();
    // No client is left to be told that a topic could not be dropped: it stays, and is empty.
    for (const TopicPtr& topic : created_) (void)log_->drop(topic);
}

duckdb::Transaction& LogTransactionManager::StartTransaction(duckdb::ClientContext& context) {
    auto transaction = std::make_unique<LogTransaction>(*this, context);
    auto& started = *transaction;
    std::lock_guard lock(mutex_);
    open_.emplace(&started, std::move(transaction));
    return started;
}

duckdb::ErrorData LogTransactionManager::CommitTransaction(duckdb::ClientContext& context,
                                                           duckdb::Transaction& transaction) {
    const auto own = take(transaction);
    try {
        own->commit();
    } catch (const std::exception& error) {
        own->roll_back();
        const duckdb::ErrorData reason(error);
        // DuckDB tells the statement its words only.
        if (const auto session = SessionState::of(context)) session->commit_error = reason;
        return reason;
    }
    return {};
}

void LogTransactionManager::RollbackTransaction(duckdb::Transaction& transaction) {
    take(transaction)->roll_back();
}

std::unique_ptr<LogTransaction> LogTransactionManager::take(duckdb::Transaction& transaction) {
    std::lock_guard lock(mutex_);
    auto found = open_.extract(&transaction);
    // DuckDB ends each transaction once.
    DLOG_ASSERT(!found.empty());
    return std::move(found.mapped());
}

}  // namespace dlog::duck
