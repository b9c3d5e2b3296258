/// Gives statements access to the client connection: its settings and its notices.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/error.h"
#include "contract/time_zone.h"

namespace dlog::contract {

/// A row of `pg_settings`. An empty string means NULL, except in the value fields.
struct Setting {
    std::string name;
    std::string value;  ///< expressed in `unit`, without the suffix
    std::string unit = {};
    std::string category = {};
    std::string context = {};  ///< "user", "postmaster" and so on: who may change it
    std::string type = {};     ///< "bool", "integer", "real", "string" or "enum"
    std::string source = {};   ///< "default", "client" or "session"
    std::string least = {};
    std::string most = {};
    std::vector<std::string> choices = {};
    std::string boot_value = {};
    std::string reset_value = {};
};

/// A row of `pg_prepared_statements` or of `pg_cursors`.
struct HeldStatement {
    std::string name;
    std::string text;
    std::int64_t made_us = 0;                   ///< since 1970-01-01
    std::vector<std::int32_t> parameters = {};  ///< type OIDs
    bool is_from_sql = false;
    bool is_holdable = false;
    bool is_binary = false;
    bool is_scrollable = false;
};

/// May be called from any thread of a running statement.
class Client {
  public:
    virtual ~Client() = default;
    /// Returns the value as SHOW prints it, or `nullopt` for an unknown setting.
    [[nodiscard]] virtual std::optional<std::string> setting(std::string_view name) = 0;
    /// Implements `set_config`. Returns the new value as SHOW prints it.
    [[nodiscard]] virtual Result<std::string> set(std::string_view name, std::string_view value,
                                                  bool is_local) = 0;
    [[nodiscard]] virtual Result<void> reset(std::string_view name, bool is_local) = 0;
    [[nodiscard]] virtual std::vector<Setting> settings() = 0;
    /// Sends a NOTICE before the statement's response ends. SQLSTATE classes 01 and 25 are
    /// warnings.
    virtual void notice(Error notice) = 0;
    /// The number that `pg_backend_pid` returns.
    [[nodiscard]] virtual std::int32_t process_id() = 0;
    /// Lists cursors or prepared statements. Call only from the thread that starts a statement.
    [[nodiscard]] virtual std::vector<HeldStatement> held(bool wants_cursors) = 0;
    /// Called by `Session::set_client`.
    virtual void set_time_zones(std::unique_ptr<TimeZones> zones) = 0;
};

}  // namespace dlog::contract
