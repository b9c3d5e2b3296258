/// Client quotas, and the lookup of the quota that applies to a client (KIP-55, KIP-546, KIP-599).
#pragma once

#include <compare>
#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "metadata/controller.h"

namespace dlog::metadata {

inline constexpr std::string_view kProducerByteRate = "producer_byte_rate";
inline constexpr std::string_view kConsumerByteRate = "consumer_byte_rate";
inline constexpr std::string_view kRequestPercentage = "request_percentage";
inline constexpr std::string_view kControllerMutationRate = "controller_mutation_rate";
inline constexpr std::string_view kConnectionCreationRate = "connection_creation_rate";
/// The limit on requests per second from one address. Kafka has no such quota.
inline constexpr std::string_view kRequestRate = "request_rate";

/// In the order in which Kafka's tools write the parts of an entity.
enum class QuotaEntityType : std::uint8_t { kUser, kClientId, kIp };

[[nodiscard]] std::string_view entity_type_name(QuotaEntityType type);
[[nodiscard]] std::optional<QuotaEntityType> parse_entity_type(std::string_view name);

/// The subject of a quota: a user, a client id, both together, or an IP address. A part without a
/// name is the default for its type, and applies to all that have no quota of their own.
using QuotaEntity = std::map<QuotaEntityType, std::optional<std::string>>;

/// Formats an entity for messages, for example "user 'alice', default client-id".
[[nodiscard]] std::string entity_text(const QuotaEntity& entity);

/// Values by key, such as producer_byte_rate.
using QuotaValues = std::map<std::string, double, std::less<>>;

/// A quota that applies to a client, and whether other clients share it.
struct QuotaMatch {
    double value = 0;
    /// The quota is tracked separately for each user.
    bool is_per_user = false;
    /// The quota is tracked separately for each client id.
    bool is_per_client = false;
    /// All users of the user's tenant count as one user (`access::charged_user`).
    bool is_per_tenant = false;

    bool operator==(const QuotaMatch&) const = default;
};

/// The filter of DescribeClientQuotas.
struct QuotaFilter {
    /// These parts must match exactly: either the given name or the default.
    QuotaEntity exact;
    /// These types match any name, and the default.
    std::set<QuotaEntityType> any;
    /// If true, entities with additional parts do not match.
    bool is_strict = false;
};

/// All quotas of a cluster. It is a value type: copy a shared one before you change it.
class ClientQuotas {
  public:
    void set(const QuotaEntity& entity, const std::string& key, double value);
    void remove(const QuotaEntity& entity, const std::string& key);
    [[nodiscard]] bool is_empty() const { return entries_.empty(); }

    /// Returns the most specific quota for `key`, in KIP-55 order: user with client id, then user,
    /// then client id. At each step, names take precedence over defaults.
    [[nodiscard]] std::optional<QuotaMatch> find(std::string_view key, const std::string& user,
                                                 const std::string& client_id) const;
    /// Returns the quota for `key` of an IP address: its own if set, else the default.
    [[nodiscard]] std::optional<double> find_of_address(std::string_view key,
                                                        const std::string& ip) const;
    /// Returns null if the entity has no quota.
    [[nodiscard]] const QuotaValues* values_of(const QuotaEntity& entity) const;
    [[nodiscard]] std::vector<std::pair<QuotaEntity, QuotaValues>> matching(
        const QuotaFilter& filter) const;

  private:
    [[nodiscard]] std::optional<double> value(const QuotaEntity& entity,
                                              std::string_view key) const;
    std::map<QuotaEntity, QuotaValues> entries_;
};
using ClientQuotasPtr = std::shared_ptr<const ClientQuotas>;

struct QuotaOperation {
    std::string key;
    /// Without a value, the quota is removed.
    std::optional<double> value;
};

/// The parts of an entity as a client sent them, unchecked.
using NamedEntity = std::vector<std::pair<std::string, std::optional<std::string>>>;

struct QuotaAlteration {
    NamedEntity entity;
    std::vector<QuotaOperation> operations;
};

struct AlterClientQuotas {
    std::vector<QuotaAlteration> alterations;
    bool validate_only = false;
};

/// One result per entity, in request order. A duplicated entity gets a single error result.
using AlterClientQuotasReply = std::vector<std::pair<NamedEntity, Rejection>>;

[[nodiscard]] Decision<AlterClientQuotasReply> decide(const State& state,
                                                      const AlterClientQuotas& request);

/// One unvalidated filter component of DescribeClientQuotas. `match_type` is 0 for exactly `match`,
/// 1 for the default, 2 for any.
struct QuotaCondition {
    std::string entity_type;
    std::int8_t match_type = 0;
    std::optional<std::string> match;
};

[[nodiscard]] std::expected<QuotaFilter, Rejection> make_filter(
    const std::vector<QuotaCondition>& conditions, bool is_strict);

/// Returns the record that sets or removes `key` for `entity`.
[[nodiscard]] ClientQuotaRecord quota_record(const QuotaEntity& entity, const std::string& key,
                                             std::optional<double> value);
/// Returns the entity of a record, or an empty entity if one of its types is unknown to this
/// version.
[[nodiscard]] QuotaEntity entity_of(const ClientQuotaRecord& record);

}  // namespace dlog::metadata
