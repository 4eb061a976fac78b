cmake_minimum_required(VERSION 3.22)
project(rooms LANGUAGES CXX)

find_package(ram REQUIRED)
find_package(nlohmann_json REQUIRED)

add_executable(rooms main.cc)
target_link_libraries(rooms PRIVATE ram::ram nlohmann_json::nlohmann_json)

find_package(GTest REQUIRED)
add_executable(rooms_test rooms_test.cc)
target_link_libraries(rooms_test PRIVATE ram::ram nlohmann_json::nlohmann_json GTest::gtest_main)
