# A bundle is the native code of a jar or a wheel. It is one library with a binding, libcasbook, OpenSSL and the C++
# runtime, so it needs only glibc and libgcc. Its folder has these files:
#
#   libcasbook_bundle.so  the library, which exports only what its language calls
#   platform.txt          what it runs on, as "ARCHITECTURE GLIBC_VERSION"
#   revision.txt          which build of OpenSSL it contains, as it ends the version of the jar and the wheel
#   notices/              the licences

include(${PROJECT_SOURCE_DIR}/scripts/package/notices.cmake)

macro(leave_out_bundles reason)
  message(STATUS "The jar gets no native code, and there is no wheel, because ${reason}")
  return()
endmacro()

casbook_find_optional_path(CASBOOK_OPENSSL_INCLUDE openssl/provider.h DOC "The headers of OpenSSL 3")
if(NOT CASBOOK_OPENSSL_INCLUDE)
  leave_out_bundles("the headers of OpenSSL 3 are missing")
endif()
set(archives)
foreach(name ssl crypto z zstd)
  casbook_find_optional_path(CASBOOK_STATIC_${name} lib${name}.a NO_CMAKE_FIND_ROOT_PATH
    PATHS /usr/lib/${CMAKE_SYSTEM_PROCESSOR}-linux-gnu /usr/lib64 /usr/lib)
  set(archive ${CASBOOK_STATIC_${name}}/lib${name}.a)
  # Some distributions build OpenSSL with these two compressors.
  if(name MATCHES "^z" AND NOT crypto_needs MATCHES " U (ZSTD_|deflate)")
    continue()
  endif()
  if(NOT EXISTS ${archive})
    leave_out_bundles("the static library lib${name}.a is missing")
  endif()
  list(APPEND archives ${archive})
  if(name STREQUAL crypto)
    execute_process(COMMAND ${CMAKE_NM} --undefined-only ${archive} OUTPUT_VARIABLE crypto_needs ERROR_QUIET)
  endif()
endforeach()

set(compiled_in ${CASBOOK_XXHASH_INCLUDE}/xxhash.h ${archives})
foreach(path IN LISTS compiled_in)
  find_license(${path} "${CASBOOK_LICENSES}")
  if(NOT license)
    leave_out_bundles("the licence of ${path} is not in CASBOOK_LICENSES as ${name}.txt")
  endif()
endforeach()

# libgcc stays shared, because glibc uses that copy to unwind a thread that Python ends.
set(link_options -static-libstdc++ -pthread -s LINKER:-Bsymbolic,--gc-sections,-z,now,-z,noexecstack)

# A distribution's static libraries may need further ones, or may not be fit for a shared library.
file(CONFIGURE OUTPUT link_check.cc CONTENT [[
#include <string>
extern "C" void* TLS_client_method();
std::string check() { return std::to_string(TLS_client_method() != nullptr); }
]])
try_compile(links ${CMAKE_CURRENT_BINARY_DIR}/link_check ${CMAKE_CURRENT_BINARY_DIR}/link_check.cc NO_CACHE
  COMPILE_DEFINITIONS -fPIC LINK_LIBRARIES ${archives} ${CMAKE_DL_LIBS}
  LINK_OPTIONS -shared ${link_options} LINKER:--no-undefined,--exclude-libs,ALL OUTPUT_VARIABLE said)
if(NOT links)
  file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/link_check.log "${said}")
  leave_out_bundles("OpenSSL or libstdc++ cannot be linked statically (${CMAKE_CURRENT_BINARY_DIR}/link_check.log)")
endif()

# Package managers replace a jar or a wheel only by a higher version, and a distribution's patch does not change
# OpenSSL's number. So the version also has the time of OpenSSL's build, and a hash for builds that state the same.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${archives})
include(${CMAKE_CURRENT_LIST_DIR}/openssl_revision.cmake)
read_openssl_revision(revision ${CASBOOK_STATIC_ssl}/libssl.a ${CASBOOK_STATIC_crypto}/libcrypto.a)

add_library(casbook_bundle_tls OBJECT EXCLUDE_FROM_ALL)
casbook_add_sources(casbook_bundle_tls ${engine} bindings/bundle/tls_thread.cc
  programs/tls/tls_client.cc programs/tls/tls_files.cc programs/tls/tunnel.cc)
target_include_directories(casbook_bundle_tls PRIVATE ${PROJECT_SOURCE_DIR}/include ${core} ${engine} ${engine}/programs)
target_include_directories(casbook_bundle_tls SYSTEM PRIVATE ${CASBOOK_OPENSSL_INCLUDE})
target_link_libraries(casbook_bundle_tls INTERFACE ${archives} ${CMAKE_DL_LIBS})
target_link_options(casbook_bundle_tls INTERFACE ${link_options})
set_target_properties(casbook_bundle_tls PROPERTIES
  POSITION_INDEPENDENT_CODE ON
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON
  CASBOOK_COMPILED_IN "${compiled_in}"
  CASBOOK_OPENSSL_REVISION ${revision})

# Adds a bundle with the objects of `binding`. `exports` are patterns of a linker's version script.
function(casbook_add_bundle target binding exports)
  set(folder ${CMAKE_CURRENT_BINARY_DIR}/bundle)
  set(script ${CMAKE_CURRENT_BINARY_DIR}/exports.map)
  # The revision makes it link again, because an updated archive keeps the date of its package, which may be old.
  get_target_property(revision casbook_bundle_tls CASBOOK_OPENSSL_REVISION)
  file(CONFIGURE OUTPUT ${script} CONTENT "/* ${revision} */ { global: ${exports}; local: *; };\n")
  add_library(${target} MODULE EXCLUDE_FROM_ALL $<TARGET_OBJECTS:casbook_objects>)
  target_link_libraries(${target} PRIVATE ${binding} casbook_bundle_tls)
  target_link_options(${target} PRIVATE LINKER:--version-script=${script})
  set_target_properties(${target} PROPERTIES
    OUTPUT_NAME casbook_bundle
    LIBRARY_OUTPUT_DIRECTORY ${folder}
    LINK_DEPENDS "${script};${CMAKE_CURRENT_FUNCTION_LIST_DIR}/describe.cmake")
  get_target_property(compiled_in casbook_bundle_tls CASBOOK_COMPILED_IN)
  list(JOIN compiled_in : compiled_in)
  add_custom_command(TARGET ${target} POST_BUILD
    COMMAND ${CMAKE_COMMAND} -Dfolder=${folder} -Dreadelf=${CMAKE_READELF} -Darchitecture=${CMAKE_SYSTEM_PROCESSOR}
            -Dcompiled_in=${compiled_in} -Down_licenses=${CASBOOK_LICENSES} -Drevision=${revision}
            -P ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/describe.cmake VERBATIM)
endfunction()
