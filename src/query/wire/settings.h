/// The settings of a session (PostgreSQL's documentation, chapter 20). It keeps only those that
/// differ from their defaults.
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

/// The parameters of a client's first message.
using StartupParameters = std::vector<std::pair<std::string_view, std::string_view>>;

/// The error for a name that no setting has.
[[nodiscard]] contract::Error no_such_setting(std::string_view name);

/// Names are in any case. One with a point in it is the client's own, and takes any text.
class Settings {
  public:
    /// What SET has done, by names in lower case.
    struct Changes {
        using Values = std::map<std::string, std::string, std::less<>>;
        Values of_session;
        Values of_transaction;
    };

    /// The value as SHOW gives it. Returns nothing if there is no such setting.
    [[nodiscard]] std::optional<std::string> find(std::string_view name) const;
    /// Without a value it is reset. With `is_local` it lasts until the transaction ends.
    [[nodiscard]] contract::Result<void> set(std::string_view name,
                                           std::optional<std::string_view> value,
                                           bool is_local = false);
    void reset_all();
    /// The rows of `pg_settings`.
    [[nodiscard]] std::vector<contract::Setting> rows() const;
    /// Zero: there is none.
    [[nodiscard]] Duration statement_timeout() const;
    /// Grows whenever a value may have changed.
    [[nodiscard]] std::uint64_t version() const { return version_; }

    /// Keeps or undoes what was set since the last call.
    void end_transaction(bool is_committed);
    /// These two are for savepoints.
    [[nodiscard]] const Changes& changes() const { return changes_; }
    void restore(Changes changes);

    /// Sets what a client's first message asks for, also in its `options`.
    [[nodiscard]] contract::Result<void> start(const StartupParameters& parameters);
    /// The present values become those that RESET goes back to.
    void remember();

    /// Tells the client those that it follows and that have changed since the last time.
    void report(Output& output);

  private:
    /// The value that the client has given a setting. Returns null if it has its default.
    [[nodiscard]] const std::string* given(std::string_view key) const;
    void will_change();

    Changes::Values at_start_;
    Changes changes_;
    /// As they were before the first change of the open transaction.
    std::optional<Changes> before_;
    std::vector<std::optional<std::string>> reported_;
    std::uint64_t version_ = 1;
    std::uint64_t reported_version_ = 0;
};

}  // namespace dlog::wire
