#include "cli/skip_deleted.h"

#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "protocol/error_code.h"

namespace dlog::cli {

port::Task<client::Result<Offset>> skip_deleted(Session& session, client::Fetcher& fetcher,
                                                const client::Fetched* fetched) {
    DLOG_ASSERT(fetched->error.has_value());
    if (fetched->error->code != protocol::ErrorCode::kOffsetOutOfRange) {
        co_return unexpected(*fetched->error);
    }
    std::vector<std::int32_t> partition{fetched->partition};
    DLOG_CO_TRY_ASSIGN(const auto first, co_await client::list_offsets(
                                             session.cluster, fetched->topic, std::move(partition),
                                             client::kEarliestOffset, session.deadline()));
    // An offset past the log end was never written or was truncated; retention is not the cause.
    if (first.size() != 1 || first.front().offset <= fetched->next_offset) {
        co_return unexpected(*fetched->error);
    }
    fetcher.seek(fetched->topic, fetched->partition, first.front().offset);
    co_return first.front().offset;
}

}  // namespace dlog::cli
