/// The inside of dlog::TableFile, and the thread that keeps its file up to date.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>

#include "dlog/result.h"
#include "mapped/refresher.h"
#include "mapped/mapped_table.h"
#include "sdk/core.h"
#include "sdk/shared.h"

namespace dlog::sdk {

/// Runs a keeper on a client of its own, so that writing files holds up no producer or consumer.
class Follower final : public Part, private mapped::Listener {
  public:
    struct State {
        bool stands_by = false;
        std::optional<Error> failure;  ///< of the last try
    };

    [[nodiscard]] static Ref<Follower> start(Core& core, mapped::KeeperConfig config);
    /// On any thread.
    [[nodiscard]] State state();

  private:
    static port::Task<void> run(Ref<Follower> self, Core* core, mapped::KeeperConfig config);
    void set(State state);

    void follows() override { set({}); }
    void stands_by() override { set({.stands_by = true}); }
    bool failed(const mapped::Error& error) override;

    // The keeper ends by itself when the cluster is closed.
    void end() override {}
    bool has_ended() override { return has_ended_; }
    void silence() override {}
    void abandon() override {}

    std::atomic<bool> has_ended_ = false;
    std::mutex mutex_;
    State state_;
};

struct TableFileCore {
    /// Waits for the file if it has to be built first.
    [[nodiscard]] static Result<std::unique_ptr<TableFileCore>> follow(const Core& client,
                                                                       std::string_view topic,
                                                                       std::string_view path);
    ~TableFileCore();

    std::optional<mapped::MappedTable> table;
    // Both are null in a file that is only read.
    Ref<Core> own_client;
    Ref<Follower> follower;
};

}  // namespace dlog::sdk
