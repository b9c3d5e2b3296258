/// The store of a subscription.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "statements/live/resume_token.h"
#include "streaming/live_rows.h"

namespace dlog::duck {

struct PendingChange {
    std::string key;
    std::string value;
    bool is_deletion = false;
};

/// Holds the rows already sent that may still be replaced, and the changes not yet sent. Throws
/// 54000 above its memory limit.
class MemoryStore final : public LiveStore {
  public:
    /// Returns the end of the time window of a row's key, or INT64_MAX if the row never closes.
    using WindowEnd = std::function<std::int64_t(std::string_view key)>;

    /// Without `window_end`, the store keeps no checksum.
    explicit MemoryStore(WindowEnd window_end) : window_end_(std::move(window_end)) {}
    MemoryStore(const MemoryStore&) = delete;
    MemoryStore& operator=(const MemoryStore&) = delete;
    ~MemoryStore() override;

    /// Starts a refresh. Rows that are put from now on are tagged with its number.
    void begin(std::int64_t refresh, bool keeps_rows, bool tells);

    std::vector<RowImage> find(const std::vector<std::string>& keys) override;
    void keep_only(const std::vector<std::int64_t>& offsets, const KeyFilter& among) override;
    void put(std::vector<contract::NewRecord> records) override;
    void remove(std::vector<RowImage> rows) override;
    /// A subscription drops late records.
    void set_aside(std::vector<contract::NewRecord> /*rows*/) override {}

    /// Evicts the rows that were last changed in or before `refresh`.
    void forget_until(std::int64_t refresh);
    /// Adds a change for each row that the current refresh has not put.
    void resend_unchanged();
    /// Returns the checksum of the rows whose windows end after `closed`.
    [[nodiscard]] live::RowChecksum checksum(std::int64_t closed) const;

    [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
    PendingChange take_change();

  private:
    struct Row {
        std::string value;
        std::int64_t number = 0;
        std::int64_t refresh = 0;
    };

    void tell(PendingChange change);
    /// Accounts for a row that is stored, or that no longer is.
    void note_row(const std::string& key, const std::string& value, bool is_added);
    void count(std::int64_t more);

    const WindowEnd window_end_;
    std::unordered_map<std::string, Row> rows_;
    /// By window end, because closed windows are evicted only later.
    std::map<std::int64_t, live::RowChecksum> checksums_;
    std::deque<PendingChange> changes_;
    std::int64_t bytes_ = 0;
    std::int64_t last_number_ = 0;
    std::int64_t refresh_ = 0;
    bool keeps_rows_ = true;
    bool tells_ = true;
};

}  // namespace dlog::duck
