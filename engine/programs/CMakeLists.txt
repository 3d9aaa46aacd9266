# Everything with a main().

set(programs ${CMAKE_CURRENT_SOURCE_DIR})

# Output, exit codes, the stored form of Redis keys, and the options that the command passes to other programs.
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)
casbook_add_layer(program_support ROOT ${programs} FOLDERS shared ON support PRECOMPILED json
  PRIVATE PkgConfig::libsodium)

# The include directories for sources that reach no probe. Those are compiled once, for both engines.
function(casbook_compile_unprobed target)
  casbook_forbid_probes(${target})
  target_include_directories(${target}
    PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/engine/core ${engine} ${programs})
endfunction()

add_subdirectory(cli)  # first, so that no build ends by waiting for its long unit
add_subdirectory(daemon)
add_subdirectory(gateway)
add_subdirectory(tls)
add_subdirectory(feed)
add_subdirectory(groups)
add_subdirectory(workload)
add_subdirectory(demo)
