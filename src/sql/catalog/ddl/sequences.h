/// Sequences. Each is a topic with one row, which records the last allocated value.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/table.h"
#include "statements/parser/definitions.h"

namespace dlog::ddl {

/// A run of consecutive sequence values.
struct SequenceRange {
    std::int64_t next = 0;
    std::int64_t last = 0;
    std::int64_t count = 0;
};
/// Returns between one and `wanted` values after `value`. Fails with 2200H at the end of a sequence
/// that does not cycle.
[[nodiscard]] Result<SequenceRange> next_range(const std::string& name,
                                               const schema::Sequence& sequence,
                                               SequenceValue value, std::int64_t wanted);

[[nodiscard]] Done create_sequence(Database& database, const parser::CreateSequence& statement);
/// Also runs ALTER TABLE on a sequence.
[[nodiscard]] Done alter_sequence(Database& database, const parser::Alter& alter);
[[nodiscard]] Done drop_sequences(Database& database, const parser::Drop& drop);

/// Creates the sequence of a serial or identity column, sets the column's default to use it, and
/// returns its name.
[[nodiscard]] Result<std::string> add_column_sequence(Database& database, const Table& table,
                                                      contract::Field& column,
                                                      schema::SequenceOptions options,
                                                      bool is_temporary);
[[nodiscard]] Done change_sequence(Database& database, const contract::TopicPtr& topic,
                                   const schema::SequenceOptions& options);
[[nodiscard]] Done rename_sequence(Database& database, const contract::TopicPtr& topic,
                                   const std::string& name);

/// Removes the defaults that use the sequence, or fails without CASCADE. It ignores the tables
/// in `skipped`, which the caller drops or alters.
[[nodiscard]] Done detach_sequence(Database& database, const contract::TopicPtr& topic,
                                   bool cascades, const std::vector<std::string>& skipped = {});

/// The sequences that a column of the table owns; without `column`, those of all its columns.
[[nodiscard]] Result<std::vector<contract::TopicPtr>> owned_sequences(Database& database,
                                                                      const std::string& table,
                                                                      std::string_view column = {});

/// Returns the default expression for a sequence, such as `nextval('users_id_seq')`.
[[nodiscard]] std::string next_value_of(const std::string& sequence);
/// Makes the table the owner of the sequences. An empty `column` keeps their owning columns.
[[nodiscard]] Done change_owner(Database& database,
                                const std::vector<contract::TopicPtr>& sequences,
                                const std::string& table, const std::string& column);

}  // namespace dlog::ddl
