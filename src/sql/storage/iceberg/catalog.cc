#include "iceberg/catalog.h"

#include <algorithm>
#include <utility>

#include "base/json.h"

namespace dlog::iceberg {
namespace {

constexpr std::string_view kEndpoints[] = {
    "GET /v1/{prefix}/namespaces",
    "GET /v1/{prefix}/namespaces/{namespace}",
    "HEAD /v1/{prefix}/namespaces/{namespace}",
    "GET /v1/{prefix}/namespaces/{namespace}/tables",
    "GET /v1/{prefix}/namespaces/{namespace}/tables/{table}",
    "HEAD /v1/{prefix}/namespaces/{namespace}/tables/{table}",
    "POST /v1/{prefix}/namespaces/{namespace}/tables/{table}/metrics"};

/// Consumes the next path segment.
std::string_view take_part(std::string_view& path) {
    const std::string_view part = path.substr(0, path.find('/'));
    path.remove_prefix(std::min(part.size() + 1, path.size()));
    return part;
}

std::string namespace_levels() {
    return '[' + json_string(kNamespace) + ']';
}

}  // namespace

CatalogPath parse_catalog_path(std::string_view path) {
    using enum CatalogPath::Kind;
    if (path == "config") return {.kind = kConfig};
    if (take_part(path) != "namespaces") return {};
    if (path.empty()) return {.kind = kNamespaces};
    const std::string name_space(take_part(path));
    if (name_space.empty()) return {};
    if (path.empty()) return {.kind = kNamespace, .name_space = name_space};
    if (take_part(path) != "tables") return {};
    if (path.empty()) return {.kind = kTables, .name_space = name_space};
    const std::string table(take_part(path));
    if (table.empty() || !(path.empty() || path == "metrics")) return {};
    return {.kind = path.empty() ? kTable : kMetrics, .name_space = name_space, .table = table};
}

std::string config_json() {
    return json_object({{"defaults", "{}"},
                        {"overrides", "{}"},
                        {"endpoints", json_array(kEndpoints, json_string)}});
}

std::string namespaces_json(bool has_parent) {
    return json_object({{"namespaces", has_parent ? "[]" : '[' + namespace_levels() + ']'}});
}

std::string namespace_json() {
    return json_object({{"namespace", namespace_levels()}, {"properties", "{}"}});
}

std::string tables_json(std::span<const std::string> names) {
    const auto identifier = [](const std::string& name) {
        return json_object({{"namespace", namespace_levels()}, {"name", json_string(name)}});
    };
    return json_object({{"identifiers", json_array(names, identifier)}});
}

std::string loaded_table_json(std::string_view metadata_location, std::string_view metadata,
                              std::string config) {
    return json_object({{"metadata-location", json_string(metadata_location)},
                        {"metadata", std::string(metadata)},
                        {"config", std::move(config)}});
}

std::string error_json(int status, std::string_view type, std::string_view message) {
    return json_object({{"error", json_object({{"message", json_string(message)},
                                               {"type", json_string(type)},
                                               {"code", std::to_string(status)}})}});
}

}  // namespace dlog::iceberg
