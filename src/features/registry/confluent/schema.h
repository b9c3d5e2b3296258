/// A registered schema, and the error of a registry operation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "serde/schema_type.h"

namespace dlog::confluent {

inline constexpr std::size_t kSchemaBytesMax = 1 << 20;
inline constexpr std::size_t kReferencesMax = 256;

/// Confluent's error codes. The first three digits are the HTTP status.
enum class Code : std::int32_t {
    kPending = 0,  ///< Not an error: see `Analyses`.
    kBadRequest = 400,
    kNoSuchPath = 404,
    kWrongMethod = 405,
    kIncompatible = 409,
    kForbidden = 40301,
    kSubjectNotFound = 40401,
    kVersionNotFound = 40402,
    kSchemaNotFound = 40403,
    kSubjectSoftDeleted = 40404,
    kSubjectNotSoftDeleted = 40405,
    kVersionSoftDeleted = 40406,
    kVersionNotSoftDeleted = 40407,
    kNoSubjectConfig = 40408,
    kNoSubjectMode = 40409,
    kInvalidSchema = 42201,
    kInvalidVersion = 42202,
    kInvalidCompatibility = 42203,
    kInvalidMode = 42204,
    kNotPermitted = 42205,
    kReferenced = 42206,
    kIdMismatch = 42207,
    kInvalidSubject = 42208,
    kTooLarge = 42209,
    kInvalidRuleSet = 42210,
    kStoreError = 50001,
    kUnknownOutcome = 50002,
};

struct Error {
    Code code = Code::kPending;
    std::string message = {};

    [[nodiscard]] int http_status() const {
        const int number = static_cast<int>(code);
        return number < 1000 ? number : number / 100;
    }
};
template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(Code code, std::string message) {
    return std::unexpected(Error{code, std::move(message)});
}

struct Reference {
    std::string name;  ///< An Avro type name, a Protobuf import path or a URI.
    std::string subject;
    std::int32_t version = 0;

    auto operator<=>(const Reference&) const = default;
};

struct Schema {
    serde::SchemaType type = serde::SchemaType::kAvro;
    std::string text = {};
    std::vector<Reference> references = {};
    /// JSON objects with sorted keys, or empty. Only clients interpret them.
    std::string metadata = {};
    std::string rule_set = {};
    /// A hash of all members above, in the form of a UUID. Set by `make_schema`.
    std::string fingerprint = {};
    /// The fingerprint, unless the schema came from another registry.
    std::string guid = {};
    /// True for a record of another registry, whose text may not be in DLog's canonical form.
    bool is_foreign = false;

    [[nodiscard]] std::size_t size_bytes() const;
    /// True if serializers must run a rule when they write a record.
    [[nodiscard]] bool has_write_rules() const;
};
using SchemaPtr = std::shared_ptr<const Schema>;

/// Computes the fingerprint, and the GUID if there is none.
[[nodiscard]] SchemaPtr make_schema(Schema schema);

}  // namespace dlog::confluent
