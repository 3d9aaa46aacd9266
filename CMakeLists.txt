cmake_minimum_required(VERSION 4.4)
project(casbook VERSION 0.6.0 LANGUAGES CXX
  DESCRIPTION "Lock-free shared-memory transaction engine for payments")

# `variable` is the one with which a user chooses that compiler. scripts/test-arm64 may get an older cross compiler.
function(casbook_check_compiler language variable)
  set(compiler CMAKE_${language}_COMPILER)
  if(${compiler}_ID STREQUAL "GNU" AND ${compiler}_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
    message(FATAL_ERROR "casbook needs GCC 16 or later, but ${${compiler}} is ${${compiler}_VERSION}. "
                        "Set ${variable} to a newer compiler, and configure in a new build folder.")
  endif()
endfunction()
casbook_check_compiler(CXX CXX)

# Whoever embeds casbook (FetchContent, add_subdirectory) gets the library and nothing else.
option(CASBOOK_COMMAND "Build the daemon and the command too" ${PROJECT_IS_TOP_LEVEL})
option(CASBOOK_INSTALL "Have rules to install and to package" ${PROJECT_IS_TOP_LEVEL})
option(CASBOOK_JAVA "Build the Java library too, if there is a JDK" ${PROJECT_IS_TOP_LEVEL})
option(CASBOOK_TESTS "Build the tests" OFF)
option(CASBOOK_BENCHMARKS "Build the benchmarks" OFF)
option(CASBOOK_WERROR "Treat warnings as errors" OFF)
option(CASBOOK_UNITY "Compile several sources at a time, for a shorter build" ON)
option(CASBOOK_EXPENSIVE_ASSERTS "Compile the costly asserts in" OFF)
option(CASBOOK_LIBRAFT_ASSERTS "Link the libraft of scripts/libraft-asserts, where it is built" OFF)
set(CASBOOK_LICENSES "" CACHE PATH "Licences of libraries that dpkg cannot find, as files named LIBRARY.txt")
set(CASBOOK_SANITIZE "" CACHE STRING "Value for -fsanitize=, for example address,undefined")
if((CASBOOK_TESTS OR CASBOOK_BENCHMARKS) AND NOT CASBOOK_COMMAND)
  message(FATAL_ERROR "CASBOOK_TESTS and CASBOOK_BENCHMARKS need CASBOOK_COMMAND=ON: they run it")
endif()

if(PROJECT_IS_TOP_LEVEL)
  if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
    # The level that is tested and measured. CMake's own choice, -O3, takes longer to compile.
    set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
    string(REPLACE -O3 -O2 release_flags "${CMAKE_CXX_FLAGS_RELEASE}")
    set(CMAKE_CXX_FLAGS_RELEASE ${release_flags} CACHE STRING "" FORCE)
  endif()
  # What one clone has compiled another one finds: nothing that is hashed has the path of this one.
  if(IS_ABSOLUTE "${CASBOOK_CCACHE}" AND NOT EXISTS "${CASBOOK_CCACHE}")
    unset(CASBOOK_CCACHE CACHE)
  endif()
  find_program(CASBOOK_CCACHE ccache)
  if(CASBOOK_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
    set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_COMMAND} -E env
      CCACHE_BASEDIR=${PROJECT_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      ${CASBOOK_CCACHE})
  endif()
endif()
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # casbook has no modules, and the scan would slow the build.
set(CMAKE_C_STANDARD 23)

# No -Wmissing-field-initializers: g++ raises it for designated initialisers, whose point is to
# leave fields out. 128-bit integers are spelled `__extension__ unsigned __int128` under -Wpedantic.
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Wno-missing-field-initializers)
if(CASBOOK_WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  # The 16-byte CAS inline, without libatomic; CRC-32C. Both are part of x86-64-v2.
  add_compile_options(-mcx16 -msse4.2)
elseif(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-march=armv8.1-a+crc)
endif()
if(CASBOOK_EXPENSIVE_ASSERTS)
  add_compile_definitions(CASBOOK_EXPENSIVE_ASSERTS=1)
endif()
if(CASBOOK_SANITIZE)
  add_compile_options(-fsanitize=${CASBOOK_SANITIZE} -fno-sanitize-recover=all
                      -fno-omit-frame-pointer)
  # A fixed address: relocating a sanitizer's tables took longer than most commands run.
  add_link_options(-fsanitize=${CASBOOK_SANITIZE}
                   $<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
  if(CASBOOK_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)  # "atomic_thread_fence is not supported"
  endif()
  if(CASBOOK_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    # The same checks compile a fifth faster as calls than as inline code.
    add_compile_options(--param=asan-instrumentation-with-call-threshold=0)
  endif()
endif()

find_package(Boost 1.74 REQUIRED)  # headers only: Interprocess
if(CASBOOK_COMMAND)
  find_package(nlohmann_json REQUIRED)
endif()

include(engine/packages.cmake)
include(engine/compile.cmake)
include(engine/precompile.cmake)
include(engine/layers.cmake)

if(CASBOOK_TESTS OR CASBOOK_BENCHMARKS)
  enable_testing()
endif()
add_subdirectory(engine)
# The presets set this variable for the programs that can be installed. CMake otherwise pads their RPATH with empty
# entries, which make the loader search the current directory. The tests and benchmarks need the build tree's RPATH.
set(CMAKE_BUILD_WITH_INSTALL_RPATH OFF)
if(CASBOOK_TESTS OR CASBOOK_BENCHMARKS)
  add_subdirectory(tests/workload)
endif()
if(CASBOOK_INSTALL)
  add_subdirectory(scripts/package)
endif()
if(CASBOOK_TESTS)
  add_subdirectory(tests)
endif()
if(CASBOOK_BENCHMARKS)
  add_subdirectory(bench)
  add_subdirectory(perf)
endif()
