# What `casbook gateway` starts. A program of its own, so that no other command loads OpenSSL, Lua and libuv.

# Lua's C++ build: its errors unwind the stack, where those of the C build would skip destructors.
pkg_check_modules(gateway_libraries REQUIRED IMPORTED_TARGET GLOBAL libuv openssl>=3 lua5.1-c++ libsodium)
casbook_list_files(sources ${programs} cc gateway)

# What needs neither book nor socket; the command and the unit tests link it too.
set(core_sources commands/answer_queue.cc commands/thread_pool.cc protocol/passwords.cc protocol/reply.cc
  protocol/request_reader.cc protocol/users.cc)
list(TRANSFORM core_sources PREPEND gateway/)
add_library(casbook_gateway_core STATIC)
casbook_add_sources(casbook_gateway_core ${programs} ${core_sources})
casbook_use_precompiled(casbook_gateway_core standard)
casbook_compile_unprobed(casbook_gateway_core)
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)
target_link_libraries(casbook_gateway_core PRIVATE PkgConfig::libsodium)

# The way to etcd and to other gateways; `casbook groups` links it too.
pkg_check_modules(peer_libraries REQUIRED IMPORTED_TARGET GLOBAL libcurl openssl>=3 libsodium)
set(peer_sources protocol/channel.cc protocol/config.cc peers/etcd.cc peers/peer_link.cc)
list(TRANSFORM peer_sources PREPEND gateway/)
add_library(casbook_gateway_peers STATIC)
casbook_add_sources(casbook_gateway_peers ${programs} ${peer_sources})
casbook_use_precompiled(casbook_gateway_peers json)
target_link_libraries(casbook_gateway_peers
  PUBLIC casbook_gateway_core casbook_client casbook_sharding casbook_daemon
  PRIVATE PkgConfig::peer_libraries tomlplusplus::tomlplusplus)

list(REMOVE_ITEM sources ${core_sources} ${peer_sources})
add_executable(casbook_gateway)
casbook_add_sources(casbook_gateway ${programs} ${sources})
target_link_libraries(casbook_gateway PRIVATE casbook_gateway_peers PkgConfig::gateway_libraries)
# g++ clears IDs, payments and results with `rep stos`, which takes longer to start than memset takes in all.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  target_compile_options(casbook_gateway PRIVATE -mstringop-strategy=libcall)
endif()
set_target_properties(casbook_gateway PROPERTIES
  OUTPUT_NAME casbook-gateway RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
