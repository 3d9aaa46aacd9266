# The native part of casbook.Client. It is installed with libcasbook, so the pip package needs no compiler.
# casbook/_library.py looks for it in the folder "casbook" beside the library, also in a build tree. The target
# casbook_wheel puts a bundled copy into a wheel, in wheel/ of the build tree.

# The stable ABI needs only the headers of any Python from 3.10. FindPython3 can miss them if pyenv is installed.
foreach(minor RANGE 10 30)
  list(APPEND python_folders python3.${minor})
endforeach()
casbook_find_optional_path(CASBOOK_PYTHON_INCLUDE Python.h PATH_SUFFIXES ${python_folders}
  DOC "The headers of Python 3.10 or later")
if(NOT CASBOOK_PYTHON_INCLUDE)
  message(STATUS "No headers of Python 3.10 or later: the Python package gets no extension, and there is no wheel")
  return()
endif()

add_library(casbook_python_objects OBJECT)
casbook_add_sources(casbook_python_objects ${bindings}
  python/native/answers.cc python/native/module.cc python/native/requests.cc)
target_include_directories(casbook_python_objects PRIVATE ${bindings} ${PROJECT_SOURCE_DIR}/include ${core} ${engine})
target_link_libraries(casbook_python_objects PRIVATE Boost::headers)
target_include_directories(casbook_python_objects SYSTEM PRIVATE ${CASBOOK_PYTHON_INCLUDE})
set_target_properties(casbook_python_objects PROPERTIES
  POSITION_INDEPENDENT_CODE ON
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)

add_library(casbook_python MODULE)
target_link_libraries(casbook_python PRIVATE casbook_python_objects casbook_shared)
set_target_properties(casbook_python PROPERTIES
  PREFIX ""
  SUFFIX .abi3.so
  LIBRARY_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:casbook_shared>/casbook)
if(CASBOOK_INSTALL)
  # It needs no RPATH, because the package has loaded libcasbook before.
  install(TARGETS casbook_python DESTINATION ${CMAKE_INSTALL_LIBDIR}/casbook COMPONENT casbook)
endif()

if(TARGET casbook_bundle_tls)
  casbook_add_bundle(casbook_python_bundle casbook_python_objects PyInit__native)
  if(CASBOOK_TESTS)
    set_target_properties(casbook_python_bundle PROPERTIES EXCLUDE_FROM_ALL OFF)
  endif()
  find_program(CASBOOK_PYTHON python3 HINTS /usr/bin)
  add_custom_target(casbook_wheel COMMENT "Building the wheel"
    COMMAND ${CMAKE_COMMAND} -Dpython=${CASBOOK_PYTHON} -Dbundle=$<TARGET_FILE_DIR:casbook_python_bundle>
            -Doutput=${PROJECT_BINARY_DIR}/wheel -P ${CMAKE_CURRENT_SOURCE_DIR}/wheel.cmake VERBATIM)
  add_dependencies(casbook_wheel casbook_python_bundle)
endif()
