/// Parses the requests of Confluent's REST API (docs/guides/sql/schema-registry.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "registry/confluent/records.h"
#include "registry/confluent/schema.h"

namespace dlog::confluent {

enum class Action : std::uint8_t {
    kListTypes,
    kListContexts,
    kListSchemas,
    kGetSchema,
    kListSubjectsOfSchema,
    kListVersionsOfSchema,
    kListSubjects,
    kListVersions,
    kGetVersion,
    kFindByMetadata,
    kListReferrers,
    kLookUp,
    kTestCompatibility,
    kGetConfig,
    kGetMode,
    // The following ones may change the registry.
    kRegister,
    kDeleteSubject,
    kDeleteVersion,
    kSetConfig,
    kDeleteConfig,
    kSetMode,
    kDeleteMode,
    /// Permanently deletes all that begins with `subject`. It has no route: deleting a tenant does
    /// it.
    kDeleteNamespace,
};

using Parameters = std::vector<std::pair<std::string, std::string>>;

inline constexpr std::int32_t kLatestVersion = -1;

struct Request {
    Action action = Action::kListTypes;
    /// The name in the audit log. Empty for a request that changes nothing.
    std::string_view audit_name = {};
    /// The path ends in `/schema`, so the response is only the schema's text.
    bool wants_text = false;
    /// The client has sent the header Confluent-Accept-Unknown-Properties.
    bool accepts_new_members = false;
    Parameters parameters = {};

    // From the path, or from the body of a registration.
    std::string subject = {};
    std::optional<std::int32_t> version = {};
    std::optional<std::int32_t> id = {};
    std::string guid = {};

    // From the body.
    SchemaPtr schema = nullptr;
    Config config = {};
    std::string mode = {};

    // From the node.
    std::string user = {};
    /// The subject's topic checks its records with the schemas, for validation or for rules.
    bool is_enforced = false;
    /// The subject's topic has a retention lock or a legal hold, so its records must stay readable.
    bool is_protected = false;

    /// Returns the first query parameter of this name, or an empty string.
    [[nodiscard]] std::string_view parameter(std::string_view name) const;
    [[nodiscard]] bool flag(std::string_view name) const;
};

/// `path` has the percent-decoded segments.
[[nodiscard]] Result<Request> parse_request(std::string_view method,
                                            const std::vector<std::string>& path,
                                            Parameters parameters, std::string_view body);

/// Returns the body of an error response.
[[nodiscard]] std::string error_json(std::int32_t code, std::string_view message);

}  // namespace dlog::confluent
