# Precompiled headers. Only the headers of other projects are precompiled, so an edit rebuilds no more than it must.
# The preset `clang` does without them, and finds the source that forgot an include.
#
# g++ 12 silently optimises a source at the level of its precompiled header, whatever the source's own options say.
# Each level therefore needs its own header, and a target takes its level from the header that it uses.

set(common_headers algorithm array bit cerrno charconv chrono condition_variable cstdint cstring deque filesystem
    fstream functional map memory mutex optional set span sstream string string_view thread unordered_map variant vector)
list(TRANSFORM common_headers REPLACE "(.+)" "$<$<COMPILE_LANGUAGE:CXX>:<\\1$<ANGLE-R>>")

function(casbook_precompile target)
  target_precompile_headers(${target} PRIVATE ${common_headers} ${ARGN})
  # Without it ccache sees through the precompiled header, and never finds it again.
  target_compile_options(${target} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fpch-preprocess>)
endfunction()

# Precompiles the common headers and the HEADERS of the LIBRARIES with the options in LEVEL, for several targets.
function(casbook_add_precompiled name)
  cmake_parse_arguments(PARSE_ARGV 1 given "" "" "HEADERS;LIBRARIES;LEVEL")
  set(owner casbook_precompiled_${name})
  file(CONFIGURE OUTPUT precompiled.cc CONTENT "")
  add_library(${owner} OBJECT EXCLUDE_FROM_ALL ${CMAKE_CURRENT_BINARY_DIR}/precompiled.cc)
  target_link_libraries(${owner} PRIVATE ${given_LIBRARIES})
  target_compile_options(${owner} PRIVATE ${given_LEVEL})
  set_property(TARGET ${owner} PROPERTY CASBOOK_LEVEL ${given_LEVEL})
  casbook_precompile(${owner} ${given_HEADERS})
endfunction()

# Compiles `target` with the header and the level that casbook_add_precompiled() has given this name.
function(casbook_use_precompiled target name)
  get_property(level TARGET casbook_precompiled_${name} PROPERTY CASBOOK_LEVEL)
  target_compile_options(${target} PRIVATE ${level})
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()  # clang rejects a header that was precompiled with other options
  endif()
  target_precompile_headers(${target} REUSE_FROM casbook_precompiled_${name})
  # If the options of a package make it unusable, g++ reads the headers themselves.
  target_compile_options(${target} PRIVATE -fpch-preprocess -Wno-error=invalid-pch)
endfunction()
