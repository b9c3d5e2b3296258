#include "supervisor/requests/unchanged_topics.h"

#include <cstdint>
#include <numeric>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/sqlstate.h"
#include "client/admin/admin.h"
#include "supervisor/errors.h"
#include "supervisor/requests/topic_identity.h"

namespace dlog::supervisor {

namespace {

std::int64_t count_in(const WrittenTopics& written, const std::string& topic,
                      std::int32_t partition) {
    const auto found = written.find(topic);
    if (found == written.end()) return 0;
    const auto count = found->second.counts.find(partition);
    return count == found->second.counts.end() ? 0 : count->second;
}

contract::Error has_changed(const std::string& topic) {
    return {
        .sqlstate = sqlstate::kSerializationFailure,
        .message = "could not serialize access due to read/write dependencies among transactions",
        .detail = "Another transaction has written to " + topic + " since this one read it.",
        .hint = "Run the transaction again."};
}

}  // namespace

port::Task<contract::Result<void>> check_unchanged(InternalClient* client,
                                                   const ipc::WriteRecords* message,
                                                   const WrittenTopics* own) {
    const node::Core& core = client->core();
    for (const auto& read : message->unchanged) {
        if (core.view == nullptr || !is_there(core, read.name, read.id)) {
            co_return std::unexpected(was_dropped(read.name));
        }
        const std::int32_t count = core.view->find(std::string_view(read.name))->partition_count();
        std::vector<std::int32_t> partitions(static_cast<std::size_t>(count));
        std::iota(partitions.begin(), partitions.end(), 0);
        const auto watermarks = co_await client::list_offsets(
            client->cluster(), read.name, std::move(partitions), client::kLatestOffset,
            client->cluster().default_deadline(), client::Isolation::kReadUncommitted);
        if (!watermarks) co_return std::unexpected(client->error_of(watermarks.error()));
        for (const client::ListedOffset& now : *watermarks) {
            // The topic may have gained partitions.
            const auto index = static_cast<std::size_t>(now.partition);
            const std::int64_t end = index < read.ends.size() ? read.ends[index] : 0;
            if (now.offset.value - count_in(*own, read.name, now.partition) != end) {
                co_return std::unexpected(has_changed(read.name));
            }
        }
    }
    co_return contract::Result<void>();
}

}  // namespace dlog::supervisor
