/// nextval, setval, currval and lastval. An engine reserves a range of a sequence's values with one
/// conditional write, outside any transaction, and its sessions allocate from that range.
#pragma once

#include <optional>
#include <string>

#include "ddl/database.h"
#include "duck/duckdb.h"

namespace dlog::duck {

void add_sequence_functions(duckdb::DatabaseInstance& database);

/// See `ddl::Database`. The first two functions require a transaction and throw on error.
[[nodiscard]] ddl::SequenceValue sequence_value(duckdb::ClientContext& context,
                                                const contract::TopicPtr& sequence);
void set_sequence_value(duckdb::ClientContext& context, const contract::TopicPtr& sequence,
                        ddl::SequenceValue value);
[[nodiscard]] const schema::Sequence* temporary_sequence(duckdb::ClientContext& context,
                                                         const std::string& name);
void set_temporary_sequence(duckdb::ClientContext& context, const std::string& name,
                            std::optional<schema::Sequence> sequence);

}  // namespace dlog::duck
