# Built by ./run in this directory, against the installed client.
cmake_minimum_required(VERSION 4.4)
project(dlog_actor_bench LANGUAGES CXX)

find_package(dlog REQUIRED)

add_executable(counter_host counter_host.cc)
target_link_libraries(counter_host PRIVATE dlog::client)
