#include "runner/table_files.h"

#include <doctest/doctest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>

#include "base/bytes.h"
#include "base/testing_deadline.h"
#include "protocol/record_variant.h"

namespace dlog::runner {
namespace {

/// An engine with one table whose file has three bytes. Copies complete once `is_free` is set.
class SmallEngine final : public contract::Engine {
  public:
    std::unique_ptr<contract::Session> connect(std::shared_ptr<contract::Log> /*log*/,
                                               std::string_view /*user*/) override {
        return nullptr;
    }
    std::int64_t table_position(std::string_view topic_id, std::string_view version) override {
        return topic_id == "t" && version == "1" ? 7 : 0;
    }
    std::unique_ptr<contract::TableCopy> copy_table(std::string_view topic_id,
                                                    std::string_view version,
                                                    const std::atomic<bool>& is_unwanted) override {
        while (!is_free && !is_unwanted) std::this_thread::yield();
        if (is_unwanted || table_position(topic_id, version) == 0) return nullptr;
        return std::make_unique<Letters>();
    }
    std::atomic<bool> is_free = false;

  private:
    struct Letters final : contract::TableCopy {
        contract::Result<std::optional<std::string_view>> next() override {
            if (left.empty()) return std::nullopt;
            const std::string_view letter = left.substr(0, 1);
            left.remove_prefix(1);
            return letter;
        }
        std::string_view left = "abc";
    };
};

/// Simulates another node's copy RPCs and formats the responses as text.
struct CopyCalls {
    template <class Answer, class Call>
    std::string text(Call call, std::string (*text_of)(const Answer&)) {
        protocol::Writer writer;
        REQUIRE(protocol::write_record(writer, std::variant<Call>(std::move(call))).has_value());
        std::promise<std::optional<Buffer>> promise;
        files.answer(writer.take(), [&](auto answer) { promise.set_value(std::move(answer)); });
        const std::optional<Buffer> answer = promise.get_future().get();
        if (!answer) return "refused";
        const auto told = protocol::read_record<std::variant<Answer>>(answer->view());
        REQUIRE(told.has_value());
        return text_of(std::get<0>(*told));
    }
    std::string position(const std::string& topic_id) {
        ipc::TablePositionCall call;
        call.topic_id = topic_id;
        call.version = "1";
        return text<ipc::TablePositionReply>(
            std::move(call), [](const auto& answer) { return std::to_string(answer.position); });
    }
    std::string piece(std::int64_t number, std::int64_t at, const std::string& topic_id = "t") {
        ipc::TableCopyCall call;
        call.topic_id = topic_id;
        call.version = version;
        call.number = number;
        call.at = at;
        return text<ipc::TableCopyReply>(std::move(call), [](const auto& answer) {
            return answer.is_waiting ? "waits" : std::string(as_text(answer.bytes));
        });
    }
    /// Repeats the request while the copy is being made, which can outlast one request's wait.
    std::string first_piece(std::int64_t number, const std::string& topic_id = "t") {
        using Clock = std::chrono::steady_clock;
        const auto deadline = Clock::now() + std::chrono::milliseconds(kTestDeadlineMs);
        for (;;) {
            std::string response = piece(number, 0, topic_id);
            if (response != "waits" || Clock::now() > deadline) return response;
        }
    }
    ~CopyCalls() { files.stop(); }

    SmallEngine engine;
    bool is_builder = false;
    std::string version = "1";
    TableFiles files{
        engine,
        is_builder
            ? [this](std::string_view,
                     const auto& is_unwanted) { return engine.copy_table("t", "1", is_unwanted); }
            : TableFiles::Build()};
};

TEST_CASE("other nodes get copies of tables piece by piece, two at a time") {
    CopyCalls calls;
    CHECK(calls.position("t") == "7");
    CHECK(calls.position("u") == "0");
    for (const std::int64_t number : {1, 2, 3}) CHECK(calls.piece(number, 0) == "waits");
    // Short requests are served while copies are being made.
    CHECK(calls.position("t") == "7");
    calls.engine.is_free = true;
    CHECK(calls.first_piece(1) == "a");
    CHECK(calls.piece(3, 0) == "waits");
    CHECK(calls.piece(1, 1) == "b");
    CHECK(calls.piece(1, 2) == "c");
    CHECK(calls.piece(1, 3) == "");
    CHECK(calls.piece(1, 3) == "refused");
    CHECK(calls.first_piece(3) == "a");

    CHECK(calls.first_piece(2) == "a");
    CHECK(calls.piece(2, 2) == "refused");
    CHECK(calls.piece(2, 1) == "refused");
    CHECK(calls.first_piece(4, "u") == "refused");
    calls.engine.is_free = false;
    CHECK(calls.piece(5, 0) == "waits");
}

TEST_CASE("a job of the column builder cancels only the earlier job of the same client") {
    CopyCalls calls{.engine = {}, .is_builder = true};
    calls.engine.is_free = true;
    CHECK(calls.first_piece(1) == "a");
    calls.version = "export t t 0 0 9";
    CHECK(calls.first_piece(2) == "a");
    CHECK(calls.first_piece(3) == "a");
    CHECK(calls.piece(2, 1) == "refused");
    CHECK(calls.piece(1, 1) == "b");
    calls.version = "1";
    CHECK(calls.first_piece(4) == "a");
    CHECK(calls.piece(1, 2) == "refused");
    CHECK(calls.piece(3, 1) == "b");
}

}  // namespace
}  // namespace dlog::runner
