# How sources are compiled: precompiled headers, unity batches, and what is optimised for speed.

# Half of a compilation was the standard library's headers. Only headers of others are precompiled,
# so that an edit here rebuilds what it did before; the preset `clang` does without, and finds the
# source that forgot an include.
set(common_headers algorithm array bit cerrno charconv chrono cstdint cstring deque filesystem fstream
    functional map memory mutex optional set span string string_view thread unordered_map vector)
list(TRANSFORM common_headers REPLACE "(.+)" "$<$<COMPILE_LANGUAGE:CXX>:<\\1$<ANGLE-R>>")

function(casbook_precompile target)
  target_precompile_headers(${target} PRIVATE ${common_headers} ${ARGN})
  # Without it ccache sees through the precompiled header, and never finds it again.
  target_compile_options(${target} PRIVATE $<$<COMPILE_LANG_AND_ID:CXX,GNU>:-fpch-preprocess>)
endfunction()

# The folders through which payments pass. They keep the build type's optimisation. The rest of the
# engine is compiled with casbook_cold_options, which takes less time.
set(casbook_hot_folders base arena commit log book.* lease api.* journal spill raft transport node
    daemon/serving daemon/cluster gateway gateway/protocol gateway/lua gateway/commands cli/apply.* workload)
set(casbook_cold_options $<$<CONFIG:Release>:-O1>)

# These sources of release 0.1 have file-local names that a neighbour has too. They get a unit of their own.
set(casbook_apart_sources journal/format.cc journal/segment_records.cc journal/state_file.cc
    transport/key_file.cc transport/sealed_stream.cc
    support/history.cc sim/support/sim_catch_up.cc stress/support/cluster_chaos.cc)

# Adds to `target` the `sources`, which are named relative to `root`, one of its include directories.
# With CASBOOK_UNITY, up to `together` of them share a translation unit. That saves most of the time,
# because each unit spends 2 to 10 seconds on the templates of the standard library, JSON and CLI11.
# CMake's own unity files use absolute paths, which would keep another clone from finding them in the
# compiler cache.
function(casbook_add_sources target root together)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  list(JOIN casbook_hot_folders "|" folders)
  set(hot ${ARGN})
  set(cold ${ARGN})
  list(FILTER hot INCLUDE REGEX "^(${folders})/[^/]+$")
  list(FILTER cold EXCLUDE REGEX "^(${folders})/[^/]+$")
  foreach(kind hot cold)
    if(NOT ${kind})
      continue()
    elseif(CASBOOK_UNITY)
      set(usual ${${kind}})
      set(apart ${${kind}})
      list(REMOVE_ITEM usual ${casbook_apart_sources})
      list(REMOVE_ITEM apart ${usual})
      casbook_write_unity_files(files ${target}_${kind}_ ${together} ${usual})
      if(apart)
        casbook_write_unity_files(more ${target}_${kind}_apart_ ${together} ${apart})
        list(APPEND files ${more})
      endif()
    else()
      list(TRANSFORM ${kind} PREPEND ${root}/ OUTPUT_VARIABLE files)
    endif()
    target_sources(${target} PRIVATE ${files})
    set_property(SOURCE ${files} PROPERTY COMPILE_OPTIONS ${casbook_${kind}_options})
  endforeach()
endfunction()

# Spreads the sources evenly over as few files as `together` allows, and lists those in `files`.
function(casbook_write_unity_files files name together)
  list(TRANSFORM ARGN REPLACE "(.+)" "#include \"\\1\"\n" OUTPUT_VARIABLE includes)
  list(LENGTH includes count)
  math(EXPR file_count "(${count} + ${together} - 1) / ${together}")
  math(EXPR step "(${count} + ${file_count} - 1) / ${file_count}")
  math(EXPR last "${count} - 1")
  set(written)
  foreach(first RANGE 0 ${last} ${step})
    list(SUBLIST includes ${first} ${step} part)
    list(JOIN part "" text)
    set(file ${CMAKE_CURRENT_BINARY_DIR}/${name}${first}.cc)
    file(CONFIGURE OUTPUT ${file} CONTENT "${text}" @ONLY)
    list(APPEND written ${file})
  endforeach()
  set(${files} ${written} PARENT_SCOPE)
endfunction()

# Lists in `files` the files with this extension below the `folders` of `root`, relative to `root`.
function(casbook_list_files files root extension)
  list(TRANSFORM ARGN REPLACE "(.+)" "${root}/\\1/*.${extension}" OUTPUT_VARIABLE patterns)
  file(GLOB_RECURSE found RELATIVE ${root} CONFIGURE_DEPENDS ${patterns})
  set(${files} ${found} PARENT_SCOPE)
endfunction()

# Adds the static library casbook_NAME from the FOLDERS of ROOT. It can include only from ROOT and from
# the casbook libraries in ON; that is what keeps an include from looking upward. With the tests it also
# adds casbook_NAME_instrumented, on the instrumented twins of ON. PUBLIC and PRIVATE name other libraries.
function(casbook_add_layer name)
  cmake_parse_arguments(PARSE_ARGV 1 layer "" ROOT "FOLDERS;ON;PUBLIC;PRIVATE")
  casbook_list_files(sources ${layer_ROOT} cc ${layer_FOLDERS})
  foreach(variant IN ITEMS "" ${casbook_twin})
    set(target casbook_${name}${variant})
    list(TRANSFORM layer_ON REPLACE "(.+)" "casbook_\\1${variant}" OUTPUT_VARIABLE below)
    add_library(${target} STATIC)
    casbook_add_sources(${target} ${layer_ROOT} 32 ${sources})
    target_include_directories(${target} PUBLIC ${layer_ROOT})
    target_link_libraries(${target} PUBLIC ${below} ${layer_PUBLIC} PRIVATE ${layer_PRIVATE})
  endforeach()
  if(CASBOOK_TESTS)
    target_compile_options(casbook_${name}_instrumented PRIVATE -O1 -g1)  # no test times it
    # As a header set, so that header verification covers it.
    casbook_list_files(headers ${layer_ROOT} h ${layer_FOLDERS})
    list(TRANSFORM headers PREPEND ${layer_ROOT}/)
    target_sources(casbook_${name}_instrumented PUBLIC FILE_SET HEADERS BASE_DIRS ${layer_ROOT} FILES ${headers})
  endif()
endfunction()

# The suffix of the instrumented targets. It is empty where those are not built.
set(casbook_twin)
if(CASBOOK_TESTS)
  set(casbook_twin _instrumented)
endif()
