# The optional component `openssl`. Programs are compiled against the system's OpenSSL 3.0, and load the compatible 3.5
# from lib/dlog if it is there. The link has no target until `./run --with openssl` has fetched it.
set(DLOG_OPENSSL ${CMAKE_SOURCE_DIR}/.cache/openssl/lib)
set(DLOG_OPENSSL_RPATH "$ORIGIN/../lib/dlog")
file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/../lib)
if(NOT EXISTS ${CMAKE_BINARY_DIR}/../lib/dlog)
    file(CREATE_LINK ${DLOG_OPENSSL} ${CMAKE_BINARY_DIR}/../lib/dlog SYMBOLIC)
endif()
install(FILES ${DLOG_OPENSSL}/libssl.so.3 ${DLOG_OPENSSL}/libcrypto.so.3 COMPONENT program DESTINATION lib/dlog
    OPTIONAL)
