#include "rowstore/row_stores.h"

#include <algorithm>
#include <array>
#include <cstdio>
#include <span>
#include <utility>

#include <duckdb/common/types/hash.hpp>

#include "duck/errors.h"
#include "types/json_fields.h"
#include "rowstore/store_files.h"

namespace dlog::duck {
namespace {

/// Changes with the tables of a view: older files are folded anew.
constexpr const char* kViewFormat = "4";
/// All tails together should take no more than this part of the engine's memory.
constexpr std::size_t kTailsPart = 8;
/// A table's partitions share the records that may wait in `tail`, as if they were at most so many.
/// Smaller shares would mean many small merges.
constexpr std::int32_t kTailSharesMost = 8;

std::string version_of(const contract::Topic& topic) {
    std::string described = kViewFormat;
    if (topic.is_document()) described += "\tdocument";
    described += topic.secrecy + '\t' + std::to_string(topic.partition_count);
    for (const auto& field : topic.fields)
        described += '\n' + field.name + '\t' + field.type + decoding_revision(field.type) +
                     (field.is_key ? "\tkey" : "");
    std::array<char, 17> version{};
    (void)std::snprintf(
        version.data(), version.size(), "%016llx",
        static_cast<unsigned long long>(duckdb::Hash(described.data(), described.size())));
    return version.data();
}

/// As `ViewOptions::version`.
std::string partition_version(const std::string& version, std::size_t partition) {
    return version + 'p' + std::to_string(partition);
}

void discard_all(std::span<const std::shared_ptr<TableView>> views) {
    for (const auto& view : views)
        if (view) view->discard();
}

bool is_ready(const std::shared_ptr<TableView>& view) {
    return view && view->is_ready();
}

}  // namespace

bool have_same_rows(const contract::Topic& one, const contract::Topic& other) {
    return &one == &other || (one.id == other.id && version_of(one) == version_of(other));
}

TableViews::TableViews(const contract::Options& options)
    : folder_(options.tables_folder),
      tail_most_(options.table_tail_records),
      tails_(std::make_shared<TailMemory>(options.memory_bytes / kTailsPart)) {
    if (!folder_.empty()) clean_folder(folder_);
}

ViewOptions TableViews::options_for(const contract::Topic& topic, std::int32_t partition) {
    const std::int32_t shares = std::min(topic.partition_count, kTailSharesMost);
    return {.partition = partition,
            .version = partition_version(version_of(topic), static_cast<std::size_t>(partition)),
            .number = kSpareMark + std::to_string(++made_),
            .tail_most = (tail_most_ + shares - 1) / shares,
            .tails = tails_};
}

std::shared_ptr<TableView> TableViews::of(duckdb::ClientContext& context, const KeyedTable& table,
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
    std::shared_ptr<TableView>& known = entry.views.at(static_cast<std::size_t>(partition));
    if (known && !known->is_broken()) return known;
    ViewOptions options = options_for(*topic, partition);
    // A damaged file may have been a copy.
    options.takes_copies = !known;
    if (!folder_.empty() && topic->secrecy.empty())
        options.file = folder_ + "/" + topic->id + "-" + options.version + ".duckdb";
    // Another DuckDB of this process may still have it.
    while (!options.file.empty() && !take_file(options.file))
        options.file.insert(options.file.rfind('.'), options.number);
    const auto view = std::make_shared<TableView>(*context.db, table, std::move(options));
    old.push_back(std::exchange(known, view));
    lock.unlock();
    // They may be folding for another statement.
    discard_all(old);
    return view;
}

std::shared_ptr<TableView> TableViews::make_unshared(duckdb::ClientContext& context,
                                                     const KeyedTable& table,
                                                     std::int32_t partition) {
    const std::lock_guard lock(mutex_);
    return std::make_shared<TableView>(*context.db, table, options_for(*table.topic(), partition));
}

void TableViews::forget(const contract::Topic& topic) {
    std::unique_lock lock(mutex_);
    const auto found = views_.extract(topic.id);
    lock.unlock();
    if (!found.empty()) discard_all(found.mapped().views);
}

std::shared_ptr<TableView> TableViews::find(std::string_view topic_id, std::string_view version) {
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic_id);
    if (found == views_.end()) return nullptr;
    const Entry& entry = found->second;
    for (std::size_t i = 0; i < entry.views.size(); ++i)
        if (partition_version(entry.version, i) == version) return entry.views[i];
    return nullptr;
}

std::shared_ptr<TableView> TableViews::find(const contract::Topic& topic, std::int32_t partition) {
    const std::string version = version_of(topic);
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic.id);
    if (found == views_.end() || found->second.version != version) return nullptr;
    return found->second.views.at(static_cast<std::size_t>(partition));
}

TableViews::Views TableViews::find_ready(const contract::Topic& topic) {
    const std::string version = version_of(topic);
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic.id);
    if (found == views_.end() || found->second.version != version) return {};
    Views views = found->second.views;
    std::ranges::replace_if(views, std::not_fn(is_ready), nullptr);
    return views;
}

std::vector<contract::TopicPtr> TableViews::open_tables() {
    std::vector<contract::TopicPtr> topics;
    const std::lock_guard lock(mutex_);
    for (const auto& [id, entry] : views_) {
        // Encrypted values are read only for statements that want them.
        if (entry.topic && entry.topic->secrecy.empty() &&
            std::ranges::any_of(entry.views, is_ready))
            topics.push_back(entry.topic);
    }
    return topics;
}

bool TableViews::fold(const TableView::Reader& reader) {
    const contract::Topic& known = *reader.topic;
    const Views views = find_ready(known);
    if (std::ranges::none_of(views, is_ready)) return false;
    const contract::TopicPtr topic = value_or_raise(reader.log.find(known.name));
    if (!topic || !have_same_rows(*topic, known)) {
        // It was dropped, or has other columns: no new statement will read these views.
        discard_all(views);
        return false;
    }
    auto answer = reader.log.ranges({&topic, 1});
    if (!answer && answer.error().sqlstate == "42501") {
        // The user may no longer read the topic, so background folding stops asking for it.
        const std::lock_guard lock(mutex_);
        if (const auto found = views_.find(known.id); found != views_.end())
            found->second.topic = nullptr;
    }
    const std::vector<contract::OffsetRange> ranges = value_or_raise(std::move(answer)).at(0);
    const TableView::Reader follower{.context = reader.context,
                                     .log = reader.log,
                                     .topic = topic,
                                     .is_unwanted = reader.is_unwanted};
    bool has_grown = false;
    for (std::size_t i = 0; i < views.size(); ++i)
        if (views[i] && views[i]->follow(follower, ranges.at(i))) has_grown = true;
    return has_grown;
}

}  // namespace dlog::duck
