# The daemon's tower: the layers from journal to daemon, for the command and the tests only.

enable_language(C)  # the shim to libraft
find_package(PkgConfig REQUIRED)
find_package(TBB REQUIRED)
find_package(tomlplusplus REQUIRED)
find_package(spdlog REQUIRED)
find_package(prometheus-cpp REQUIRED)
pkg_check_modules(liburing REQUIRED IMPORTED_TARGET liburing>=2.3)
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(libzstd REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(raft IMPORTED_TARGET raft>=0.22.1)
if(NOT raft_FOUND)
  message(FATAL_ERROR
    "libraft 0.22.1 or later is needed. Run scripts/setup: it installs it, on Debian 12 from "
    "bookworm-backports. An earlier one, as in Debian 12 itself, breaks Raft's safety "
    "(engine/raft/README.md): a payment that was reported durable could be lost.\n"
    "The library alone needs none of this: -DCASBOOK_COMMAND=OFF.")
endif()
set(raft_with_asserts ${PROJECT_SOURCE_DIR}/build/libraft-asserts/libraft.a)
add_library(casbook_raft INTERFACE)
if(CASBOOK_LIBRAFT_ASSERTS AND EXISTS ${raft_with_asserts})
  target_include_directories(casbook_raft INTERFACE ${raft_INCLUDE_DIRS})
  target_link_libraries(casbook_raft INTERFACE ${raft_with_asserts})
else()
  if(CASBOOK_LIBRAFT_ASSERTS)
    message(STATUS "libraft: linking the packaged one, which is built without asserts. "
                   "scripts/libraft-asserts builds one with them; then configure again")
  endif()
  target_link_libraries(casbook_raft INTERFACE PkgConfig::raft)
endif()

casbook_list_layers(daemon_sources daemon_headers journal raft transport replicate daemon past)
file(GLOB raft_shim CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/engine/raft/*.c)

# The page as a string literal.
file(READ live_page.html live_page)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS live_page.html)
file(CONFIGURE OUTPUT made/daemon/live_page.inc CONTENT "R\"page(@live_page@)page\"\n" @ONLY)

function(add_daemon target library)
  add_library(${target} STATIC ${raft_shim})
  casbook_add_sources(${target} 8 ${daemon_sources})
  target_include_directories(${target} PUBLIC ${PROJECT_SOURCE_DIR}/engine)
  target_include_directories(${target} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/made)
  target_compile_definitions(${target} PRIVATE CASBOOK_VERSION="${PROJECT_VERSION}")
  target_link_libraries(${target}
    PUBLIC ${library} Boost::headers
    PRIVATE PkgConfig::liburing casbook_raft PkgConfig::libsodium TBB::tbb tomlplusplus::tomlplusplus spdlog::spdlog
            PkgConfig::libzstd prometheus-cpp::core nlohmann_json::nlohmann_json)
  casbook_precompile(${target})
endfunction()

add_daemon(casbook_daemon casbook_static)
if(CASBOOK_TESTS)
  add_daemon(casbook_daemon_instrumented casbook_instrumented)
  target_sources(casbook_daemon_instrumented
    PUBLIC FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR}/engine FILES ${daemon_headers})
endif()
