/// Formats the subject of a certificate.
#pragma once

#include <string>

struct x509_st;

namespace dlog::tls {

/// Returns exactly the RFC 2253 form of Java's `X500Principal.getName()`, which Kafka's principal
/// mapping rules expect.
[[nodiscard]] std::string subject_text(const x509_st& certificate);

}  // namespace dlog::tls
