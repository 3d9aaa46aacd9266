# One book on several hosts: consensus, its transport, and a node's state machine. It starts no threads.

pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)
casbook_find_optional_module(raft IMPORTED_TARGET GLOBAL raft>=0.22.1)
set(raft_with_asserts ${PROJECT_SOURCE_DIR}/build/libraft-asserts/libraft.a)
set(shim_sources raft/raft_shim.c raft/raft_ownership.c)
add_library(casbook_raft INTERFACE)
if(NOT raft_FOUND)
  string(CONCAT advice
    "Install libraft 0.22.1 or later, and configure again. scripts/setup installs it where apt has it, on "
    "Debian 12 from bookworm-backports. An earlier version breaks Raft's safety "
    "(engine/replication/raft/README.md): a payment that was reported durable could be lost.")
  if(CASBOOK_TESTS OR CASBOOK_BENCHMARKS)
    message(FATAL_ERROR "The tests and the benchmarks need libraft. ${advice}")
  endif()
  message(WARNING "No suitable libraft was found, so this build serves only a single host. "
                  "A cluster needs libraft. ${advice}")
  set(shim_sources raft/raft_absent.c)
elseif(CASBOOK_LIBRAFT_ASSERTS AND EXISTS ${raft_with_asserts})
  target_include_directories(casbook_raft INTERFACE ${raft_INCLUDE_DIRS})
  target_link_libraries(casbook_raft INTERFACE ${raft_with_asserts})
else()
  if(CASBOOK_LIBRAFT_ASSERTS)
    message(STATUS "libraft: linking the packaged one, which is built without asserts. "
                   "scripts/libraft-asserts builds one with them; then configure again")
  endif()
  target_link_libraries(casbook_raft INTERFACE PkgConfig::raft)
endif()

casbook_add_layer(replication ROOT ${CMAKE_CURRENT_SOURCE_DIR} FOLDERS raft transport node ON storage
  PRIVATE casbook_raft PkgConfig::libsodium)
set_source_files_properties(${shim_sources} PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
foreach(variant IN ITEMS "" ${casbook_twin})
  target_sources(casbook_replication${variant} PRIVATE ${shim_sources})
endforeach()
