# Embeds deploy/alerts.yml in the alerting library, as the function `builtin_rules`.

function(dlog_embed_rules)
    set(file ${CMAKE_SOURCE_DIR}/deploy/alerts.yml)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
    file(READ ${file} text)
    set(source ${CMAKE_BINARY_DIR}/generated/builtin_rules.cc)
    file(CONFIGURE OUTPUT ${source} @ONLY CONTENT [[
#include "telemetry/promql/alerting/rule_file.h"

std::string_view dlog::alerting::builtin_rules() {
    return R"rules(@text@)rules";
}
]])
    target_sources(dlog_telemetry_promql PRIVATE ${source})
endfunction()
