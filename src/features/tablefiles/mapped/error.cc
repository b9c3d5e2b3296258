#include "tablefiles/mapped/error.h"

#include "base/assert.h"

namespace dlog::mapped {

Error error_of(tablefile::Error error, std::string_view path) {
    const std::string name(path);
    switch (error) {
        case tablefile::Error::kNoTable:
            return {ErrorKind::kUnfit, name + " is not a table file"};
        case tablefile::Error::kNewer:
            return {ErrorKind::kUnfit, name + " was written by a newer version of DLog"};
        case tablefile::Error::kCut:
            return {ErrorKind::kCorrupt, name + " is truncated"};
        case tablefile::Error::kCorrupt:
            return {ErrorKind::kCorrupt, name + " is corrupt"};
    }
    DLOG_UNREACHABLE();
}

Error error_of(client::Error error) {
    return {.kind = ErrorKind::kCluster, .text = error.text(), .cause = std::move(error)};
}

Error error_of(std::string text) {
    return {.kind = ErrorKind::kFile, .text = std::move(text)};
}

}  // namespace dlog::mapped
