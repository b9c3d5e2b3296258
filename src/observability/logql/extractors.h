/// The stages `json` and `logfmt`, which make labels of a line's text.
#pragma once

#include <string_view>

#include "logql/line.h"
#include "logql/tree.h"

namespace dlog::logql {

void extract(const Extractor& extractor, Line& line);

/// Makes a label of each member of a JSON object. The names of nested members are joined by "_".
/// An array is left out, or becomes its JSON.
void extract_members(std::string_view object, bool keeps_arrays, Line& line);

}  // namespace dlog::logql
