#include "kafka/live_topics.h"

#include <algorithm>

#include "base/system_topics.h"
#include "metadata/config_definition.h"
#include "record/expectation.h"
#include "schema/live.h"

namespace dlog::kafka {

bool is_live(const node::TopicView& topic) {
    return topic.config.cleanup_compact && topic.descriptor().is_live();
}

bool checks_end_offset(const node::TopicView& topic) {
    return is_live(topic) || topic.topic->name == kSchemasTopicName ||
           (topic.config.cleanup_compact && topic.topic->name.ends_with(schema::kStateEnding));
}

std::optional<std::string> find_end_conflict(ByteView batch, Offset log_end,
                                             record::ReaderScratch& scratch) {
    record::Conflict conflict{.key = "", .expected = kNoOffset, .actual = log_end};
    auto reader = record::BatchReader::open(batch, scratch);
    record::Record first;
    // This can fail only for lack of memory, and then the writer retries.
    if (!reader || !reader->next(first).value_or(false)) return record::conflict_text(conflict);
    while (first.headers.count() > 0) {
        const record::RecordHeader header = first.headers.next();
        if (as_text(header.key) != schema::kExpectEndHeader) continue;
        const auto expected = metadata::parse_integer(as_text(header.value.value_or(ByteView())));
        conflict.expected = Offset(std::max<std::int64_t>(expected.value_or(-1), -1));
        if (conflict.expected != log_end) return record::conflict_text(conflict);
    }
    return std::nullopt;
}

}  // namespace dlog::kafka
