# The optional component `fulltext`. The engine loads it from its own directory, so the link has no target until
# `./run --with fulltext` has built it.
set(DLOG_FULLTEXT ${CMAKE_SOURCE_DIR}/.cache/fulltext/libdlog_fulltext.so)
if(NOT EXISTS ${CMAKE_BINARY_DIR}/libdlog_fulltext.so)
    file(CREATE_LINK ${DLOG_FULLTEXT} ${CMAKE_BINARY_DIR}/libdlog_fulltext.so SYMBOLIC)
endif()
