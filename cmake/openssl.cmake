# The optional component `openssl`. Programs are compiled against the system's OpenSSL 3.0, and load the compatible 3.5
# from lib/dlog if it is there. The links have no target until `./run --with openssl` has fetched it.
foreach(name libssl.so.3 libcrypto.so.3)
    set(library ${CMAKE_SOURCE_DIR}/.cache/openssl/lib/${name})
    file(CREATE_LINK ${library} ${DLOG_LIBRARY_DIR}/${name} SYMBOLIC)
    install(FILES ${library} COMPONENT program DESTINATION lib/dlog OPTIONAL)
endforeach()
