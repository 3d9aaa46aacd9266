# The library, and its instrumented twin for the tests. The daemon's tower and the command have
# CMakeLists.txt of their own: the library needs nothing of what they need.

include(GNUInstallDirs)
find_path(CASBOOK_XXHASH_INCLUDE xxhash.h REQUIRED)
mark_as_advanced(CASBOOK_XXHASH_INCLUDE)

# Sources and headers of the layers named, into the two variables.
function(casbook_list_layers sources headers)
  set(layers ${ARGN})
  list(TRANSFORM layers PREPEND ${PROJECT_SOURCE_DIR}/engine/)
  list(TRANSFORM layers APPEND /*.cc OUTPUT_VARIABLE source_patterns)
  list(TRANSFORM layers APPEND /*.h OUTPUT_VARIABLE header_patterns)
  file(GLOB_RECURSE found_sources CONFIGURE_DEPENDS ${source_patterns})
  file(GLOB_RECURSE found_headers CONFIGURE_DEPENDS ${header_patterns})
  set(${sources} ${found_sources} PARENT_SCOPE)
  set(${headers} ${found_headers} PARENT_SCOPE)
endfunction()
casbook_list_layers(library_sources engine_headers base arena commit log book lease api bindings)
file(GLOB_RECURSE public_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/casbook/*.h)

# --- the library: compiled once, archived twice ---------------------------------------------------

# One source at a time, always: the code that is measured is compiled as it is written.
add_library(casbook_objects OBJECT ${library_sources})
set_target_properties(casbook_objects PROPERTIES
  POSITION_INDEPENDENT_CODE ON
  UNITY_BUILD OFF
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)
target_include_directories(casbook_objects
  PRIVATE ${PROJECT_SOURCE_DIR}/include ${CMAKE_CURRENT_SOURCE_DIR})
target_include_directories(casbook_objects SYSTEM PRIVATE ${CASBOOK_XXHASH_INCLUDE})
target_link_libraries(casbook_objects PRIVATE Boost::headers)
casbook_precompile(casbook_objects)

add_library(casbook_shared SHARED $<TARGET_OBJECTS:casbook_objects>)
set_target_properties(casbook_shared PROPERTIES
  OUTPUT_NAME casbook
  EXPORT_NAME casbook
  VERSION ${PROJECT_VERSION}
  SOVERSION 2)  # of the ABI, not of the version: tests/install/abi says when it has to grow
target_compile_features(casbook_shared INTERFACE cxx_std_20)
target_sources(casbook_shared PUBLIC FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR}/include
                                     FILES ${public_headers})
if(NOT CASBOOK_SANITIZE)
  # Needs nothing but libc and the C++ runtime: a forgotten library fails here, not at the user's.
  target_link_options(casbook_shared PRIVATE LINKER:--no-undefined)
endif()

add_library(casbook_static STATIC $<TARGET_OBJECTS:casbook_objects>)
add_library(casbook::static ALIAS casbook_static)
set_target_properties(casbook_static PROPERTIES OUTPUT_NAME casbook EXPORT_NAME static)
target_compile_features(casbook_static INTERFACE cxx_std_20)
target_include_directories(casbook_static
  INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
            $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

# Installed it is the shared one; whoever embeds casbook says BUILD_SHARED_LIBS, as everywhere.
if(PROJECT_IS_TOP_LEVEL OR BUILD_SHARED_LIBS)
  add_library(casbook::casbook ALIAS casbook_shared)
else()
  add_library(casbook::casbook ALIAS casbook_static)
endif()
if(NOT PROJECT_IS_TOP_LEVEL AND NOT CASBOOK_INSTALL)
  set_target_properties(casbook_objects casbook_shared casbook_static PROPERTIES
    EXCLUDE_FROM_ALL ON)  # what is linked is built
endif()

# --- the instrumented twin: fault points, schedule hooks, mutants; tests only ---------------------

if(CASBOOK_TESTS)
  add_library(casbook_instrumented STATIC)
  casbook_add_sources(casbook_instrumented 8 ${library_sources})
  target_compile_definitions(casbook_instrumented PUBLIC CASBOOK_INSTRUMENTED=1)
  target_compile_features(casbook_instrumented PUBLIC cxx_std_20)
  target_include_directories(casbook_instrumented PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(casbook_instrumented PUBLIC Boost::headers)
  casbook_precompile(casbook_instrumented)
  # As a header set, so that header verification covers the engine's headers too.
  target_sources(casbook_instrumented PUBLIC FILE_SET HEADERS BASE_DIRS ${CMAKE_CURRENT_SOURCE_DIR}
                                             FILES ${engine_headers})
endif()

if(CASBOOK_COMMAND)
  add_subdirectory(daemon)
  add_subdirectory(cluster)
  add_subdirectory(cli)
  add_subdirectory(feed)
  add_subdirectory(workload)
  add_subdirectory(demo)
  add_subdirectory(gateway)
  add_subdirectory(groups)
endif()
