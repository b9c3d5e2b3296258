/// The certificate that a client presents, and the CAs that it trusts.
#pragma once

#include <string>

namespace dlog::tls {

/// Paths of PEM files.
struct ClientFiles {
    /// The CA certificates that verify servers. Empty: the system's trust store.
    std::string authority = {};
    /// The client's certificate chain, leaf first. Empty: the client presents no certificate.
    std::string certificate = {};
    std::string key = {};
    /// Enables host name verification of the server's certificate.
    bool checks_host = true;
};

}  // namespace dlog::tls
