# The library and its instrumented twin for the tests. The library needs none of the packages that the
# other parts need.

include(GNUInstallDirs)
find_path(CASBOOK_XXHASH_INCLUDE xxhash.h REQUIRED)
mark_as_advanced(CASBOOK_XXHASH_INCLUDE)

set(engine ${CMAKE_CURRENT_SOURCE_DIR})
set(core ${CMAKE_CURRENT_SOURCE_DIR}/core)
set(bindings ${CMAKE_CURRENT_SOURCE_DIR}/bindings)
casbook_list_files(core_sources ${core} cc *)
file(GLOB binding_sources CONFIGURE_DEPENDS bindings/c/*.cc)
# The client, and what it needs of other parts. casbook_add_layer() leaves these sources out.
casbook_list_files(casbook_client_sources ${engine} cc client/calls client/local client/remote client/wire service/requests
  service/execute)
list(APPEND casbook_client_sources client/client.cc client/lease_lock.cc support/redis_url.cc support/stored_key.cc
  support/time_text.cc)
file(GLOB_RECURSE public_headers CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/include/casbook/*.h)

# --- the library: compiled once, archived twice ---------------------------------------------------

# The payment's own path is compiled one source at a time, so that no neighbour changes what is inlined there.
set(payment_path "^(commit/|log/|book/(pay|ids)/|book/accounts/payment_record|api/session\\.cc)")
set(alone ${core_sources})
set(together ${core_sources})
list(FILTER alone INCLUDE REGEX ${payment_path})
list(FILTER together EXCLUDE REGEX ${payment_path})
list(TRANSFORM alone PREPEND ${core}/)
add_library(casbook_objects OBJECT ${alone} ${binding_sources})
casbook_add_sources(casbook_objects ${core} ${together})
# The library in a jar or a wheel replaces this one source.
set(tls_process client/wire/tls_process.cc)
set(common_client_sources ${casbook_client_sources})
list(REMOVE_ITEM common_client_sources ${tls_process})
casbook_add_sources(casbook_objects ${engine} ${common_client_sources})
add_library(casbook_tls_process OBJECT ${tls_process})
target_include_directories(casbook_tls_process PRIVATE ${PROJECT_SOURCE_DIR}/include ${core} ${engine})
set(installed_objects $<TARGET_OBJECTS:casbook_objects> $<TARGET_OBJECTS:casbook_tls_process>)
set_target_properties(casbook_objects casbook_tls_process PROPERTIES
  POSITION_INDEPENDENT_CODE ON
  UNITY_BUILD OFF
  CXX_VISIBILITY_PRESET hidden
  VISIBILITY_INLINES_HIDDEN ON)
target_include_directories(casbook_objects PRIVATE ${PROJECT_SOURCE_DIR}/include ${core} ${engine})
set_source_files_properties(${binding_sources} PROPERTIES INCLUDE_DIRECTORIES ${bindings})
target_include_directories(casbook_objects SYSTEM PRIVATE ${CASBOOK_XXHASH_INCLUDE})
target_link_libraries(casbook_objects PRIVATE Boost::headers)
casbook_precompile(casbook_objects)

add_library(casbook_shared SHARED ${installed_objects})
set_target_properties(casbook_shared PROPERTIES
  OUTPUT_NAME casbook
  EXPORT_NAME casbook
  VERSION ${PROJECT_VERSION}
  SOVERSION 4)  # of the ABI, not of the version: tests/install/abi says when it has to grow
target_compile_features(casbook_shared INTERFACE cxx_std_20)
# A thread that has used a LeaseLock runs code of the library when it ends, also after dlclose().
target_link_options(casbook_shared PRIVATE LINKER:-z,nodelete)
target_sources(casbook_shared PUBLIC FILE_SET HEADERS BASE_DIRS ${PROJECT_SOURCE_DIR}/include
                                     FILES ${public_headers})
if(NOT CASBOOK_SANITIZE)
  # Needs nothing but libc and the C++ runtime: a forgotten library fails here, not at the user's.
  target_link_options(casbook_shared PRIVATE LINKER:--no-undefined)
endif()

add_library(casbook_static STATIC ${installed_objects})
add_library(casbook::static ALIAS casbook_static)
set_target_properties(casbook_static PROPERTIES OUTPUT_NAME casbook EXPORT_NAME static)
target_compile_features(casbook_static INTERFACE cxx_std_20)
target_include_directories(casbook_static
  INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/include>
            $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)

# Installed it is the shared one; whoever embeds casbook says BUILD_SHARED_LIBS, as everywhere.
if(PROJECT_IS_TOP_LEVEL OR BUILD_SHARED_LIBS)
  add_library(casbook::casbook ALIAS casbook_shared)
else()
  add_library(casbook::casbook ALIAS casbook_static)
endif()
if(NOT PROJECT_IS_TOP_LEVEL AND NOT CASBOOK_INSTALL)
  set_target_properties(casbook_objects casbook_tls_process casbook_shared casbook_static PROPERTIES
    EXCLUDE_FROM_ALL ON)  # what is linked is built
endif()

if(PROJECT_IS_TOP_LEVEL AND NOT CASBOOK_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_subdirectory(bindings/bundle)
endif()
if((CASBOOK_JAVA OR CASBOOK_TESTS) AND NOT CASBOOK_SANITIZE AND NOT CMAKE_CROSSCOMPILING)
  add_subdirectory(bindings/java)
endif()
if(PROJECT_IS_TOP_LEVEL AND NOT CASBOOK_SANITIZE)
  add_subdirectory(bindings/python)
endif()

# The static library with its internal headers, for the parts above it.
add_library(casbook_core INTERFACE)
target_include_directories(casbook_core INTERFACE ${core})
target_link_libraries(casbook_core INTERFACE casbook_static Boost::headers)

# --- the instrumented twin: fault points, schedule hooks, mutants; tests only ---------------------

if(CASBOOK_TESTS)
  add_library(casbook_core_instrumented STATIC)
  casbook_add_sources(casbook_core_instrumented ${core} ${core_sources})
  casbook_add_sources(casbook_core_instrumented ${engine} ${casbook_client_sources})
  target_include_directories(casbook_core_instrumented PRIVATE ${engine})
  target_compile_definitions(casbook_core_instrumented PUBLIC CASBOOK_INSTRUMENTED=1)
  casbook_precompile(casbook_core_instrumented)
  target_include_directories(casbook_core_instrumented PUBLIC ${PROJECT_SOURCE_DIR}/include)
  target_link_libraries(casbook_core_instrumented PUBLIC Boost::headers)
  # As a header set, so that header verification covers the engine's headers too.
  file(GLOB_RECURSE core_headers CONFIGURE_DEPENDS core/*.h)
  target_sources(casbook_core_instrumented PUBLIC FILE_SET HEADERS BASE_DIRS ${core} FILES ${core_headers})

  # The order of the folders within a part, which include directories cannot express.
  file(GLOB_RECURSE all_code CONFIGURE_DEPENDS *.cc *.h)
  add_custom_command(OUTPUT layers.checked COMMENT "Checking that no include looks upward"
    COMMAND ${PROJECT_SOURCE_DIR}/scripts/check-layers
    COMMAND ${CMAKE_COMMAND} -E touch layers.checked
    DEPENDS ${all_code} ${PROJECT_SOURCE_DIR}/scripts/check-layers)
  add_custom_target(casbook_check_layers ALL DEPENDS layers.checked)
endif()

if(CASBOOK_COMMAND)
  enable_language(C)  # the shim to libraft
  casbook_check_compiler(C CC)

  add_compile_options(${casbook_quick_options})

  # Each unit that sees the header of JSON instantiates its parser, so only the programs get it.
  casbook_add_precompiled(standard)
  casbook_add_precompiled(twin LEVEL ${casbook_twin_options})
  casbook_add_precompiled(json HEADERS <future> <nlohmann/json.hpp> LIBRARIES nlohmann_json::nlohmann_json)

  find_package(PkgConfig REQUIRED)
  add_subdirectory(storage)
  add_subdirectory(replication)
  add_subdirectory(sharding)

  # These checks of every pointer cost a quarter of the compile time. The layers below keep them, because they
  # lay out shared memory and files. Above them, AddressSanitizer finds a null, stale or stray pointer.
  if(CASBOOK_SANITIZE STREQUAL "address,undefined")
    add_compile_options(-fno-sanitize=null,alignment,vptr,pointer-overflow,object-size)
  endif()
  add_compile_options(-DCASBOOK_VERSION="${PROJECT_VERSION}")
  find_package(tomlplusplus REQUIRED)
  add_subdirectory(support)
  add_subdirectory(maintenance)
  add_subdirectory(service)
  add_subdirectory(client)
  add_subdirectory(files)
  add_subdirectory(programs)
endif()
