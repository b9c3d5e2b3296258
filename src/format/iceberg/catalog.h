/// The paths and answers of Iceberg's REST catalog (rest-catalog-open-api.yaml) that readers need.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace dlog::iceberg {

/// The one namespace, named like the schema that SQL has the topics in.
inline constexpr std::string_view kNamespace = "public";

struct CatalogPath {
    enum class Kind : std::uint8_t {
        kUnknown,
        kConfig,
        kNamespaces,
        kNamespace,
        kTables,
        kTable,
        kMetrics,  ///< takes a reader's report of a scan
    };
    Kind kind = Kind::kUnknown;
    /// Empty if the path names none.
    std::string name_space = {};
    std::string table = {};

    bool operator==(const CatalogPath&) const = default;
};

/// `path` follows "/v1/".
[[nodiscard]] CatalogPath parse_catalog_path(std::string_view path);

/// It lists the endpoints, so that clients refuse to write before they ask.
[[nodiscard]] std::string config_json();
/// The namespaces in a parent: there is only the one at the top.
[[nodiscard]] std::string namespaces_json(bool has_parent);
[[nodiscard]] std::string namespace_json();
[[nodiscard]] std::string tables_json(std::span<const std::string> names);
[[nodiscard]] std::string loaded_table_json(std::string_view metadata_location,
                                            std::string_view metadata);
/// `type` is the name of one of Iceberg's exceptions: clients tell errors apart by it.
[[nodiscard]] std::string error_json(int status, std::string_view type, std::string_view message);

}  // namespace dlog::iceberg
