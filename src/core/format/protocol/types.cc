#include "protocol/types.h"

#include "base/assert.h"

namespace dlog::protocol {

std::string_view fault_name(Fault fault) {
    switch (fault) {
        case Fault::kNone:
            return "no error";
        case Fault::kTruncated:
            return "the message ends inside a field";
        case Fault::kBadLength:
            return "a length or count is invalid";
        case Fault::kBadVarint:
            return "a varint is too long";
        case Fault::kUnexpectedNull:
            return "a non-nullable field is null";
        case Fault::kBadTag:
            return "a tagged field has the wrong size";
        case Fault::kTooMuchMemory:
            return "the message would take too much memory";
        case Fault::kTooManyElements:
            return "the message has too many elements; split it into smaller ones";
        case Fault::kTrailingBytes:
            return "the message has trailing bytes";
        case Fault::kUnsupportedVersion:
            return "the message version is not supported";
        case Fault::kFieldNotInVersion:
            return "a field is set that this version of the message cannot carry";
        case Fault::kTooLong:
            return "a value is too long to be encoded";
    }
    DLOG_UNREACHABLE();
}

std::string Error::text() const {
    std::string result(fault_name(fault));
    result += " at byte " + std::to_string(position);
    if (!field.empty()) result.append(" (").append(field).append(")");
    return result;
}

}  // namespace dlog::protocol
