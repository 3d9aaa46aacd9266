# Everything with a main().

set(programs ${CMAKE_CURRENT_SOURCE_DIR})

# Output, exit codes, and the options that the command passes to other programs.
casbook_add_layer(program_support ROOT ${programs} FOLDERS shared ON support)

# The include directories for sources that see no probe. Those are compiled once, for both engines.
# A source that begins to see the probes fails to compile, with the message in base/clock.h.
function(casbook_compile_unprobed target)
  target_compile_definitions(${target} PRIVATE CASBOOK_UNPROBED=1)
  target_include_directories(${target}
    PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/engine/core ${engine} ${programs})
endfunction()

add_subdirectory(daemon)
add_subdirectory(gateway)
add_subdirectory(cli)
add_subdirectory(tls)
add_subdirectory(feed)
add_subdirectory(groups)
add_subdirectory(workload)
add_subdirectory(demo)
