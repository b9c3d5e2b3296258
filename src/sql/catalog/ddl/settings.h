/// ALTER TABLE ... SET (name = value). Kafka's AlterConfigs runs this statement too, if it changes
/// the columns, constraints, indexes, model or kind of a topic.
#pragma once

#include "ddl/table.h"

namespace dlog::ddl {

/// Applies the settings; an empty value removes one. It rewrites no record and changes no other
/// relation, so it fails if the equivalent DDL would have to, or if the rows violate the result.
[[nodiscard]] Done change_settings(Database& database, Table& table, Settings settings);
/// Runs the checks of CREATE TABLE or CREATE VIEW on a new topic's settings, and creates nothing.
/// Kafka's CreateTopics calls it with `CREATE TABLE name () WITH (validate_only, ...)`.
[[nodiscard]] Done check_new_definition(Database& database, const std::string& name,
                                        Settings settings);

}  // namespace dlog::ddl
