/// The implementation of dlog::TableFile, and the thread that keeps its file up to date.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>

#include "dlog/result.h"
#include "sdk/core.h"
#include "sdk/shared.h"
#include "tablefiles/mapped/mapped_table.h"
#include "tablefiles/mapped/refresher.h"

namespace dlog::sdk {

/// Runs a refresher on a separate client, so that file writes delay no producer or consumer.
class Follower final : public Part, private mapped::Listener {
  public:
    struct State {
        bool stands_by = false;
        std::optional<Error> failure;  ///< the error of the last attempt
    };

    [[nodiscard]] static Ref<Follower> start(Core& core, mapped::RefresherConfig config);
    /// Thread-safe.
    [[nodiscard]] State state();

  private:
    static port::Task<void> run(Ref<Follower> self, Core* core, mapped::RefresherConfig config);
    void set(State state);

    void follows() override { set({}); }
    void stands_by() override { set({.stands_by = true}); }
    bool failed(const mapped::Error& error) override;

    // The refresher stops by itself when the cluster is closed.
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
    // Both are null if this handle only reads the file.
    Ref<Core> own_client;
    Ref<Follower> follower;
};

}  // namespace dlog::sdk
