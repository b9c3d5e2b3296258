/// nextval, setval, currval and lastval. An engine reserves a range of a sequence's values by one
/// conditional record, outside of any transaction, and its sessions hand these out.
#pragma once

#include <optional>
#include <string>

#include "ddl/database.h"
#include "duck/duckdb.h"

namespace dlog::duck {

void add_sequence_functions(duckdb::DatabaseInstance& database);

/// These are as in `ddl::Database`. The first two need a transaction, and throw.
[[nodiscard]] ddl::SequenceValue sequence_value(duckdb::ClientContext& context,
                                                const contract::TopicPtr& sequence);
void set_sequence_value(duckdb::ClientContext& context, const contract::TopicPtr& sequence,
                        ddl::SequenceValue value);
[[nodiscard]] const schema::Sequence* temporary_sequence(duckdb::ClientContext& context,
                                                         const std::string& name);
[[nodiscard]] std::vector<std::string> temporary_sequence_names(duckdb::ClientContext& context);
void set_temporary_sequence(duckdb::ClientContext& context, const std::string& name,
                            std::optional<schema::Sequence> sequence);

}  // namespace dlog::duck
