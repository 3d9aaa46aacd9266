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

# Lets `target` use the precompiled header that the parts above the library share.
function(casbook_share_precompiled target)
  if(NOT CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    return()  # clang rejects a header that was precompiled with other options
  endif()
  target_precompile_headers(${target} REUSE_FROM casbook_precompiled)
  # If the options of a package make it unusable, g++ reads the headers themselves.
  target_compile_options(${target} PRIVATE -fpch-preprocess -Wno-error=invalid-pch)
endfunction()

# The folders through which payments pass. They keep the build type's optimisation. The rest of the
# engine is compiled with casbook_cold_options, which takes less time.
set(casbook_hot_folders base arena commit log book.* lease api.* journal history.* spill raft transport node
    maintenance/rebuild maintenance/upkeep daemon/serving daemon/cluster gateway
    "gateway/(accounts|cluster|commands|history|keys|limits|locks|lua|payments|protocol)" service.* files.*
    client "client/(calls|local|remote|wire)" python/native workload crossing)
set(casbook_cold_options $<$<CONFIG:Release>:-O1>)
# No test times the instrumented parts above the library. With a sanitizer, -Og compiles a third faster.
set(casbook_twin_options -O1 -g1)
if(CASBOOK_SANITIZE)
  set(casbook_twin_options -Og -g1)
endif()
# For scripts/test-arm64, only the library is optimised. That halves the time of the build.
set(casbook_cross_options)
if(CMAKE_CROSSCOMPILING AND CASBOOK_TESTS)
  set(casbook_cross_options -O0 -g0)
endif()

# These sources of release 0.1 have file-local names that a neighbour has too. They get a unit of their own.
set(casbook_apart_sources journal/format.cc journal/segment_records.cc journal/state_file.cc
    transport/key_file.cc transport/sealed_stream.cc
    support/history.cc support/strike.cc sim/support/sim_catch_up.cc stress/support/cluster_chaos.cc)

# Sources whose paths begin with the same one of these prefixes share a unit, and the first match counts. The
# other sources of a target share one more. Add a prefix when a unit takes much more than a minute.
set(casbook_unit_prefixes api/ book/pay/ book/ lease/ journal/ history/ node/ daemon/cluster/ daemon/serving/
    client/wire/ client/remote/ client/ service/requests/ support/redis_url support/time_text protocol/messages
    support/ledger/ unit/client/ unit/core/book unit/core/ unit/programs/command unit/programs/ unit/replication/)

# Adds to `target` the sources, which are named relative to `root`, one of its include directories.
# With CASBOOK_UNITY, they share a few translation units. That saves most of the time, because each unit
# spends 2 to 20 seconds on the templates of the standard library, JSON and CLI11. A source's unit depends
# only on its path, so a new file changes one unit. CMake's own unity files use absolute paths, which would
# keep another clone from finding them in the compiler cache.
function(casbook_add_sources target root)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  list(JOIN casbook_hot_folders "|" folders)
  list(JOIN casbook_unit_prefixes "|" prefixes)
  set(units)
  foreach(source IN LISTS ARGN)
    set(kind cold)
    if(target MATCHES "_instrumented$")
      set(kind all)  # these targets have one level of optimisation
    elseif(source MATCHES "^(${folders})/[^/]+$")
      set(kind hot)
    endif()
    set(file ${root}/${source})
    if(CASBOOK_UNITY)
      set(unit ${target}_${kind})
      if(source IN_LIST casbook_apart_sources)
        string(APPEND unit _apart)
      elseif(source MATCHES "^(${prefixes})")
        string(REGEX REPLACE "/$" "" prefix ${CMAKE_MATCH_1})
        string(MAKE_C_IDENTIFIER ${unit}_${prefix} unit)
      endif()
      list(APPEND units ${unit})
      string(APPEND text_of_${unit} "#include \"${source}\"\n")
      set(file ${CMAKE_CURRENT_BINARY_DIR}/${unit}.cc)
    endif()
    target_sources(${target} PRIVATE ${file})
    if(kind STREQUAL "cold")
      set_property(SOURCE ${file} PROPERTY COMPILE_OPTIONS ${casbook_cold_options})
    endif()
  endforeach()
  list(REMOVE_DUPLICATES units)
  foreach(unit IN LISTS units)
    file(CONFIGURE OUTPUT ${unit}.cc CONTENT "${text_of_${unit}}" @ONLY)
  endforeach()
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
  list(REMOVE_ITEM sources ${casbook_client_sources})
  foreach(variant IN ITEMS "" ${casbook_twin})
    set(target casbook_${name}${variant})
    list(TRANSFORM layer_ON REPLACE "(.+)" "casbook_\\1${variant}" OUTPUT_VARIABLE below)
    add_library(${target} STATIC)
    casbook_add_sources(${target} ${layer_ROOT} ${sources})
    casbook_share_precompiled(${target})
    target_include_directories(${target} PUBLIC ${layer_ROOT})
    target_link_libraries(${target} PUBLIC ${below} ${layer_PUBLIC} PRIVATE ${layer_PRIVATE})
  endforeach()
  if(CASBOOK_TESTS)
    target_compile_options(casbook_${name}_instrumented PRIVATE ${casbook_twin_options})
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
