#include "proofs/cli/witness_service.h"

#include <utility>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/result.h"
#include "cli/exit_code.h"
#include "cli/session.h"
#include "merkle/blake3.h"
#include "port/clock.h"
#include "port/disk.h"

namespace dlog::cli {

using merkle::WitnessResponse;
using port::Task;

namespace {

constexpr std::string_view kKeysEnding = ".keys";
constexpr std::string_view kCheckpointEnding = ".checkpoint";
constexpr std::string_view kEvidenceEnding = ".conflict";
/// Limits the number of files, because a cluster's key can sign for any number of logs.
constexpr std::size_t kLogsMax = 100'000;

/// Hashes the log's name, which may not be a valid file name.
std::string file_of(std::string_view log, std::string_view ending) {
    constexpr std::size_t kBytes = 16;
    const merkle::Hash hash = merkle::blake3(as_bytes(log));
    return hex(ByteView(hash).first(kBytes)) + std::string(ending);
}

WitnessResponse broken(std::string_view what, port::DiskError error) {
    return {.status = 500,
            .body = "the witness cannot " + std::string(what) +
                    " its state: " + std::string(port::disk_error_name(error)) + "\n"};
}

}  // namespace

Task<std::expected<void, std::string>> WitnessService::open() {
    const auto names = co_await ports_.disk.list(dir_);
    if (!names) {
        co_return unexpected("cannot read " + dir_ + ": " +
                             std::string(port::disk_error_name(names.error())));
    }
    for (const std::string& name : *names) {
        if (name.ends_with(kCheckpointEnding)) ++log_count_;
        if (!name.ends_with(kKeysEnding)) continue;
        const auto text = co_await read(name);
        const auto chain = merkle::KeyChain::parse(text.value_or(""));
        if (!chain) {
            co_return unexpected(dir_ + "/" + name + " is corrupt: " + chain.error().reason);
        }
        merkle::trust_successors(logs_, *chain);
    }
    co_return {};
}

Task<http::Response> WitnessService::answer(http::Request request) {
    while (is_answering_) co_await answered_.wait();
    is_answering_ = true;
    const std::string& path = request.head.path;
    WitnessResponse answer{.status = 404,
                           .body = "Endpoints: POST /add-checkpoint, POST /add-keys, GET /key.\n"};
    if (request.head.method == "POST" && path == "/add-checkpoint") {
        answer = co_await add_checkpoint(std::move(request.body));
    } else if (request.head.method == "POST" && path == "/add-keys") {
        answer = co_await add_keys(std::move(request.body));
    } else if (path == "/key") {
        answer = {.body = key().text() + "\n"};
    }
    is_answering_ = false;
    answered_.notify_all();
    co_return http::Response{.status = answer.status,
                             .content_type = std::move(answer.content_type),
                             .body = std::move(answer.body)};
}

Task<WitnessResponse> WitnessService::add_checkpoint(std::string request) {
    const auto origin = merkle::find_origin(request);
    if (!origin) co_return origin.error();
    const std::string name = file_of(*origin, kCheckpointEnding);
    const auto latest = co_await read(name);
    if (!latest) co_return latest.error();
    WitnessResponse answer =
        merkle::answer_add_checkpoint(request, *latest, logs_, key_, ports_.clock.wall_now());
    if (!answer.other_checkpoint.empty()) {
        co_await save_evidence(*origin, *latest + "\n" + answer.other_checkpoint);
    }
    if (answer.signed_checkpoint.empty()) co_return answer;
    if (latest->empty() && log_count_ >= kLogsMax) {
        co_return WitnessResponse{.status = 503, .body = "the witness follows too many logs\n"};
    }
    const auto kept = co_await keep(name, answer.signed_checkpoint);
    if (!kept) co_return kept.error();
    if (latest->empty()) ++log_count_;
    co_return answer;
}

Task<void> WitnessService::save_evidence(std::string origin, std::string text) {
    const std::string name = file_of(origin, kEvidenceEnding);
    // Keep only the first evidence. It is sufficient, and repeated requests then cause no more
    // writes.
    if (const auto known = co_await read(name); !known || !known->empty()) co_return;
    const auto kept = co_await keep(name, std::move(text));
    tell(kFailed, "the log " + origin + " may have signed two conflicting checkpoints: " +
                      (kept ? "both are in " + dir_ + "/" + name : kept.error().body));
}

/// Handles key rotation: trusts a log's new key if the previous key has signed it.
Task<WitnessResponse> WitnessService::add_keys(std::string text) {
    const auto chain = merkle::KeyChain::parse(text);
    if (!chain) co_return WitnessResponse{.status = 400, .body = chain.error().reason + "\n"};
    merkle::Trust logs = logs_;
    merkle::trust_successors(logs, *chain);
    if (logs.logs == logs_.logs) {
        co_return WitnessResponse{
            .status = 403,
            .body = "the key chain adds no successor to the key of any followed log\n"};
    }
    const auto kept = co_await keep(file_of(chain->first().name(), kKeysEnding), std::move(text));
    if (!kept) co_return kept.error();
    logs_ = std::move(logs);
    co_return WitnessResponse{};
}

Task<std::expected<std::string, WitnessResponse>> WitnessService::read(std::string name) {
    const auto file =
        co_await port::read_file(ports_.disk, dir_ + "/" + name, merkle::kNoteBytesMax);
    if (file) co_return std::string(as_text(file->view()));
    if (file.error() == port::DiskError::kNotFound) co_return std::string();
    co_return unexpected(broken("read", file.error()));
}

Task<std::expected<void, WitnessResponse>> WitnessService::keep(std::string name,
                                                                std::string text) {
    const auto kept = co_await port::replace_file(ports_.disk, dir_ + "/" + name,
                                                  Buffer::copy_of(as_bytes(text)));
    if (!kept) co_return unexpected(broken("keep", kept.error()));
    co_return std::expected<void, WitnessResponse>();
}

}  // namespace dlog::cli
