/// The answer to a statement by HTTP, whose rows are sent as they come.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>

#include "access/principal.h"
#include "base/buffer.h"
#include "http/response.h"
#include "port/spawn.h"
#include "port/stop_signal.h"
#include "port/sync.h"
#include "port/task.h"
#include "supervisor/service.h"
#include "wire/error.h"
#include "wire/frames.h"

namespace dlog::web {

class AnswerStream final : public http::BodySource, private port::Notifier::Listener {
  public:
    /// `session` is that of a `wire::HttpStatement` or a `wire::ApiRequest`. `home` outlives it.
    /// `gone` ends the statement. Some formats can say that the statement has failed after its
    /// first rows.
    AnswerStream(port::Spawn& home, std::unique_ptr<supervisor::Session> session,
                 std::shared_ptr<port::StopSignal> gone, std::optional<wire::RowFormat> format);
    AnswerStream(const AnswerStream&) = delete;
    AnswerStream& operator=(const AnswerStream&) = delete;
    ~AnswerStream() override;

    /// Runs the statement up to its first rows.
    [[nodiscard]] port::Task<wire::Result<void>> begin();
    /// These are as in `wire::Answer`. Only after `begin`.
    [[nodiscard]] std::optional<std::uint64_t> changed_rows() const { return answer_.changed_rows; }
    [[nodiscard]] int http_status() const { return answer_.http_status; }
    [[nodiscard]] bool has_more_pieces() const { return answer_.next == wire::Next::kOutput; }

    [[nodiscard]] port::Task<std::optional<Buffer>> next() override;

  private:
    void notified() override;
    static port::Task<void> close(std::unique_ptr<supervisor::Session> session);

    port::Spawn& home_;
    const std::shared_ptr<port::StopSignal> gone_;
    const std::optional<wire::RowFormat> format_;
    std::unique_ptr<supervisor::Session> session_;
    wire::Answer answer_;  ///< the last one, without the bytes that were sent
};

/// Runs a statement up to its first rows. The error is the response to one that has failed: while
/// no rows are sent, its status can say so. `service` and `home` outlive the answer.
[[nodiscard]] port::Task<std::expected<std::unique_ptr<AnswerStream>, http::Response>>
run_statement(supervisor::Service* service, port::Spawn* home, access::Caller caller,
              wire::HttpStatement statement, std::shared_ptr<port::StopSignal> gone);

}  // namespace dlog::web
