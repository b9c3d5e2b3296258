/// The client of a session that has no PostgreSQL connection.
#pragma once

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

#include "base/sqlstate.h"
#include "contract/client.h"

namespace dlog::contract {

/// Collects the first distinct warnings about time travel. In all other respects, the engine treats
/// the session as one without a client.
class NoticeCollector final : public Client {
  public:
    static constexpr std::size_t kNoticesMax = 8;

    void notice(Error notice) override {
        const std::lock_guard lock(mutex_);
        const bool is_new =
            std::ranges::find(notices_, notice.message, &Error::message) == notices_.end();
        if (is_new && notices_.size() < kNoticesMax) notices_.push_back(std::move(notice));
    }
    [[nodiscard]] std::vector<Error> take() {
        const std::lock_guard lock(mutex_);
        return std::exchange(notices_, {});
    }

    std::optional<std::string> setting(std::string_view /*name*/) override { return std::nullopt; }
    Result<std::string> set(std::string_view /*name*/, std::string_view /*value*/,
                            bool /*is_local*/) override {
        return fail(sqlstate::kFeatureNotSupported, "this client has no settings");
    }
    Result<void> reset(std::string_view /*name*/, bool /*is_local*/) override { return {}; }
    std::vector<Setting> settings() override { return {}; }
    std::int32_t process_id() override { return 0; }
    std::vector<HeldStatement> held(bool /*wants_cursors*/) override { return {}; }
    void set_time_zones(std::unique_ptr<TimeZones> /*zones*/) override {}

  private:
    std::mutex mutex_;
    std::vector<Error> notices_;
};

}  // namespace dlog::contract
