/// The mapping between SQL's qualified names and topic names (docs/decisions/0065-schemas.md).
/// The topic name of an object is also called its full name.
///
/// | object                          | topic                  |
/// | ------------------------------- | ---------------------- |
/// | table `dlog.public.orders`      | `orders`               |
/// | table `dlog.staging.orders`     | `staging.orders`       |
/// | table `shop.public.orders`      | `shop..orders`         |
/// | table `shop.staging.orders`     | `shop..staging.orders` |
/// | schema `staging`                | `staging.`             |
/// | database `shop`                 | `shop..`               |
/// | schema `staging` of `shop`      | `shop..staging.`       |
/// | function `staging.total`        | `staging.total__fn`    |
/// | table `"a b"`                   | `a_x0020_b`            |
///
/// So the topic of a namespace is named by the prefix of its members, and one prefixed ACL covers
/// both. Views, sequences and types are named like tables.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::names {

inline constexpr std::string_view kPublic = "public";
/// Ends the topic of a function, which may have the same name as a table.
inline constexpr std::string_view kFunctionEnding = "__fn";

struct Name {
    /// Empty for the default database.
    std::string database = {};
    std::string schema = std::string(kPublic);
    /// Empty for the topic of a schema or database itself.
    std::string object = {};
    /// The object is no topic, so `topic_of` does not escape its name.
    bool is_verbatim = false;

    bool operator==(const Name&) const = default;
};

/// Replaces each character that Kafka does not allow in a topic name by `_xHHHH_`, as SQL/XML does
/// for element names (ISO/IEC 9075-14 §9.1). The result is its own escaped form.
[[nodiscard]] std::string escaped_name(std::string_view name);
/// The inverse of `escaped_name`, which leaves every other `_x` as it is.
[[nodiscard]] std::string unescaped_name(std::string_view topic);
[[nodiscard]] std::string topic_of(const Name& name);
/// The topic of a schema, and the prefix of its members. That of `public` is the database's.
[[nodiscard]] std::string schema_topic(std::string_view database, std::string_view schema);
/// The topic of a created database, and the prefix of its members. Empty for the default database.
[[nodiscard]] std::string database_topic(std::string_view database);

/// Whether the schema or database with this topic name exists.
using HasNamespace = std::function<bool(const std::string& topic)>;

/// The inverse of `topic_of`. A prefix is a namespace only if that exists, so `a.b` is otherwise
/// the table "a.b" of the schema `public`.
[[nodiscard]] Name name_of(std::string_view topic, const HasNamespace& exists);

/// Whether the engine owns this schema, such as `pg_catalog` or `pg_temp`. False for `public`.
[[nodiscard]] bool is_system_schema(std::string_view schema);
/// Fails with 42602 unless a schema or database can have this name. `kind` is for the message.
[[nodiscard]] contract::Result<void> check_namespace_name(std::string_view kind,
                                                          std::string_view name);

}  // namespace dlog::names
