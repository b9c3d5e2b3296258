#include "search/searchstore/search_index.h"

#include <optional>

#include "base/siphash.h"
#include "columnstore/column_layout.h"
#include "hnsw/graph.h"
#include "search/fulltext/segment.h"
#include "serde/cdc/table_format.h"
#include "tables/table_indexes.h"

namespace dlog::duck {
namespace {

/// Change this when the trailer of a segment or the choice of its rows changes.
constexpr std::string_view kSegmentFormat = "1";

/// Returns nothing if the definition is invalid, which is possible if Kafka's API has set it.
std::optional<std::string> describe_search_method(const schema::Index& index,
                                                  const contract::Field& field) {
    if (index.kind == schema::kFulltextIndex) {
        const auto analyzer = schema::fulltext_analyzer(index);
        const auto version = fulltext::format_version();
        if (!analyzer || !version || !fulltext::check_analyzer(*analyzer)) return std::nullopt;
        return *version + '\t' + *analyzer;
    }
    const std::string type = upper_ascii(field.type);
    const auto options = schema::hnsw_options(index);
    if (!options || !type.starts_with("VECTOR") || !type.ends_with(')')) return std::nullopt;
    std::string text;
    for (const std::uint32_t number :
         {hnsw::kGraphVersion, static_cast<std::uint32_t>(options->metric), options->m,
          options->ef_construction})
        text += std::to_string(number) + '\t';
    return text;
}

/// Describes what decides which records are rows, how they are read, and where segments are kept.
std::string describe_indexed_rows(const contract::Topic& topic) {
    std::string text = topic.secrecy + '\t' + topic.model + '\t' +
                       std::to_string(topic.cleanup_generation) +
                       (has_segment_files(topic) ? "\tfiles" : "\tmemory");
    if (topic.cdc) text += "\tcdc " + topic.cdc->version;
    if (!topic.is_keyed()) return text;
    text += "\tkeyed " + std::to_string(topic.partition_count) + ' ' +
            std::to_string(static_cast<int>(topic.strategy.kind)) + topic.strategy.source;
    for (const contract::Field& field : topic.fields)
        if (field.is_key) text += '\n' + field.member() + '\t' + field.type;
    return text;
}

}  // namespace

bool SearchIndex::is_fulltext() const {
    return definition.kind == schema::kFulltextIndex;
}

bool has_segment_files(const contract::Topic& topic) {
    return topic.secrecy.empty() && topic.columns != contract::ColumnPolicy::kNever;
}

std::vector<SearchIndex> search_indexes(const contract::TopicPtr& topic) {
    std::vector<SearchIndex> indexes;
    if (topic->indexes.empty() || !topic->view.empty() || topic->external) return indexes;
    for (const schema::Index& index : declared_indexes(*topic)) {
        if (!index.is_search() || index.columns.empty()) continue;
        const contract::Field* const field = topic->find_field(index.columns.front().name);
        const auto method = field == nullptr ? std::nullopt : describe_search_method(index, *field);
        if (!method) continue;
        const Source column =
            source_of_field(static_cast<std::size_t>(field - topic->fields.data()));
        const std::string described = std::string(kSegmentFormat) + '\n' + index.kind + *method +
                                      '\n' + field->member() + '\t' + field->type + '\t' +
                                      std::to_string(field_id(*topic, column)) + '\n' +
                                      describe_indexed_rows(*topic);
        indexes.push_back({.topic = topic,
                           .definition = index,
                           .column = column,
                           .series = SipHash<2, 4>::of(as_bytes(described), 0, 0) | 1});
    }
    return indexes;
}

}  // namespace dlog::duck
