/// A table's `fulltext` and `hnsw` indexes, resolved against its columns.
#pragma once

#include <cstdint>
#include <vector>

#include "contract/topic.h"
#include "schema/indexes.h"
#include "tables/table.h"

namespace dlog::duck {

struct SearchIndex {
    contract::TopicPtr topic;
    schema::Index definition;
    /// The indexed column, which is always a declared one.
    Source column = Source::kField;
    /// A hash of everything that determines the content of a segment. It is never 0, and does not
    /// change when the index, the column or the table is renamed.
    std::uint64_t series = 0;

    [[nodiscard]] bool is_fulltext() const;
    [[nodiscard]] const contract::Field& field() const {
        return topic->fields[field_index(column)];
    }
};

/// Whether the topic's segments are files. Otherwise they exist only in memory.
[[nodiscard]] bool has_segment_files(const contract::Topic& topic);

/// Omits indexes with an invalid definition, and `fulltext` ones if that component is missing.
[[nodiscard]] std::vector<SearchIndex> search_indexes(const contract::TopicPtr& topic);

}  // namespace dlog::duck
