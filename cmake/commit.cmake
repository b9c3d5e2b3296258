# Puts the commit into a program, as `kDlogCommit`. Every build asks git, and a new commit compiles one line. No library
# has that line, so the test programs are not linked again.

function(dlog_embed_commit target)
    set(source ${CMAKE_BINARY_DIR}/generated/commit.cc)
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/generated)
    add_custom_target(dlog_commit
        COMMAND ${CMAKE_SOURCE_DIR}/tools/commit.sh ${source}
        BYPRODUCTS ${source}
        COMMENT "Looking up the commit"
        VERBATIM)
    target_sources(${target} PRIVATE ${source})
    add_dependencies(${target} dlog_commit)
endfunction()
