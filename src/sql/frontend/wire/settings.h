/// A session's settings (PostgreSQL documentation, chapter 20). Only non-default values are stored.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "contract/client.h"
#include "contract/error.h"

namespace dlog::wire {

class Output;

/// The parameters of a client's startup message.
using StartupParameters = std::vector<std::pair<std::string_view, std::string_view>>;

/// Returns the error for an unknown setting name.
[[nodiscard]] contract::Error no_such_setting(std::string_view name);

/// Names are case-insensitive. A name with a dot is a custom setting and accepts any string.
class Settings {
  public:
    /// The values changed by SET, keyed by lowercase name.
    struct Changes {
        using Values = std::map<std::string, std::string, std::less<>>;
        Values of_session;
        Values of_transaction;
    };

    /// Returns the value as SHOW formats it, or nullopt if there is no such setting.
    [[nodiscard]] std::optional<std::string> find(std::string_view name) const;
    /// An empty `value` resets the setting. With `is_local`, the change lasts for the transaction.
    [[nodiscard]] contract::Result<void> set(std::string_view name,
                                             std::optional<std::string_view> value,
                                             bool is_local = false);
    void reset_all();
    /// The rows of `pg_settings`.
    [[nodiscard]] std::vector<contract::Setting> rows() const;
    /// Returns a setting such as `statement_timeout`. Zero means no timeout.
    [[nodiscard]] Duration timeout(std::string_view name) const;
    /// Incremented whenever a value may have changed.
    [[nodiscard]] std::uint64_t version() const { return version_; }

    /// Until `end_transaction`, a new default isolation level has no effect. Idempotent.
    void begin_transaction();
    /// Commits or rolls back the changes made since the last call.
    void end_transaction(bool is_committed);
    /// These two are for savepoints.
    [[nodiscard]] const Changes& changes() const { return changes_; }
    void restore(Changes changes);
    /// The values that RESET restores. They include each custom setting that was ever set.
    [[nodiscard]] const Changes::Values& reset_values() const { return at_start_; }

    /// Applies the startup parameters, including those in `options`.
    [[nodiscard]] contract::Result<void> start(const StartupParameters& parameters);
    /// Makes the current values the ones that RESET restores.
    void remember();

    /// Writes ParameterStatus for each reported setting that changed since the last call.
    void report(Output& output);

  private:
    /// Returns the value set by the client, or null if the setting has its default.
    [[nodiscard]] const std::string* given(std::string_view key) const;
    void will_change();

    Changes::Values at_start_;
    Changes changes_;
    /// The values before the open transaction's first change.
    std::optional<Changes> before_;
    /// The default isolation level when the open transaction began.
    std::optional<std::string> isolation_at_begin_;
    std::vector<std::optional<std::string>> reported_;
    std::uint64_t version_ = 1;
    std::uint64_t reported_version_ = 0;
};

}  // namespace dlog::wire
