#include "telemetry/promql/alerting/labels.h"

#include <cstdint>
#include <utility>

#include "base/hex.h"
#include "base/json_text.h"

namespace dlog::alerting {

void set_label(Labels& labels, const std::string& name, std::string value) {
    if (value.empty()) {
        labels.erase(name);
    } else {
        labels[name] = std::move(value);
    }
}

std::string labels_json(const Labels& labels) {
    std::string json = "{";
    for (const auto& [name, value] : labels) {
        if (json.size() > 1) json += ',';
        append_json_string(json, name);
        json += ':';
        append_json_string(json, value);
    }
    return json + '}';
}

/// FNV-1a over names and values, each followed by the byte 0xff (prometheus/common, signature.go).
std::string fingerprint(const Labels& labels) {
    constexpr std::uint64_t kPrime = 1'099'511'628'211;
    std::uint64_t hash = 14'695'981'039'346'656'037U;
    const auto add = [&hash](std::string_view text) {
        for (const char c : text) hash = (hash ^ static_cast<std::uint8_t>(c)) * kPrime;
        hash = (hash ^ 0xff) * kPrime;
    };
    for (const auto& [name, value] : labels) {
        add(name);
        add(value);
    }
    return hex(hash, 16);
}

}  // namespace dlog::alerting
