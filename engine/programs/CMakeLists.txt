# Everything with a main(), and the libraries that programs share.

# These checks of every pointer cost a quarter of the compile time. The layers below keep them, because they
# lay out shared memory and files. In the programs, AddressSanitizer finds a null, stale or stray pointer.
if(CASBOOK_SANITIZE STREQUAL "address,undefined")
  add_compile_options(-fno-sanitize=null,alignment,vptr,pointer-overflow,object-size)
endif()

find_package(tomlplusplus REQUIRED)
find_package(spdlog REQUIRED)
set(programs ${CMAKE_CURRENT_SOURCE_DIR})
add_compile_definitions(CASBOOK_VERSION="${PROJECT_VERSION}")

# Output, exit codes, the event log and systemd.
casbook_add_layer(program_support ROOT ${programs} FOLDERS shared ON core
  PUBLIC nlohmann_json::nlohmann_json PRIVATE spdlog::spdlog)

# The include directories for sources that see no probe. Those are compiled once, for both engines.
# A source that begins to see the probes fails to compile, with the message in base/clock.h.
function(casbook_compile_unprobed target)
  target_compile_definitions(${target} PRIVATE CASBOOK_UNPROBED=1)
  target_include_directories(${target}
    PRIVATE ${PROJECT_SOURCE_DIR}/include ${PROJECT_SOURCE_DIR}/engine/core ${programs})
endfunction()

add_subdirectory(daemon)
add_subdirectory(lookup)
add_subdirectory(gateway)
add_subdirectory(cli)
add_subdirectory(tls)
add_subdirectory(feed)
add_subdirectory(groups)
add_subdirectory(workload)
add_subdirectory(demo)
