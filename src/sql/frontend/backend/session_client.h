/// A session's client state (settings and notices), shared by the engine and the backend.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "contract/client.h"
#include "pgtypes/style.h"
#include "wire/output.h"
#include "wire/settings.h"

namespace dlog::backend {

/// The `contract::Client` methods are thread-safe. The others are for the session's own thread.
class SessionClient final : public contract::Client {
  public:
    using Done = contract::Result<void>;
    using Lister = std::function<std::vector<contract::HeldStatement>(bool wants_cursors)>;

    explicit SessionClient(Lister list_held) : list_held_(std::move(list_held)) {}

    [[nodiscard]] std::optional<std::string> setting(std::string_view name) override;
    [[nodiscard]] contract::Result<std::string> set(std::string_view name, std::string_view value,
                                                    bool is_local) override;
    [[nodiscard]] Done reset(std::string_view name, bool is_local) override;
    [[nodiscard]] std::vector<contract::Setting> settings() override;
    void notice(contract::Error notice) override;
    [[nodiscard]] std::int32_t process_id() override { return process_id_; }
    [[nodiscard]] std::vector<contract::HeldStatement> held(bool wants_cursors) override {
        return list_held_(wants_cursors);
    }
    void set_time_zones(std::unique_ptr<contract::TimeZones> zones) override {
        zones_ = std::move(zones);
    }

    /// Applies the client's startup parameters.
    [[nodiscard]] Done start(const wire::StartupParameters& parameters, std::int32_t process_id);

    // These forward to `wire::Settings` under the lock.
    void reset_all();
    void begin_transaction();
    void end_transaction(bool is_committed);
    [[nodiscard]] wire::Settings::Changes changes();
    [[nodiscard]] wire::Settings::Changes::Values reset_values();
    void restore(wire::Settings::Changes changes);
    [[nodiscard]] Duration statement_timeout();
    [[nodiscard]] Duration idle_timeout(bool is_in_transaction);

    /// Whether a setting may have changed since the last `follow`.
    [[nodiscard]] bool has_changed();
    /// Updates the output style and the engine's time zone. No statement may be running.
    void follow();
    [[nodiscard]] const pgtypes::Style& style() const { return style_; }

    /// Writes pending notices, and ParameterStatus for reported settings that have changed.
    void report(wire::Output& output);

  private:
    struct Zone {
        std::string shown;
        std::string in_engine;
        std::shared_ptr<contract::TimeZone> rules;  ///< null for UTC
    };
    [[nodiscard]] contract::Result<Zone> find_zone(std::string_view value) const;

    const Lister list_held_;
    std::int32_t process_id_ = 0;
    std::unique_ptr<contract::TimeZones> zones_;  ///< null if the engine has no time zone support
    pgtypes::Style style_;
    std::string followed_zone_;
    std::uint64_t followed_version_ = 0;

    std::mutex mutex_;  ///< protects the members below
    wire::Settings settings_;
    std::vector<contract::Error> notices_;
    /// Caches the last zone, because a lookup costs as much as several short statements.
    Zone last_zone_ = {.shown = "UTC", .in_engine = "UTC", .rules = nullptr};
};

}  // namespace dlog::backend
