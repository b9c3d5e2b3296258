#include "session/generated_targets.h"

#include <algorithm>

#include "duck/errors.h"
#include "operators/keyed_scan.h"
#include "tables/catalog.h"
#include "tables/transaction.h"

namespace dlog::duck {

contract::TopicPtr find_generating_table(duckdb::ClientContext& context, const std::string& schema,
                                         const std::string& name) {
    contract::TopicPtr topic = value_or_raise(log_of(context).find(name));
    if (!topic || std::ranges::none_of(topic->fields, &contract::Field::is_generated))
        return nullptr;
    // A temporary table may hide the topic.
    context.RunFunctionInTransaction([&] {
        if (!find_log_table(context, schema == LogCatalog::kDatabase ? "public" : schema, name))
            topic.reset();
    });
    return topic;
}

}  // namespace dlog::duck
