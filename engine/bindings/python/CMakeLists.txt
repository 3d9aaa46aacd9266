# The native part of casbook.Client. It is installed with libcasbook, so the pip package needs no compiler.
# casbook/_extension.py looks for it in the folder "casbook" beside the library, also in a build tree.

# The stable ABI needs only the headers of any Python from 3.10. FindPython3 can miss them if pyenv is installed.
foreach(minor RANGE 10 30)
  list(APPEND python_folders python3.${minor})
endforeach()
casbook_find_optional_path(CASBOOK_PYTHON_INCLUDE Python.h PATH_SUFFIXES ${python_folders}
  DOC "The headers of Python 3.10 or later")
if(NOT CASBOOK_PYTHON_INCLUDE)
  message(STATUS "No headers of Python 3.10 or later: Python will have casbook.Book, but not casbook.Client")
  return()
endif()

add_library(casbook_python MODULE)
casbook_add_sources(casbook_python ${bindings}
  python/native/answers.cc python/native/module.cc python/native/requests.cc)
target_include_directories(casbook_python PRIVATE ${bindings})
target_include_directories(casbook_python SYSTEM PRIVATE ${CASBOOK_PYTHON_INCLUDE})
target_link_libraries(casbook_python PRIVATE casbook_shared)
set_target_properties(casbook_python PROPERTIES
  PREFIX ""
  SUFFIX .abi3.so
  LIBRARY_OUTPUT_DIRECTORY $<TARGET_FILE_DIR:casbook_shared>/casbook
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)
if(CASBOOK_INSTALL)
  # It needs no RPATH, because the package has loaded libcasbook before.
  install(TARGETS casbook_python DESTINATION ${CMAKE_INSTALL_LIBDIR}/casbook COMPONENT casbook)
endif()
