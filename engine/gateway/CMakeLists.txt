# What `casbook gateway` starts. A program of its own, so that no other command loads OpenSSL, Lua and libuv.

find_package(PkgConfig REQUIRED)
find_package(tomlplusplus REQUIRED)
# Lua's C++ build: its errors unwind the stack, where those of the C build would skip destructors.
pkg_check_modules(gateway_libraries REQUIRED IMPORTED_TARGET libuv openssl>=3 lua5.1-c++ libsodium)

# What needs neither book nor socket; the unit tests link it too.
set(core_sources answer_queue.cc reply.cc request_reader.cc users.cc)
list(TRANSFORM core_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
add_library(casbook_gateway_core STATIC)
casbook_add_sources(casbook_gateway_core 8 ${core_sources})
target_compile_definitions(casbook_gateway_core PRIVATE CASBOOK_UNPROBED=1)
target_include_directories(casbook_gateway_core
  PRIVATE ${PROJECT_SOURCE_DIR}/engine ${PROJECT_SOURCE_DIR}/include)

# The way to etcd and to other gateways; `casbook groups` links it too.
pkg_check_modules(peer_libraries REQUIRED IMPORTED_TARGET libcurl openssl>=3 libsodium)
set(peer_sources channel.cc config.cc etcd.cc peer_link.cc)
list(TRANSFORM peer_sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/)
add_library(casbook_gateway_peers STATIC)
casbook_add_sources(casbook_gateway_peers 8 ${peer_sources})
target_link_libraries(casbook_gateway_peers
  PUBLIC casbook_gateway_core casbook_cluster casbook_daemon
  PRIVATE PkgConfig::peer_libraries tomlplusplus::tomlplusplus)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
list(REMOVE_ITEM sources ${core_sources} ${peer_sources})
add_executable(casbook_gateway)
casbook_add_sources(casbook_gateway 9 ${sources})
target_compile_definitions(casbook_gateway PRIVATE CASBOOK_VERSION="${PROJECT_VERSION}")
target_link_libraries(casbook_gateway PRIVATE casbook_gateway_peers PkgConfig::gateway_libraries)
set_target_properties(casbook_gateway PROPERTIES
  OUTPUT_NAME casbook-gateway RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
