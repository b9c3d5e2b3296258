/// Fuzzes DER certificate subjects. Nothing may crash, and the output must be well delimited.
#include <openssl/x509.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/assert.h"
#include "tls/certificate_name.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> subject(
        d2i_X509_NAME(nullptr, &data, static_cast<long>(size)), &X509_NAME_free);
    if (subject == nullptr) return 0;
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), &X509_free);
    if (X509_set_subject_name(certificate.get(), subject.get()) != 1) return 0;
    const std::string text = dlog::tls::subject_text(*certificate);
    DLOG_ASSERT(text.find('\0') == text.npos);
    return 0;
}
