# The parts above the library. With the tests, each has an instrumented twin, and the two share the objects of all
# sources that probed_sources.txt does not list.

# The suffix of the instrumented targets. It is empty where those are not built.
set(casbook_twin)
if(CASBOOK_TESTS)
  set(casbook_twin _instrumented)
endif()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/probed_sources.txt)
file(STRINGS ${CMAKE_CURRENT_LIST_DIR}/probed_sources.txt casbook_probed_paths REGEX "^[^#]")

# Divides the sources, which are named relative to `root`, into the lists `probed` and `unprobed`. The division is
# the same without the tests, so that scripts/test reuses what scripts/demo compiled.
function(casbook_divide_sources root)
  list(JOIN casbook_probed_paths "|" pattern)
  set(probed)
  set(unprobed)
  foreach(source IN LISTS ARGN)
    file(RELATIVE_PATH path ${PROJECT_SOURCE_DIR}/engine ${root}/${source})
    if(path MATCHES "^(${pattern})")
      list(APPEND probed ${source})
    else()
      list(APPEND unprobed ${source})
    endif()
  endforeach()
  return(PROPAGATE probed unprobed)
endfunction()

# Makes the objects of `target` fit both engines (core/base/unprobed.h). Whether unused code reaches a probe can
# depend on the compiler, so an ordinary installation does not check it.
function(casbook_forbid_probes target)
  if(CASBOOK_TESTS OR CASBOOK_WERROR)
    target_compile_definitions(${target} PRIVATE CASBOOK_UNPROBED=1)
  endif()
endfunction()

# Adds the static library casbook_NAME from the FOLDERS of ROOT. It can include only from ROOT and from
# the casbook libraries in ON; that is what keeps an include from looking upward. With the tests it also
# adds casbook_NAME_instrumented, on the instrumented twins of ON. PUBLIC and PRIVATE name other libraries.
# PRECOMPILED names another header than `standard`.
function(casbook_add_layer name)
  cmake_parse_arguments(PARSE_ARGV 1 layer "" "ROOT;PRECOMPILED" "FOLDERS;ON;PUBLIC;PRIVATE")
  if(NOT layer_PRECOMPILED)
    set(layer_PRECOMPILED standard)
  endif()
  casbook_list_files(sources ${layer_ROOT} cc ${layer_FOLDERS})
  list(REMOVE_ITEM sources ${casbook_client_sources})
  list(TRANSFORM layer_ON PREPEND casbook_)
  casbook_divide_sources(${layer_ROOT} ${sources})

  set(shared_objects)
  if(unprobed)
    set(target casbook_${name}_unprobed)
    add_library(${target} OBJECT)
    casbook_add_sources(${target} ${layer_ROOT} ${unprobed})
    casbook_use_precompiled(${target} ${layer_PRECOMPILED})
    casbook_forbid_probes(${target})
    target_include_directories(${target} PRIVATE ${layer_ROOT})
    target_link_libraries(${target} PRIVATE ${layer_ON} ${layer_PUBLIC} ${layer_PRIVATE})
    # Otherwise a build of the twin alone would build the plain libraries too.
    set_target_properties(${target} PROPERTIES OPTIMIZE_DEPENDENCIES ON)
    set(shared_objects $<TARGET_OBJECTS:${target}>)
  endif()

  foreach(variant IN ITEMS "" ${casbook_twin})
    set(target casbook_${name}${variant})
    list(TRANSFORM layer_ON APPEND "${variant}" OUTPUT_VARIABLE below)
    add_library(${target} STATIC ${shared_objects})
    casbook_add_sources(${target} ${layer_ROOT} ${probed})
    target_include_directories(${target} PUBLIC ${layer_ROOT})
    target_link_libraries(${target} PUBLIC ${below} ${layer_PUBLIC} PRIVATE ${layer_PRIVATE})
  endforeach()
  casbook_use_precompiled(casbook_${name} ${layer_PRECOMPILED})
  if(CASBOOK_TESTS)
    casbook_use_precompiled(casbook_${name}_instrumented twin)
    # As a header set, so that header verification covers it.
    casbook_list_files(headers ${layer_ROOT} h ${layer_FOLDERS})
    list(TRANSFORM headers PREPEND ${layer_ROOT}/)
    target_sources(casbook_${name}_instrumented PUBLIC FILE_SET HEADERS BASE_DIRS ${layer_ROOT} FILES ${headers})
  endif()
endfunction()
