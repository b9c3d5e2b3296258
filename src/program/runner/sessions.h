/// The sessions of one core's clients.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>

#include "ipc/shm/note.h"
#include "remote/frame_stream.h"
#include "runner/served_session.h"
#include "runner/table_files.h"
#include "runner/table_refresher.h"

namespace dlog::runner {

/// Belongs to the thread that serves. It outlives the jobs of its sessions.
class Sessions {
  public:
    /// The core's connections come over the socket `lender`. `notes` and `files` outlive this.
    Sessions(const SessionHome& home, int lender, std::span<shm::Note> notes, TableFiles& files,
             TableKeeper& keeper);
    Sessions(const Sessions&) = delete;
    Sessions& operator=(const Sessions&) = delete;

    /// Takes the frames of the node. Returns when the node has gone.
    void serve();

  private:
    void take(remote::FromNode frame);
    void advance(std::int64_t number, const ipc::Advance& message, Buffer input);
    void tell_activity(std::int64_t call, const ipc::AskActivity& question);
    /// Null if the session has ended.
    [[nodiscard]] ServedSession* find(std::int64_t number) const;

    const SessionHome home_;
    const int lender_;
    const std::span<shm::Note> notes_;
    TableFiles& files_;
    TableKeeper& keeper_;
    std::map<std::int64_t, std::shared_ptr<ServedSession>> sessions_;
};

}  // namespace dlog::runner
