#include "iceberg/columnar/orphan_files.h"

#include <cstddef>
#include <set>

#include "iceberg/columnar/file_name.h"

namespace dlog::columnar {
namespace {

bool has_dropped_records(const FileName& name, std::span<const std::int64_t> starts) {
    const auto partition = static_cast<std::size_t>(name.partition);
    return partition < starts.size() && name.offsets.first < starts[partition];
}

}  // namespace

std::string_view topic_id_in(std::string_view name) {
    return name.substr(0, name.find('.'));
}

std::vector<std::string> find_orphans(std::span<const std::string> names, const LogStarts& kept) {
    std::vector<std::string> leftovers;
    std::vector<std::string_view> of_other_kinds;
    std::set<std::string_view> shortened;
    for (const std::string& text : names) {
        const auto topic = kept.find(topic_id_in(text));
        if (topic == kept.end() || text.contains(kUnfinishedMark)) {
            leftovers.push_back(text);
        } else if (const auto name = parse_file_name(text); !name) {
            of_other_kinds.push_back(text);
        } else if (has_dropped_records(*name, topic->second)) {
            leftovers.push_back(text);
            shortened.insert(topic->first);
        }
    }
    for (const std::string_view text : of_other_kinds)
        if (shortened.contains(topic_id_in(text))) leftovers.emplace_back(text);
    return leftovers;
}

}  // namespace dlog::columnar
