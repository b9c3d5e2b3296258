# Built against an installed DLog:
#   cmake -S examples/cpp/actors -B build/actors -DCMAKE_PREFIX_PATH=PREFIX && cmake --build build/actors
cmake_minimum_required(VERSION 4.4)
project(dlog_actor_examples LANGUAGES CXX)

find_package(dlog REQUIRED)

foreach(program booking device_fleet order_saga)
    add_executable(${program} ${program}.cc)
    target_link_libraries(${program} PRIVATE dlog::client)
endforeach()
