#include "metadata/settings/retention_lock.h"

#include "base/result.h"
#include "base/time_text.h"
#include "base/trim.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/tiering.h"
#include "metadata/state.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

struct Protection {
    explicit Protection(const ConfigMap& topic)
        : until(value(topic, kLockUntilSetting)),
          hold(value(topic, kLegalHoldSetting)),
          age_ms(parse_integer(value(topic, kLockAgeSetting)).value_or(-1)) {
        if (age_ms == -1) age_ms = INT64_MAX;
    }
    static std::string value(const ConfigMap& topic, std::string_view name) {
        const auto found = topic.find(name);
        return found == topic.end() ? "" : std::string(trim(found->second));
    }
    /// A date means its first moment in UTC.
    [[nodiscard]] std::expected<std::int64_t, std::string> until_ms() const {
        return parse_rfc3339(until.contains(':') ? until : until + "T00:00:00Z");
    }
    [[nodiscard]] bool is_enforced() const { return !until.empty() || !hold.empty(); }
    bool operator==(const Protection&) const = default;

    std::string until;
    std::string hold;
    std::int64_t age_ms;
};

std::unexpected<Rejection> violation(std::string message) {
    return reject(protocol::ErrorCode::kPolicyViolation, std::move(message));
}

std::expected<void, Rejection> check_lock_values(const Protection& lock) {
    const char* fault = nullptr;
    if (!lock.until.empty() && !lock.until_ms())
        fault = "retention.lock.until must be like 2035-01-01 or 2035-01-01T12:00:00Z.";
    if (lock.age_ms <= 0) fault = "retention.lock.ms must be positive, or -1.";
    if (lock.until.empty() && lock.age_ms != INT64_MAX)
        fault = "retention.lock.ms needs retention.lock.until.";
    if (fault == nullptr) return {};
    return reject(protocol::ErrorCode::kInvalidConfig, std::string("Configuration ") + fault);
}

/// Returns a change that could discard records, or null.
const char* lossy_change(const ConfigMap& present, const ConfigMap& next) {
    // Backdated records would expire early. `present` may inherit LogAppendTime from the nodes.
    const std::string times = Protection::value(next, "message.timestamp.type");
    if (times != "LogAppendTime" && times != Protection::value(present, "message.timestamp.type"))
        return "change to CreateTime";
    if (tiering_of(present, {}).is_enabled && !tiering_of(next, {}).is_enabled)
        return "disable tiered storage";
    if (sets_unclean_election(next) && !sets_unclean_election(present))
        return "enable unclean leader elections";
    return nullptr;
}

}  // namespace

std::int64_t protected_age_ms(const ConfigMap& topic) {
    const Protection protection(topic);
    if (!protection.hold.empty()) return INT64_MAX;
    return protection.until.empty() ? 0 : protection.age_ms;
}

void keep_protection(const ConfigMap& present, ConfigMap& wanted) {
    const Protection own(present);
    const Protection source(wanted);
    const auto keep = [&](std::string_view name) {
        wanted.erase(std::string(name));
        if (const auto found = present.find(name); found != present.end()) wanted.insert(*found);
    };
    if (source.hold.empty() || !own.hold.empty()) keep(kLegalHoldSetting);
    if (source.until_ms().value_or(INT64_MIN) <= own.until_ms().value_or(INT64_MIN))
        keep(kLockUntilSetting);
    if (source.until.empty() || (!own.until.empty() && source.age_ms < own.age_ms))
        keep(kLockAgeSetting);
}

bool is_locked_at(const ConfigMap& topic, Timestamp now) {
    const Protection protection(topic);
    return protection.is_enforced() && now.ms < protection.until_ms().value_or(INT64_MIN);
}

std::expected<void, Rejection> check_unprotected(const TopicState& topic) {
    const Protection protection(topic.configs);
    // A hidden topic with these settings was never committed.
    if (!protection.is_enforced() || topic.catalog.is_hidden()) return {};
    return violation("The topic '" + topic.name + "' is protected by " +
                     (protection.hold.empty()
                          ? "a retention lock. After " + protection.until +
                                ", a super user can delete the setting retention.lock.until."
                          : "a legal hold."));
}

std::expected<void, Rejection> check_protection_change(const Author& author,
                                                       const ConfigMap& present,
                                                       const ConfigMap& next, Timestamp now) {
    const Protection before(present);
    const Protection after(next);
    DLOG_TRY(check_lock_values(after));
    // Otherwise any user could fill the disks with records that nobody can delete.
    if (before != after && !author.is_super)
        return violation("Only a super user can set or change a retention lock or a legal hold.");
    if (!before.is_enforced()) return {};
    // The writer of a copy chooses the timestamps.
    if (!author.is_super && !mirror_source_of(next).empty() && mirror_source_of(present).empty())
        return violation(
            "Only a super user can set mirror.source on a topic with a retention lock or a legal "
            "hold.");
    if (const char* const change = lossy_change(present, next))
        return violation(std::string("A topic with a retention lock or a legal hold cannot ") +
                         change + '.');
    if (!before.hold.empty() && after.hold.empty() && !author.is_owner) {
        return violation(
            "A legal hold can be released only through a node's owner socket: use --bootstrap "
            "unix:DATA_DIR/dlog.sock, and change no other setting.");
    }
    const std::int64_t until_ms = before.until_ms().value_or(INT64_MIN);
    const bool is_weaker =
        after.until_ms().value_or(INT64_MIN) < until_ms || after.age_ms < before.age_ms;
    if (is_weaker && now.ms < until_ms)
        return violation("The retention lock cannot be shortened or removed before " +
                         before.until + '.');
    return {};
}

}  // namespace dlog::metadata
