# Makes a build tree follow the machine's packages, so that the order of their installation does not matter.
# Look for an optional package in CMake, and never with __has_include. Neither Ninja nor ccache notices that a header
# has appeared.

include(CheckCXXSymbolExists)
include(CheckIncludeFileCXX)
include(CheckLinkerFlag)

# After a package has come or gone, the next build configures again. Without dpkg, the user runs cmake.
set(CASBOOK_PACKAGE_DATABASE /var/lib/dpkg/status CACHE FILEPATH "A file that changes when a package is installed")
mark_as_advanced(CASBOOK_PACKAGE_DATABASE)
if(PROJECT_IS_TOP_LEVEL AND EXISTS "${CASBOOK_PACKAGE_DATABASE}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CASBOOK_PACKAGE_DATABASE})
endif()

# Works like find_path(), but searches again if the file has left the cached folder.
function(casbook_find_optional_path variable file)
  if(NOT EXISTS "${${variable}}/${file}")
    unset(${variable} CACHE)
  endif()
  find_path(${variable} ${file} ${ARGN})
endfunction()

# Works like pkg_check_modules(), which would keep a success after the package has gone or changed its version.
macro(casbook_find_optional_module prefix)
  unset(${prefix}_FOUND CACHE)
  pkg_check_modules(${prefix} ${ARGN})
endmacro()

# The trace points of engine/core/base/trace.h. A check would keep its first result for ever.
unset(CASBOOK_HAS_SDT CACHE)
check_include_file_cxx(sys/sdt.h CASBOOK_HAS_SDT)
if(CASBOOK_HAS_SDT)
  add_compile_definitions(CASBOOK_HAS_SDT=1)
endif()

# A libstdc++ that was built for an old C library times std::condition_variable by the date, even on a later one.
# The daemon's threads would then oversleep by as much as someone sets the clock back.
check_cxx_symbol_exists(pthread_cond_clockwait pthread.h CASBOOK_HAS_CLOCKWAIT)
if(CASBOOK_HAS_CLOCKWAIT)
  add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1)
endif()

# lld links the tests faster. The product always has the system's linker.
set(casbook_test_linker)
if(CASBOOK_TESTS)
  unset(CASBOOK_HAS_LLD CACHE)
  check_linker_flag(CXX -fuse-ld=lld CASBOOK_HAS_LLD)
  if(CASBOOK_HAS_LLD)
    set(casbook_test_linker -fuse-ld=lld)
  endif()
endif()
