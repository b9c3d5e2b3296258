# Our perfect hash functions and table files, and their peers; built on demand only.
add_executable(hashing_ours EXCLUDE_FROM_ALL our_function.cc)
target_link_libraries(hashing_ours PRIVATE dlog_options dlog_tablefiles)
add_executable(hashing_table_file EXCLUDE_FROM_ALL table_file_store.cc)
target_link_libraries(hashing_table_file PRIVATE dlog_options dlog_sdk)

# A peer has a target only while it is installed, since clang-tidy reads the sources of all targets.
function(hashing_peer library header source)
    file(GLOB installed CONFIGURE_DEPENDS /usr/include/${header})
    if(installed)
        add_executable(hashing_${library} EXCLUDE_FROM_ALL ${source})
        target_link_libraries(hashing_${library} PRIVATE dlog_options ${library})
    endif()
endfunction()
hashing_peer(cmph cmph.h cmph_function.cc)
hashing_peer(lmdb lmdb.h lmdb_store.cc)
hashing_peer(rocksdb rocksdb/db.h rocksdb_store.cc)
