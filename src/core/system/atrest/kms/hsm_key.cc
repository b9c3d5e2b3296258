#include "atrest/kms/hsm_key.h"

#include <utility>

#include "base/result.h"
#include "reactor/loop.h"
#include "reactor/process.h"

namespace dlog::kms {

namespace {

constexpr Duration kHsmTimeout = seconds(10);
constexpr std::uint64_t kQueuedCallsMax = 1024;

subprocess::Launcher hsm_launcher(std::string program, std::string uri) {
    // Modules read their configuration from the environment.
    const reactor::Command command{.program = std::move(program),
                                   .arguments = {std::move(uri)},
                                   .inherited = {""},
                                   .stream_count = 1};
    return [command](const auto&, auto) {
        return reactor::start_process(*reactor::Loop::current(), command);
    };
}

}  // namespace

std::expected<void, std::string> check_pkcs11_uri(std::string_view uri) {
    if (uri.contains("pin-value="))
        return unexpected("pin-value would expose the PIN in logs: use pin-source=FILE");
    if (uri.starts_with("pkcs11:") && uri.contains("module-path=")) return {};
    return unexpected("expected pkcs11:token=NAME;object=NAME?module-path=LIBRARY&pin-source=FILE");
}

HsmKey::HsmKey(const port::Ports& ports, std::string program, std::string uri)
    : process_(ports, hsm_launcher(std::move(program), std::move(uri)),
               {.program = "dlog-pkcs11"}) {}

port::Task<std::expected<std::string, std::string>> HsmKey::call(HsmOperation operation,
                                                                 std::string input) {
    if (has_wrong_pin_) co_return unexpected(kWrongPinError);
    if (process_.call_count() >= kQueuedCallsMax) co_return unexpected("the HSM is overloaded");
    const std::string request = std::to_underlying(operation) + input;
    const auto response = co_await process_.call(Buffer::copy_of(as_bytes(request)), kHsmTimeout);
    if (!response) co_return unexpected(response.error().message);
    const std::string_view text = as_text(response->view());
    const std::string rest(text.substr(text.empty() ? 0 : 1));
    if (text.starts_with(kHsmSuccess)) co_return rest;
    if (rest == kWrongPinError) has_wrong_pin_ = true;
    co_return unexpected(rest);
}

}  // namespace dlog::kms
