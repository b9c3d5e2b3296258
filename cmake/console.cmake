# Bundles the web console in console/, and embeds its files in the console library, as `embedded_files`.

function(dlog_embed_console)
    set(page ${CMAKE_SOURCE_DIR}/console)
    file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${page}/src/*)
    set(out ${CMAKE_BINARY_DIR}/generated/console_page)
    add_custom_command(
        OUTPUT ${out}/table.cc ${out}/bytes.s
        COMMAND Python3::Interpreter -B ${page}/embed.py ${out}
        DEPENDS ${sources} ${page}/bundle.py ${page}/embed.py ${page}/package-lock.json
        COMMENT "Bundling the console"
        VERBATIM)
    add_library(dlog_console_bytes OBJECT ${out}/bytes.s)
    target_compile_options(dlog_console_bytes PRIVATE -Wno-unused-command-line-argument)
    target_sources(dlog_console PRIVATE ${out}/table.cc $<TARGET_OBJECTS:dlog_console_bytes>)
endfunction()
