/// Streams the result of an HTTP statement, sending rows as they are produced.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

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

namespace dlog::sqlnode {

class ResponseStream final : public http::BodySource, private port::Notifier::Listener {
  public:
    /// `session` must be for a `wire::HttpStatement` or a `wire::ApiRequest`. `home` must outlive
    /// the stream. `gone` cancels the statement. Some formats can report a failure after the first
    /// rows.
    ResponseStream(port::Spawn& home, std::unique_ptr<supervisor::Session> session,
                   std::shared_ptr<port::StopSignal> gone, std::optional<wire::RowFormat> format);
    ResponseStream(const ResponseStream&) = delete;
    ResponseStream& operator=(const ResponseStream&) = delete;
    ~ResponseStream() override;

    /// Runs the statement up to its first rows.
    [[nodiscard]] port::Task<wire::Result<void>> begin();
    /// See `wire::Response`. Valid only after `begin`.
    [[nodiscard]] std::optional<std::uint64_t> changed_rows() const { return answer_.changed_rows; }
    [[nodiscard]] int http_status() const { return answer_.http_status; }
    [[nodiscard]] bool has_more_pieces() const { return answer_.next == wire::Next::kOutput; }
    /// Returns the response with the stream as its body, and a header field for each warning.
    [[nodiscard]] static http::Response response_of(std::unique_ptr<ResponseStream> stream,
                                                    std::string_view content_type);

    [[nodiscard]] port::Task<std::optional<Buffer>> next() override;

  private:
    void notified() override;
    static port::Task<void> close(std::unique_ptr<supervisor::Session> session);

    port::Spawn& home_;
    const std::shared_ptr<port::StopSignal> gone_;
    const std::optional<wire::RowFormat> format_;
    std::unique_ptr<supervisor::Session> session_;
    wire::Response answer_;  ///< the latest response, minus the bytes already sent
};

/// Returns the error as JSON, with the HTTP status of its SQLSTATE.
[[nodiscard]] http::Response sql_error_response(const wire::Error& error);

/// Parses the parameter `record_time`, which may be null.
[[nodiscard]] std::expected<bool, http::Response> parse_record_time(const std::string* parameter);

/// Runs a statement up to its first rows. If it fails before any row is sent, the error is a
/// response with the matching HTTP status. `service` and `home` must outlive the stream.
[[nodiscard]] port::Task<std::expected<std::unique_ptr<ResponseStream>, http::Response>>
run_statement(supervisor::Service* service, port::Spawn* home, access::Caller caller,
              wire::HttpStatement statement, std::shared_ptr<port::StopSignal> gone);

}  // namespace dlog::sqlnode
