#include "rowstore/row_stores.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <span>
#include <utility>

#include <duckdb/common/types/hash.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/memory_shares.h"
#include "duck/types/json_fields.h"
#include "rowstore/store_files.h"
#include "serde/cdc/table_format.h"
#include "translate/generation/generation.h"

namespace dlog::duck {
namespace {

/// Change this when a row store's tables, or the mapping from records to rows, change. Older files
/// are then rebuilt from the log.
constexpr const char* kStoreFormat = "6";
/// The tail record limit is divided among a table's partitions, but into at most this many shares.
/// Smaller shares would cause many small merges.
constexpr std::int32_t kTailSharesMax = 8;

std::string version_of(const contract::Topic& topic) {
    std::string described = kStoreFormat;
    if (topic.is_document()) described += "\tdocument";
    // The change that gave the table row ids may not commit, and then its records have none.
    if (topic.has_row_ids()) described += "\trow ids";
    described += topic.secrecy + '\t' + std::to_string(topic.partition_count);
    if (!topic.subjects.digest.empty()) described += "\tsubjects " + topic.subjects.digest;
    if (topic.cdc) described += "\tcdc " + topic.cdc->version;
    for (const auto& field : topic.fields)
        described += '\n' + field.name + '\t' + field.type + generation_version(topic, field) +
                     (field.is_key ? "\tkey" : "") +
                     (field.member_clause.empty() ? "" : "\tmember " + field.member_clause);
    std::array<char, 17> version{};
    (void)std::snprintf(
        version.data(), version.size(), "%016llx",
        static_cast<unsigned long long>(duckdb::Hash(described.data(), described.size())));
    return version.data();
}

/// Returns the value of `StoreOptions::version`.
std::string partition_version(const std::string& version, std::size_t partition) {
    return version + 'p' + std::to_string(partition);
}

void discard_all(std::span<const std::shared_ptr<RowStore>> views) {
    for (const auto& view : views)
        if (view) view->discard();
}

bool is_ready(const std::shared_ptr<RowStore>& view) {
    return view && view->is_ready();
}

/// Returns the topic's present definition, even if it was renamed. Null if it was dropped.
contract::TopicPtr find_by_id(contract::Log& log, const contract::Topic& known) {
    contract::TopicPtr named = value_or_raise(log.find(known.name));
    if (named && named->id == known.id) return named;
    const std::vector<contract::TopicPtr> all = value_or_raise(log.topics());
    const auto found = std::ranges::find(all, known.id, &contract::Topic::id);
    return found == all.end() ? nullptr : *found;
}

}  // namespace

bool have_same_rows(const contract::Topic& one, const contract::Topic& other) {
    return &one == &other || (one.id == other.id && version_of(one) == version_of(other));
}

RowStores::RowStores(const contract::Options& options)
    : dir_(options.tables_dir),
      tail_max_(options.table_tail_records),
      tails_(std::make_shared<TailMemory>(memory_shares(options).tail_bytes)) {
    if (!dir_.empty()) clean_dir(dir_);
}

StoreOptions RowStores::options_for(const contract::Topic& topic, std::int32_t partition) {
    const std::int32_t shares = std::min(topic.partition_count, kTailSharesMax);
    return {.partition = partition,
            .version = partition_version(version_of(topic), static_cast<std::size_t>(partition)),
            .number = kTempMark + std::to_string(++made_),
            .tail_max = (tail_max_ + shares - 1) / shares,
            .tails = tails_};
}

std::shared_ptr<RowStore> RowStores::of(duckdb::ClientContext& context, const KeyedTable& table,
                                        std::int32_t partition) {
    const contract::TopicPtr& topic = table.topic();
    std::unique_lock lock(mutex_);
    Entry& entry = views_[topic->id];
    Views old;
    if (entry.topic != topic) {
        if (std::string version = version_of(*topic); entry.version != version) {
            old =
                std::exchange(entry.views, Views(static_cast<std::size_t>(topic->partition_count)));
            entry.version = std::move(version);
        }
        entry.topic = topic;
    }
    std::shared_ptr<RowStore>& known = entry.views.at(static_cast<std::size_t>(partition));
    if (known && !known->is_broken()) return known;
    StoreOptions options = options_for(*topic, partition);
    // The broken row store may have come from a corrupt copy, so replay the log instead.
    options.takes_copies = !known;
    if (!dir_.empty() && topic->secrecy.empty())
        options.file = dir_ + "/" + topic->id + "-" + options.version + ".duckdb";
    // Another DuckDB instance in this process may still have the file open.
    while (!options.file.empty() && !take_file(options.file))
        options.file.insert(options.file.rfind('.'), options.number);
    const auto view = std::make_shared<RowStore>(*context.db, table, std::move(options));
    old.push_back(std::exchange(known, view));
    lock.unlock();
    // Discard outside the lock, because the old row stores may be replaying for another statement.
    discard_all(old);
    return view;
}

std::shared_ptr<RowStore> RowStores::make_unshared(duckdb::ClientContext& context,
                                                   const KeyedTable& table,
                                                   std::int32_t partition) {
    const std::lock_guard lock(mutex_);
    return std::make_shared<RowStore>(*context.db, table, options_for(*table.topic(), partition));
}

void RowStores::forget(const contract::Topic& topic) {
    std::unique_lock lock(mutex_);
    const auto found = views_.extract(topic.id);
    lock.unlock();
    if (!found.empty()) discard_all(found.mapped().views);
}

std::shared_ptr<RowStore> RowStores::find(std::string_view topic_id, std::string_view version) {
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic_id);
    if (found == views_.end()) return nullptr;
    const Entry& entry = found->second;
    for (std::size_t i = 0; i < entry.views.size(); ++i)
        if (partition_version(entry.version, i) == version) return entry.views[i];
    return nullptr;
}

std::shared_ptr<RowStore> RowStores::find(const contract::Topic& topic, std::int32_t partition) {
    const std::string version = version_of(topic);
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic.id);
    if (found == views_.end() || found->second.version != version) return nullptr;
    return found->second.views.at(static_cast<std::size_t>(partition));
}

RowStores::Views RowStores::find_ready(const contract::Topic& topic) {
    const std::string version = version_of(topic);
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic.id);
    if (found == views_.end() || found->second.version != version) return {};
    Views views = found->second.views;
    std::ranges::replace_if(views, std::not_fn(is_ready), nullptr);
    return views;
}

std::vector<contract::TopicPtr> RowStores::open_tables() {
    std::vector<contract::TopicPtr> topics;
    const std::lock_guard lock(mutex_);
    for (const auto& [id, entry] : views_) {
        // Encrypted values are read only on behalf of a statement, never in the background.
        if (entry.topic && entry.topic->secrecy.empty() &&
            std::ranges::any_of(entry.views, is_ready))
            topics.push_back(entry.topic);
    }
    return topics;
}

bool RowStores::fold(const RowStore::Reader& reader) {
    const contract::Topic& known = *reader.topic;
    const Views views = find_ready(known);
    if (std::ranges::none_of(views, is_ready)) return false;
    const contract::TopicPtr topic = find_by_id(reader.log, known);
    if (!topic || !have_same_rows(*topic, known)) {
        // The topic was dropped or its columns changed, so no new statement will read these row
        // stores.
        discard_all(views);
        return false;
    }
    auto answer = reader.log.ranges({&topic, 1});
    if (!answer && answer.error().sqlstate == sqlstate::kInsufficientPrivilege) {
        // The user may no longer read the topic, so background replay skips it from now on.
        const std::lock_guard lock(mutex_);
        if (const auto found = views_.find(known.id); found != views_.end())
            found->second.topic = nullptr;
    }
    const std::vector<contract::OffsetRange> ranges = value_or_raise(std::move(answer)).at(0);
    const RowStore::Reader follower{.context = reader.context,
                                    .log = reader.log,
                                    .shared_log = reader.shared_log,
                                    .topic = topic,
                                    .is_unwanted = reader.is_unwanted};
    bool has_grown = false;
    for (std::size_t i = 0; i < views.size(); ++i)
        if (views[i] && views[i]->follow(follower, ranges.at(i))) has_grown = true;
    return has_grown;
}

}  // namespace dlog::duck
