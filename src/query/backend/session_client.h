/// A session's client as its statements reach it, and as the backend asks for its settings.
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

/// The functions of `contract::Client` are for any thread, and the others for the session's own.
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

    /// Sets what the client's first message asks for.
    [[nodiscard]] Done start(const wire::StartupParameters& parameters, std::int32_t process_id);

    // As those of `wire::Settings`.
    void reset_all();
    void end_transaction(bool is_committed);
    [[nodiscard]] wire::Settings::Changes changes();
    void restore(wire::Settings::Changes changes);
    [[nodiscard]] Duration statement_timeout();

    /// Whether a setting may have changed since the last `follow`.
    [[nodiscard]] bool has_changed();
    /// Brings the style and the engine's time zone up to date. No statement may be running.
    void follow();
    [[nodiscard]] const pgtypes::Style& style() const { return style_; }

    /// Writes the notices that wait, and the settings that the client follows if they have changed.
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
    std::unique_ptr<contract::TimeZones> zones_;  ///< null if the engine has none
    pgtypes::Style style_;
    std::string followed_zone_;
    std::uint64_t followed_version_ = 0;

    std::mutex mutex_;  ///< for those below
    wire::Settings settings_;
    std::vector<contract::Error> notices_;
    /// The last one that was found: to find one takes as long as several short statements.
    Zone last_zone_ = {.shown = "UTC", .in_engine = "UTC", .rules = nullptr};
};

}  // namespace dlog::backend
