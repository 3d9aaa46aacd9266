# How sources are compiled: unity batches and levels of optimisation.

# With a larger heap, g++ collects its garbage less often. The largest unit then needs about 2 GiB, so the machine
# must have that for each job of Ninja.
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR memory_mib_per_job "${memory_mib} / (${cores} + 2)")
if(memory_mib_per_job GREATER_EQUAL 2048)
  add_compile_options($<$<COMPILE_LANG_AND_ID:CXX,GNU>:--param=ggc-min-heapsize=786432>)
endif()

# No payment waits for the code in these folders, so a release compiles them with -O1, which takes less time.
set(casbook_cold_folders feed shard_history protocol slots tls)

# The level of the instrumented parts above the library, and of the tests' models and simulators.
set(casbook_twin_options -O1 -g1)
# Where nothing is timed, this level replaces all others above the library.
set(casbook_quick_options)
if(CASBOOK_SANITIZE)
  set(casbook_quick_options -O1 -g1)  # xxHash does not compile with -Og
elseif(CMAKE_CROSSCOMPILING AND CASBOOK_TESTS)
  set(casbook_quick_options -O0 -g0)
endif()
if(casbook_quick_options)
  set(casbook_twin_options ${casbook_quick_options})
  set(casbook_cold_folders)
endif()

# These sources of release 0.1 have file-local names that a neighbour has too. They get a unit of their own.
set(casbook_apart_sources journal/format.cc journal/segment_records.cc journal/state_file.cc
    transport/key_file.cc transport/sealed_stream.cc daemon/serving/keeper.cc
    support/history.cc support/strike.cc sim/support/sim_catch_up.cc stress/support/cluster_chaos.cc)

# Sources whose paths begin with the same one of these prefixes share a unit, and the first match counts. The
# other sources of a target share one more. Add a prefix when a unit takes much more than a minute.
set(casbook_unit_prefixes api/ book/pay/ book/ lease/
    client/wire/ client/remote/ client/ service/requests/ service/execute/ support/redis_url support/stored_key support/time_text
    protocol/messages support/ledger/ unit/client/ unit/core/book unit/core/ unit/programs/command unit/programs/
    unit/replication/)

# Adds to `target` the sources, which are named relative to `root`, one of its include directories.
# With CASBOOK_UNITY, they share a few translation units. That saves most of the time, because each unit
# spends 2 to 20 seconds on the templates of the standard library, JSON and CLI11. A source's unit depends
# only on its path, so a new file changes one unit. CMake's own unity files use absolute paths, which would
# keep another clone from finding them in the compiler cache.
function(casbook_add_sources target root)
  set_target_properties(${target} PROPERTIES UNITY_BUILD OFF)
  list(JOIN casbook_cold_folders "|" folders)
  list(JOIN casbook_unit_prefixes "|" prefixes)
  set(units)
  foreach(source IN LISTS ARGN)
    set(kind all)
    if(folders AND source MATCHES "^(${folders})/" AND NOT target MATCHES "_instrumented$")
      set(kind cold)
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
      set_source_files_properties(${file} PROPERTIES COMPILE_OPTIONS $<$<CONFIG:Release>:-O1> SKIP_PRECOMPILE_HEADERS ON)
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
