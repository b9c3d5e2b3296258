# Embeds the commit hash in a program, as `kDlogCommit`. Every build queries git, and a new commit recompiles one line.
# No library contains that line, so test programs are not relinked.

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
