/// The sessions of one core's clients.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "remote/frame_stream.h"
#include "runner/served_session.h"
#include "runner/table_files.h"
#include "runner/table_refresher.h"
#include "wire/ipc/shm/note.h"

namespace dlog::runner {

/// Owned by the thread that serves the core. It outlives the jobs of its sessions.
class Sessions {
  public:
    /// The core passes client sockets over the socket `lender`. `notes` and `files` must outlive
    /// this object.
    Sessions(const SessionHome& home, int lender, std::span<shm::Note> notes, TableFiles& files,
             TableRefresher& keeper);
    Sessions(const Sessions&) = delete;
    Sessions& operator=(const Sessions&) = delete;

    /// Handles frames from the node until it disconnects.
    void serve();

  private:
    void take(remote::FromNode frame);
    void advance(std::int64_t number, const ipc::Advance& message, Buffer input);
    void report_activity(std::int64_t call, const ipc::ActivityRequest& question);
    /// Returns null if the session has ended.
    [[nodiscard]] ServedSession* find(std::int64_t number) const;

    const SessionHome home_;
    const int lender_;
    const std::span<shm::Note> notes_;
    TableFiles& files_;
    TableRefresher& keeper_;
    std::map<std::int64_t, std::shared_ptr<ServedSession>> sessions_;
};

}  // namespace dlog::runner
