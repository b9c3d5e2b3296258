#include "console/record_query.h"

#include <utility>

#include "base/parse_number.h"
#include "base/result.h"
#include "guard/core_guard.h"
#include "schema/external.h"
#include "web/json_response.h"
#include "web/user_client.h"

namespace dlog::console {

std::vector<OffsetRange> RecordQuery::selected(std::vector<OffsetRange> ranges) const {
    std::erase_if(ranges, [this](const OffsetRange& range) {
        return partition && range.partition != *partition;
    });
    return ranges;
}

port::Task<RouteResult<RecordQuery>> record_query(const Request* request, std::string topic,
                                                  std::int64_t default_limit) {
    const std::string* const find = request->message.head.parameter("find");
    if (find != nullptr && find->size() > Filter::kBytesMax) {
        co_return unexpected(web::json_rejection(
            400, "find is limited to " + std::to_string(Filter::kBytesMax) + " bytes."));
    }
    DLOG_CO_TRY_ASSIGN(const std::int64_t limit,
                       int_parameter(*request, "limit", default_limit, kRecordLimitMax));
    const auto allowed =
        authorize(*request, access::Operation::kRead, access::ResourceType::kTopic, topic);
    if (!allowed) {
        request->core().part<guard::CoreGuard>().audit.note({.event = "refusal",
                                                             .caller = &request->caller,
                                                             .client_id = "dlog-http",
                                                             .action = "Fetch",
                                                             .resources = "topic:" + topic,
                                                             .outcome = "read is not allowed"});
    }
    DLOG_CO_TRY(as_route_result(allowed));
    if (const node::TopicView* const found = request->core().view->find(std::string_view(topic));
        found != nullptr && found->descriptor().external) {
        co_return unexpected(web::json_rejection(400, "An external table has no records.",
                                                 "Read its rows with POST /v1/sql."));
    }
    DLOG_CO_TRY_ASSIGN(
        const client::TopicInfoPtr shape,
        as_route_result(co_await request->cluster.shape_of(topic, request->deadline)));
    RecordQuery query{.topic = shape,
                      .filter = Filter(find == nullptr ? "" : *find),
                      .limit = static_cast<std::size_t>(limit)};
    const std::string* const partition = request->message.head.parameter("partition");
    if (partition == nullptr) co_return query;
    std::int32_t& number = query.partition.emplace();
    if (parse_into(*partition, number) && number >= 0 &&
        std::cmp_less(number, shape->partitions.size()))
        co_return query;
    co_return unexpected(web::json_rejection(400, "partition must be an integer from 0 to " +
                                                      std::to_string(shape->partitions.size() - 1) +
                                                      '.'));
}

}  // namespace dlog::console
