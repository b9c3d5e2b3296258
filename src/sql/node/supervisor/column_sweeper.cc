#include "supervisor/column_sweeper.h"

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <set>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "client/admin/admin.h"
#include "iceberg/columnar/disk_reserve.h"
#include "supervisor/column_policy.h"
#include "supervisor/privileges.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

/// How often log start offsets are checked, unless the retention interval is shorter.
constexpr Duration kSweepInterval = seconds(60);
constexpr Duration kDiskInterval = seconds(5);
/// If a topic's leaders take longer to respond, the next sweep checks it.
constexpr Duration kAnswerMax = seconds(2);

bool may_have_files(const node::TopicView* topic) {
    return topic != nullptr && column_policy_of(*topic) != contract::ColumnPolicy::kNever;
}

}  // namespace

void ColumnSweeper::note_change(const node::TopicView* before, const node::TopicView* after) {
    if (before == nullptr || may_have_files(before) == may_have_files(after)) return;
    wake();
}

void ColumnSweeper::wake() {
    is_due_ = true;
    changed_.notify_all();
}

void ColumnSweeper::interrupt() {
    is_stopping_ = true;
    if (client_ != nullptr) client_->end();
    wake();
}

port::Task<void> ColumnSweeper::run() {
    while (!is_stopping_) {
        is_due_ = false;
        const bool has_files = co_await sweep();
        co_await rest(has_files);
    }
}

port::Task<void> ColumnSweeper::rest(bool has_files) {
    port::Clock& clock = core_.ports.clock;
    const Instant due = clock.now() + std::min(kSweepInterval, core_.config.retention_interval);
    while (!is_due_ && !is_stopping_) {
        if (!has_files) {
            co_await changed_.wait();
            continue;
        }
        (void)co_await changed_.wait_until(clock, std::min(due, clock.now() + kDiskInterval));
        if (is_due_ || clock.now() >= due || co_await is_disk_full()) co_return;
    }
}

port::Task<bool> ColumnSweeper::is_disk_full() const {
    const auto space = co_await core_.ports.disk.space(core_.config.data_dir);
    co_return space&& static_cast<std::int64_t>(space->free_bytes) <
        columnar::disk_reserve(static_cast<std::int64_t>(space->total_bytes));
}

port::Task<bool> ColumnSweeper::sweep() {
    Directories dirs = co_await node::list_column_dirs(&core_.ports.disk, core_.config.data_dir);
    const auto is_done = [this](const node::ColumnDirectory& dir) {
        return dir.names.empty() || engines_.is_running(dir.privileges);
    };
    std::erase_if(dirs, is_done);
    if (dirs.empty()) co_return false;
    const bool keeps_any = engines_.have_columns && !co_await is_disk_full();
    if (is_stopping_ || core_.view == nullptr) co_return true;
    std::vector<node::TopicViewPtr> topics;
    if (keeps_any) topics = find_kept(dirs);
    // Remove the files of all other topics first, because querying the leaders may be slow.
    columnar::LogStarts kept;
    for (const node::TopicViewPtr& topic : topics) kept.try_emplace(id_text(topic->topic->id));
    co_await remove_leftovers(&dirs, std::move(kept));
    co_await remove_leftovers(&dirs, co_await find_starts(std::move(topics)));
    co_return !std::ranges::all_of(dirs, is_done);
}

std::vector<node::TopicViewPtr> ColumnSweeper::find_kept(const Directories& dirs) const {
    std::set<std::string_view> ids;
    for (const node::ColumnDirectory& dir : dirs) {
        for (const std::string& name : dir.names) ids.insert(columnar::topic_id_in(name));
    }
    std::vector<node::TopicViewPtr> topics;
    for (const auto& [id, topic] : core_.view->topics()) {
        if (ids.contains(id_text(id)) && may_have_files(topic.get())) topics.push_back(topic);
    }
    return topics;
}

port::Task<columnar::LogStarts> ColumnSweeper::find_starts(std::vector<node::TopicViewPtr> topics) {
    columnar::LogStarts kept;
    for (const node::TopicViewPtr& topic : topics) {
        std::vector<std::int64_t>& starts = kept[id_text(topic->topic->id)];
        if (is_stopping_) continue;
        if (client_ == nullptr) {
            client_ =
                std::make_unique<InternalClient>(core_, access_, access::Caller{.is_owner = true});
        }
        std::vector<std::int32_t> partitions(topic->topic->partitions.size());
        std::iota(partitions.begin(), partitions.end(), 0);
        const auto listed = co_await client::list_offsets(client_->cluster(), topic->topic->name,
                                                          partitions, client::kEarliestOffset,
                                                          core_.ports.clock.now() + kAnswerMax);
        if (!listed || listed->size() != partitions.size()) continue;
        for (const client::ListedOffset& one : *listed) starts.push_back(one.offset.value);
    }
    if (client_ != nullptr) co_await client_->close();
    client_.reset();
    co_return kept;
}

port::Task<void> ColumnSweeper::remove_leftovers(Directories* dirs, columnar::LogStarts kept) {
    for (node::ColumnDirectory& dir : *dirs) {
        if (engines_.is_running(dir.privileges)) continue;
        co_await remove(&dir, columnar::find_orphans(dir.names, kept));
    }
}

port::Task<void> ColumnSweeper::remove(node::ColumnDirectory* dir, std::vector<std::string> names) {
    const port::Gate::Hold hold = engines_.cleaning.enter();
    std::set<std::string> removed;
    for (std::string& name : names) {
        if (is_stopping_) break;
        // If the name is a symbolic link, only the link is removed.
        const auto done = co_await core_.ports.disk.remove(dir->path + "/" + name);
        if (done) removed.insert(std::move(name));
    }
    if (removed.empty()) co_return;
    std::erase_if(dir->names, [&](const std::string& name) { return removed.contains(name); });
    core_.ports.log.info(
        "removed obsolete column files",
        {{"rights", shown_privileges(dir->privileges)}, {"files", removed.size()}});
}

}  // namespace dlog::supervisor
