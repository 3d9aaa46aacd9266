# What `cmake --install` puts where, and the packages that `cpack` makes of it: casbook is what a host
# needs that keeps or uses a book, libcasbook-dev what a program is built with. The archive has both.

include(GNUInstallDirs)
include(CMakePackageConfigHelpers)

set(package_folder ${CMAKE_INSTALL_LIBDIR}/cmake/casbook)
# The .pc file finds its prefix from its own place, so an installed tree may be moved.
file(RELATIVE_PATH prefix_from_pc
  ${CMAKE_INSTALL_FULL_LIBDIR}/pkgconfig ${CMAKE_INSTALL_PREFIX})

# --- libcasbook-dev ---------------------------------------------------------------------------------

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME libcasbook-dev)
install(TARGETS casbook_shared casbook_static EXPORT casbookTargets FILE_SET HEADERS
  LIBRARY COMPONENT casbook NAMELINK_COMPONENT libcasbook-dev)
install(EXPORT casbookTargets NAMESPACE casbook:: DESTINATION ${package_folder})
configure_package_config_file(casbookConfig.cmake.in casbookConfig.cmake
  INSTALL_DESTINATION ${package_folder})
write_basic_package_version_file(casbookConfigVersion.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/casbookConfig.cmake
              ${CMAKE_CURRENT_BINARY_DIR}/casbookConfigVersion.cmake
  DESTINATION ${package_folder})
configure_file(casbook.pc.in casbook.pc @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/casbook.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)

# --- casbook ----------------------------------------------------------------------------------------

set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME casbook)
install(FILES ${PROJECT_SOURCE_DIR}/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
if(NOT TARGET casbook_cli)
  return()
endif()
# The packages have their own libraries in lib/casbook. In other installations the loader finds none there, and uses
# those of the system. Unlike a RUNPATH, an RPATH also applies to the libraries that a library needs.
set(started_programs casbook_gateway casbook_groups casbook_demo casbook_feed casbook_tls)
set_target_properties(casbook_cli PROPERTIES INSTALL_RPATH $ORIGIN/../lib/casbook)
set_target_properties(${started_programs} PROPERTIES INSTALL_RPATH $ORIGIN/../../lib/casbook)
set_property(TARGET casbook_cli ${started_programs} APPEND PROPERTY LINK_OPTIONS LINKER:--disable-new-dtags)
file(RELATIVE_PATH own_libraries ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_PREFIX}/lib/casbook)
set_target_properties(casbook_shared PROPERTIES INSTALL_RPATH $ORIGIN/${own_libraries} BUILD_WITH_INSTALL_RPATH ON)
# The packages use the system's libgcc_s, which may lack the arithmetic routines of this compiler, such as the one for
# bfloat16 that std::format needs. The static libgcc has those routines, and leaves the unwinder shared.
set_property(TARGET casbook_cli casbook_shared ${started_programs} APPEND PROPERTY LINK_LIBRARIES gcc)
install(TARGETS casbook_cli)
install(TARGETS ${started_programs} DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/casbook)
install(FILES monitoring/feed-alerts.yml DESTINATION ${CMAKE_INSTALL_DATADIR}/casbook)
install(FILES monitoring/alerts.yml monitoring/dashboard.json DESTINATION ${CMAKE_INSTALL_DATADIR}/casbook)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/engine/docs/ DESTINATION ${CMAKE_INSTALL_DATADIR}/casbook
  PATTERN *.md EXCLUDE)  # manual.cmake installs the pages
install(DIRECTORY ${PROJECT_SOURCE_DIR}/engine/examples DESTINATION ${CMAKE_INSTALL_DATADIR}/casbook
  PATTERN __pycache__ EXCLUDE)
# The names to which installed alert rules and messages point.
foreach(page runbook operating)
  string(TOUPPER ${page} name)
  file(CREATE_LINK ${page}.md ${CMAKE_CURRENT_BINARY_DIR}/${name}.md SYMBOLIC)
  install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}.md DESTINATION ${CMAKE_INSTALL_DATADIR}/casbook)
endforeach()
install(FILES casbook.sysusers.conf DESTINATION lib/sysusers.d RENAME casbook.conf)
install(FILES casbook.tmpfiles.conf DESTINATION lib/tmpfiles.d RENAME casbook.conf)
install(FILES casbook.toml DESTINATION ${CMAKE_INSTALL_DOCDIR})
file(READ casbook.toml example)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS casbook.toml)
string(REPLACE "\\" "\\e" example "${example}")
string(REPLACE "-" "\\-" example "${example}")
configure_file(casbook.toml.5.in casbook.toml.5 @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/casbook.toml.5 DESTINATION ${CMAKE_INSTALL_MANDIR}/man5)
install(CODE "set(command [[$<TARGET_FILE:casbook_cli>]])
set(binary_directory [[${CMAKE_INSTALL_BINDIR}]])
set(templates [[${CMAKE_CURRENT_SOURCE_DIR}]])")
install(SCRIPT made_files.cmake)
install(CODE "set(source [[${PROJECT_SOURCE_DIR}]])
set(manual [[${CMAKE_INSTALL_DATADIR}/casbook]])")
install(SCRIPT manual.cmake)

# --- the packages -----------------------------------------------------------------------------------

set(CPACK_GENERATOR TGZ)
find_program(CASBOOK_DPKG dpkg)
if(CASBOOK_DPKG AND raft_FOUND)
  list(APPEND CPACK_GENERATOR DEB)
endif()
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_SOURCE_DIR}/generators.cmake)
set(CPACK_PACKAGE_CONTACT "casbook <casbook@example.org>")
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL casbook libcasbook-dev)

string(TOLOWER casbook-${PROJECT_VERSION}-${CMAKE_SYSTEM_NAME}-${CMAKE_SYSTEM_PROCESSOR} CPACK_PACKAGE_FILE_NAME)
if(NOT raft_FOUND)
  string(APPEND CPACK_PACKAGE_FILE_NAME -single-host)
endif()
set(CPACK_CASBOOK_HAS_LIBRAFT ${raft_FOUND})
set(CPACK_CASBOOK_LIBRAFT_FOLDER ${raft_LIBDIR})
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-file-name=libstdc++.so.6
  OUTPUT_VARIABLE CPACK_CASBOOK_RUNTIME OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(CPACK_CASBOOK_COMPILER_VERSION ${CMAKE_CXX_COMPILER_VERSION})
set(CPACK_CASBOOK_LICENSES ${CASBOOK_LICENSES})
# The programs contain code from the headers of these libraries, so each package needs their notices. Boost's licence
# asks for none in a compiled program.
set(CPACK_CASBOOK_COMPILED_IN ${CASBOOK_XXHASH_INCLUDE}/xxhash.h)
foreach(library CLI11 nlohmann_json tomlplusplus spdlog fmt TBB prometheus-cpp)
  if(${library}_DIR)
    file(GLOB configuration ${${library}_DIR}/${library}Config.cmake ${${library}_DIR}/${library}-config.cmake)
    list(APPEND CPACK_CASBOOK_COMPILED_IN ${configuration})
  endif()
endforeach()
if(raft_FOUND AND NOT EXISTS ${raft_LIBDIR}/libraft.so)
  list(APPEND CPACK_CASBOOK_COMPILED_IN ${raft_LIBDIR}/libraft.a)
endif()

set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS ON)
set(CPACK_DEBIAN_PACKAGE_GENERATE_SHLIBS_POLICY ">=")

set(CPACK_DEBIAN_CASBOOK_PACKAGE_NAME casbook)
set(CPACK_DEBIAN_CASBOOK_PACKAGE_SECTION database)
set(CPACK_DEBIAN_CASBOOK_PACKAGE_SHLIBDEPS ON)
# 0.22.0 satisfies the symbols, and breaks Raft's safety (engine/replication/raft/README.md).
set(CPACK_DEBIAN_CASBOOK_PACKAGE_DEPENDS "libraft0 (>= 0.22.1)")
set(CPACK_COMPONENT_CASBOOK_DESCRIPTION
"casbook is a payments ledger in shared memory. Processes on one host debit and
credit the same accounts without locks. Each payment is atomic and idempotent.
A daemon writes the payments to disk, and can replicate them on a cluster of
three or five hosts.
.
This package contains the casbook command, the systemd services of the daemon,
the gateway and the feed, the shared library and the manual.")
set(CPACK_DEBIAN_CASBOOK_PACKAGE_CONTROL_EXTRA)
foreach(file conffiles postinst postrm prerm)
  list(APPEND CPACK_DEBIAN_CASBOOK_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_SOURCE_DIR}/debian/${file})
endforeach()

set(CPACK_DEBIAN_LIBCASBOOK-DEV_PACKAGE_NAME libcasbook-dev)
set(CPACK_DEBIAN_LIBCASBOOK-DEV_PACKAGE_SECTION libdevel)
set(CPACK_DEBIAN_LIBCASBOOK-DEV_PACKAGE_DEPENDS "casbook (= ${PROJECT_VERSION})")
set(CPACK_COMPONENT_LIBCASBOOK-DEV_DESCRIPTION
"This package contains what you need to build programs that use casbook: the
headers, the static library, and the files for CMake and pkg-config.")
include(CPack)
