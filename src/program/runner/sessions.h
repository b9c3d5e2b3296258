/// The sessions of one core's clients.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>

#include "page/note.h"
#include "remote/frame_stream.h"
#include "runner/served_session.h"
#include "runner/table_files.h"
#include "runner/table_keeper.h"

namespace dlog::runner {

/// Belongs to the thread that serves. It outlives the jobs of its sessions.
class Sessions {
  public:
    /// The core's connections come over the socket `lender`. `notes` and `files` outlive this.
    Sessions(const SessionHome& home, int lender, std::span<page::Note> notes, TableFiles& files,
             TableKeeper& keeper);
    Sessions(const Sessions&) = delete;
    Sessions& operator=(const Sessions&) = delete;
    ~Sessions();

    /// Waits for frames of the node, and for the clients whose connections it has lent. Returns
    /// when the node has gone.
    void serve();

  private:
    /// Returns false when the node has gone.
    [[nodiscard]] bool read_node();
    void take(remote::FromNode frame);
    void advance(std::int64_t number, const channel::Advance& message, Buffer input);
    void check_times();
    /// Null if the session has ended.
    [[nodiscard]] ServedSession* find(std::int64_t number) const;

    const SessionHome home_;
    const int lender_;
    const std::span<page::Note> notes_;
    TableFiles& files_;
    TableKeeper& keeper_;
    const int epoll_;
    std::map<std::int64_t, std::shared_ptr<ServedSession>> sessions_;
    /// The sessions that may be working for a lent connection.
    std::set<std::int64_t> timed_;
    std::chrono::steady_clock::time_point checked_at_;
};

}  // namespace dlog::runner
