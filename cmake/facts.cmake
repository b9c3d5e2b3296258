# Embeds the files of pgcatalog/facts/ in the pgcatalog library, as the function `fact_text`.

function(dlog_embed_facts)
    file(GLOB files CONFIGURE_DEPENDS ${DLOG_DIR_pgcatalog}/facts/*.tsv)
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${files})
    set(cases "")
    foreach(file IN LISTS files)
        get_filename_component(name ${file} NAME_WE)
        file(READ ${file} text)
        string(APPEND cases "    if (name == \"${name}\") return R\"facts(${text})facts\";\n")
    endforeach()
    set(source ${CMAKE_BINARY_DIR}/generated/pgcatalog_facts.cc)
    file(CONFIGURE OUTPUT ${source} @ONLY CONTENT [[
#include "pgcatalog/facts.h"

std::string_view dlog::pgcatalog::fact_text(std::string_view name) {
@cases@    return {};
}
]])
    target_sources(dlog_pgcatalog PRIVATE ${source})
endfunction()
