/// The read-only paths and responses of Iceberg's REST catalog (rest-catalog-open-api.yaml).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// The only namespace. It has the name of the SQL schema that contains the topics.
inline constexpr std::string_view kNamespace = "public";

struct CatalogPath {
    enum class Kind : std::uint8_t {
        kUnknown,
        kConfig,
        kNamespaces,
        kNamespace,
        kTables,
        kTable,
        kMetrics,  ///< receives a client's scan report
    };
    Kind kind = Kind::kUnknown;
    /// Empty if the path has no namespace.
    std::string name_space = {};
    std::string table = {};

    bool operator==(const CatalogPath&) const = default;
};

/// `path` is the part of the URL after "/v1/".
[[nodiscard]] CatalogPath parse_catalog_path(std::string_view path);

/// The config response lists the supported endpoints, so clients reject writes locally.
[[nodiscard]] std::string config_json();
/// Lists the child namespaces. There is only one namespace, at the top level.
[[nodiscard]] std::string namespaces_json(bool has_parent);
[[nodiscard]] std::string namespace_json();
[[nodiscard]] std::string tables_json(std::span<const std::string> names);
/// `config` is a JSON object of the properties that a client needs to read the table's files.
[[nodiscard]] std::string loaded_table_json(std::string_view metadata_location,
                                            std::string_view metadata, std::string config = "{}");
/// `type` is an Iceberg exception name, which clients use to distinguish errors.
[[nodiscard]] std::string error_json(int status, std::string_view type, std::string_view message);

}  // namespace dlog::iceberg
