/// Sequences. Each is a topic with one row, which says how far its values are handed out.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ddl/table.h"

namespace dlog::ddl {

/// The key of a sequence's row.
inline constexpr std::string_view kSequenceKey = "1";

/// Values of a sequence that follow each other.
struct SequenceRange {
    std::int64_t next = 0;
    std::int64_t last = 0;
    std::int64_t count = 0;
};
/// Returns up to `wanted` values behind `value`, and at least one. Fails with 2200H at the end of a
/// sequence that does not cycle.
[[nodiscard]] Result<SequenceRange> next_range(const std::string& name,
                                               const schema::Sequence& sequence,
                                               SequenceValue value, std::int64_t wanted);

/// The readers stand behind the word SEQUENCE.
[[nodiscard]] Done create_sequence(Database& database, SqlReader& reader, bool is_temporary);
[[nodiscard]] Done alter_sequence(Database& database, SqlReader& reader);
[[nodiscard]] Done drop_sequences(Database& database, SqlReader& reader);

/// Makes the sequence of a serial or identity column, and makes it the column's default. Returns
/// its name.
[[nodiscard]] Result<std::string> add_column_sequence(Database& database, const Table& table,
                                                      contract::Field& column,
                                                      schema::SequenceOptions options,
                                                      bool is_temporary);
[[nodiscard]] Done change_sequence(Database& database, const contract::TopicPtr& topic,
                                   const schema::SequenceOptions& options);
[[nodiscard]] Done rename_sequence(Database& database, const contract::TopicPtr& topic,
                                   const std::string& name);

/// The sequences that a column of the table owns; without `column`, those of all its columns.
[[nodiscard]] Result<std::vector<contract::TopicPtr>> owned_sequences(Database& database,
                                                                    const std::string& table,
                                                                    std::string_view column = {});

/// Returns `users_id_seq` for `nextval('public.users_id_seq'::regclass)`; nothing for other SQL.
[[nodiscard]] std::optional<std::string> sequence_in(std::string_view default_value);
/// `nextval('users_id_seq')`
[[nodiscard]] std::string next_value_of(const std::string& sequence);

}  // namespace dlog::ddl
