#include "duck/table_views.h"

#include <array>
#include <cstdio>
#include <utility>

#include <duckdb/common/types/hash.hpp>

#include "duck/errors.h"
#include "duck/view_files.h"

namespace dlog::duck {
namespace {

/// Changes with the tables of a view: older files are folded anew.
constexpr const char* kFormat = "3";
/// All tails together should take no more than this part of the engine's memory.
constexpr std::size_t kTailsPart = 8;

std::string version_of(const engine::Topic& topic) {
    std::string described = kFormat;
    if (topic.is_document()) described += "\tdocument";
    described += topic.secrecy;
    for (const auto& field : topic.fields)
        described += '\n' + field.name + '\t' + field.type + (field.is_key ? "\tkey" : "");
    std::array<char, 17> version{};
    (void)std::snprintf(
        version.data(), version.size(), "%016llx",
        static_cast<unsigned long long>(duckdb::Hash(described.data(), described.size())));
    return version.data();
}

}  // namespace

bool have_same_rows(const engine::Topic& one, const engine::Topic& other) {
    return &one == &other || (one.id == other.id && version_of(one) == version_of(other));
}

TableViews::TableViews(const engine::Options& options)
    : folder_(options.tables_folder),
      tail_most_(options.table_tail_records),
      tails_(std::make_shared<TailMemory>(options.memory_bytes / kTailsPart)) {
    if (!folder_.empty()) clean_folder(folder_);
}

std::shared_ptr<TableView> TableViews::of(duckdb::ClientContext& context, const KeyedTable& table) {
    const engine::TopicPtr& topic = table.topic();
    std::unique_lock lock(mutex_);
    Entry& entry = views_[topic->id];
    const bool is_usable = entry.view && !entry.view->is_broken();
    if (is_usable && entry.topic == topic) return entry.view;
    const std::string version = version_of(*topic);
    if (is_usable && entry.version == version) {
        entry.topic = topic;
        return entry.view;
    }
    const std::shared_ptr<TableView> old = std::move(entry.view);
    ViewOptions options{.version = version,
                        .number = kSpareMark + std::to_string(++made_),
                        .tail_most = tail_most_,
                        .tails = tails_,
                        // A damaged file may have been a copy.
                        .takes_copies = !old || !old->is_broken()};
    if (!folder_.empty() && topic->secrecy.empty())
        options.file = folder_ + "/" + topic->id + "-" + version + ".duckdb";
    // Another DuckDB of this process may still have it.
    while (!options.file.empty() && !take_file(options.file))
        options.file.insert(options.file.rfind('.'), options.number);
    const auto view = std::make_shared<TableView>(*context.db, table, std::move(options));
    entry = {.version = version, .view = view, .topic = topic};
    lock.unlock();
    // It may be folding for another statement.
    if (old) old->discard();
    return view;
}

std::shared_ptr<TableView> TableViews::make_unshared(duckdb::ClientContext& context,
                                                     const KeyedTable& table) {
    const std::lock_guard lock(mutex_);
    return std::make_shared<TableView>(*context.db, table,
                                       ViewOptions{.version = version_of(*table.topic()),
                                                   .number = kSpareMark + std::to_string(++made_),
                                                   .tail_most = tail_most_,
                                                   .tails = tails_});
}

void TableViews::forget(const engine::Topic& topic) {
    std::unique_lock lock(mutex_);
    const auto found = views_.extract(topic.id);
    lock.unlock();
    if (!found.empty() && found.mapped().view) found.mapped().view->discard();
}

std::shared_ptr<TableView> TableViews::find(std::string_view topic_id, std::string_view version) {
    const std::lock_guard lock(mutex_);
    const auto found = views_.find(topic_id);
    if (found == views_.end() || found->second.version != version) return nullptr;
    return found->second.view;
}

std::shared_ptr<TableView> TableViews::find(const engine::Topic& topic) {
    return find(topic.id, version_of(topic));
}

std::vector<engine::TopicPtr> TableViews::open_tables() {
    std::vector<engine::TopicPtr> topics;
    const std::lock_guard lock(mutex_);
    for (const auto& [id, entry] : views_) {
        // Encrypted values are read only for statements that want them.
        if (entry.topic && entry.topic->secrecy.empty() && entry.view && entry.view->is_ready())
            topics.push_back(entry.topic);
    }
    return topics;
}

bool TableViews::fold(const TableView::Reader& reader) {
    const engine::Topic& known = *reader.topic;
    const std::string version = version_of(known);
    const std::shared_ptr<TableView> view = find(known.id, version);
    if (!view || !view->is_ready()) return false;
    const engine::TopicPtr topic = value_or_raise(reader.log.find(known.name));
    if (!topic || topic->id != known.id || version_of(*topic) != version) {
        // It was dropped, or has other columns: no new statement will read this view.
        view->discard();
        return false;
    }
    const auto ranges = reader.log.ranges({&topic, 1});
    if (!ranges && ranges.error().sqlstate == "42501") {
        // The user may no longer read the topic, so background folding stops asking for it.
        const std::lock_guard lock(mutex_);
        if (const auto found = views_.find(known.id); found != views_.end())
            found->second.topic = nullptr;
    }
    return view->follow({.context = reader.context,
                         .log = reader.log,
                         .topic = topic,
                         .is_unwanted = reader.is_unwanted},
                        value_or_raise(ranges).at(0).at(0));
}

}  // namespace dlog::duck
