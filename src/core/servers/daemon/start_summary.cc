#include "daemon/start_summary.h"

#include <algorithm>
#include <cctype>
#include <string_view>

#include "node/hosts.h"

namespace dlog::daemon {

namespace {

/// Replaces a wildcard address by the loopback address.
std::string connectable_address(port::Endpoint endpoint) {
    if (node::is_wildcard_address(endpoint.host))
        endpoint.host = endpoint.host == "::" ? "::1" : "127.0.0.1";
    return endpoint.text();
}

std::string shell_quoted(const std::string& word) {
    const auto is_safe = [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
               std::string_view("/.:_-+").contains(c);
    };
    if (std::ranges::all_of(word, is_safe)) return word;
    std::string result = "'";
    for (const char c : word) result += c == '\'' ? "'\\''" : std::string(1, c);
    return result + "'";
}

bool is_public_plaintext(const node::Listener& listener) {
    return !listener.is_for_owner && listener.protocol == protocol::SecurityProtocol::kPlaintext;
}

/// Falls back to the owner's socket, which needs neither a certificate nor a password.
std::string bootstrap_argument(const std::vector<node::Listener>& listeners) {
    auto chosen = std::ranges::find_if(listeners, is_public_plaintext);
    if (chosen == listeners.end())
        chosen = std::ranges::find_if(listeners, &node::Listener::is_for_owner);
    if (chosen == listeners.end()) return {};
    const std::string address = connectable_address(chosen->listen);
    return address == node::Listener().listen.text() ? "" : " --bootstrap " + shell_quoted(address);
}

}  // namespace

std::string StartSummary::text() const {
    std::string lines = "\nDLog is running.\n";
    for (const node::Listener& listener : kafka) {
        if (listener.is_for_owner) continue;
        lines += "  Kafka       " + listener.listen.text();
        if (!is_public_plaintext(listener))
            lines += " (" + std::string(protocol::name_of(listener.protocol)) + ")";
        lines += '\n';
    }
    if (postgres) lines += "  PostgreSQL  " + postgres->text() + '\n';
    if (http) {
        const std::string scheme = protocol::is_encrypted(http->protocol) ? "https://" : "http://";
        lines += "  Console     " + scheme + connectable_address(http->listen) + "/\n";
    }
    if (is_sql_compiling)
        lines += "The SQL engine is still compiling. SQL becomes available without a restart.\n";
    return lines + "Try this in another terminal:\n  " + shell_quoted(program) + " cluster status" +
           bootstrap_argument(kafka) + "\n\n";
}

}  // namespace dlog::daemon
