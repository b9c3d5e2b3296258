#include "backend/api_conversation.h"

#include <atomic>
#include <cstddef>
#include <new>
#include <optional>
#include <string>
#include <utility>

#include "backend/node_statements.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "wire/api/failure.h"

namespace dlog::backend {

namespace {

constexpr std::size_t kPieceBytes = 256 << 10;

class SessionSource final : public api::Source {
  public:
    SessionSource(contract::Session& session, const std::atomic<bool>& is_cancelled)
        : session_(session), is_cancelled_(is_cancelled) {}

    contract::Result<void> query(std::string_view sql, const api::TakeRows& take) override {
        DLOG_ASSERT(!is_running_);
        is_running_ = true;
        contract::Result<void> result = run(sql, take);
        is_running_ = false;
        return result;
    }
    bool is_cancelled() const override { return is_cancelled_.load(std::memory_order_relaxed); }

  private:
    contract::Result<void> run(std::string_view sql, const api::TakeRows& take) {
        DLOG_TRY(api::check_cancelled(*this));
        NodeStatements::begin_statement(session_, sql);
        DLOG_TRY_ASSIGN(const auto statement, session_.prepare(sql));
        DLOG_TRY_ASSIGN(const auto rows, statement->run({}));
        for (;;) {
            DLOG_TRY_ASSIGN(const contract::Chunk* const chunk, rows->next());
            if (chunk == nullptr) return {};
            DLOG_TRY(take(*chunk));
            DLOG_TRY(api::check_cancelled(*this));
        }
    }

    contract::Session& session_;
    const std::atomic<bool>& is_cancelled_;
    bool is_running_ = false;
};

class ApiConversation final : public Conversation {
  public:
    ApiConversation(api::Request request, ApiHandler answer)
        : request_(std::move(request)), answer_(std::move(answer)) {}

    wire::Response advance(contract::Session& session, Buffer input) override {
        DLOG_ASSERT(input.empty(), input.size());
        if (!response_) response_ = respond(session);
        const std::string_view piece = std::string_view(response_->body).substr(sent_, kPieceBytes);
        sent_ += piece.size();
        return {.bytes = Buffer::copy_of(as_bytes(piece)),
                .next = sent_ < response_->body.size() ? wire::Next::kOutput : wire::Next::kEnd,
                .http_status = response_->status};
    }
    std::vector<std::string> take_denials() override {
        if (!response_ || response_->status != 403) return {};
        return {"permission denied for " + request_.path};
    }
    void interrupted(wire::Interrupt reason) override {
        if (reason == wire::Interrupt::kTimedOut) is_timed_out_ = true;
        is_cancelled_ = true;
    }
    void close(contract::Session& /*session*/) override { response_.reset(); }

  private:
    api::Response respond(contract::Session& session) {
        SessionSource source(session, is_cancelled_);
        api::Response response;
        try {
            response = answer_(request_, source);
        } catch (const std::bad_alloc&) {
            // Many large concurrent requests can reach the process's memory limit.
            return api::rejection(request_.path, 503, "engine out of memory: request less data");
        }
        if (response.status >= 400 && is_timed_out_) {
            return api::failure(request_.path,
                                {.sqlstate = sqlstate::kQueryCanceled,
                                 .message = "query timed out",
                                 .hint = "Query a shorter time range or less data."});
        }
        if (response.body.size() <= api::kBodyBytesMax) return response;
        return api::failure(request_.path,
                            api::over_limit("the response is too large: request less data"));
    }

    const api::Request request_;
    const ApiHandler answer_;
    std::optional<api::Response> response_;
    std::size_t sent_ = 0;
    std::atomic<bool> is_cancelled_ = false;
    std::atomic<bool> is_timed_out_ = false;
};

}  // namespace

std::unique_ptr<Conversation> make_api_conversation(api::Request request, ApiHandler answer) {
    return std::make_unique<ApiConversation>(std::move(request), std::move(answer));
}

}  // namespace dlog::backend
