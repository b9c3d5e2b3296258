#include "tables/misfit_counts.h"

#include <algorithm>
#include <utility>

#include "base/quotes.h"
#include "base/sqlstate.h"
#include "duck/types/notice_receiver.h"

namespace dlog::duck {

MisfitCounts& MisfitCounts::of(duckdb::ClientContext& context) {
    return *context.registered_state->GetOrCreate<MisfitCounts>("dlog_misfit_counts");
}

MisfitCounts::Count MisfitCounts::add_scan(const std::string& topic) {
    const std::lock_guard lock(mutex_);
    return scans_.emplace(topic, std::make_shared<std::atomic<std::int64_t>>(0))->second;
}

void MisfitCounts::QueryEnd(duckdb::ClientContext& context) {
    std::map<std::string, std::int64_t> counts;
    const std::lock_guard lock(mutex_);
    for (const auto& [topic, count] : std::exchange(scans_, {}))
        if (*count > 0) counts[topic] = std::max(counts[topic], count->load());
    if (is_muted_.exchange(false) || counts.empty()) return;
    has_found_ = true;
    contract::Client* const client = NoticeReceiver::of(context).client;
    if (client == nullptr) return;
    for (const auto& [topic, count] : counts) {
        const std::string name = in_quotes(topic, '"');
        client->notice({.sqlstate = sqlstate::kWarning,
                        .message = std::to_string(count) +
                                   (count == 1 ? " record of " + name + " has"
                                               : " records of " + name + " have") +
                                   " values that do not fit their columns, and read as NULL",
                        .hint = "See why: SELECT _partition, _offset, _error FROM " + name +
                                " WHERE _error IS NOT NULL"});
    }
}

}  // namespace dlog::duck
