# What `casbook feed` starts. A program of its own: libpq brings Kerberos, LDAP and two TLS libraries,
# which neither the daemon nor each `casbook pay` shall load.
find_package(PkgConfig REQUIRED)
pkg_check_modules(stores REQUIRED IMPORTED_TARGET libpq hiredis)

file(GLOB sources CONFIGURE_DEPENDS *.cc)
set(of_command csv_cell.cc exit_code.cc output.cc time_text.cc)
list(TRANSFORM of_command PREPEND ${PROJECT_SOURCE_DIR}/engine/cli/)
add_executable(casbook_feed)
casbook_add_sources(casbook_feed 20 ${sources} ${of_command})
target_link_libraries(casbook_feed PRIVATE casbook_daemon PkgConfig::stores nlohmann_json::nlohmann_json)
set_target_properties(casbook_feed PROPERTIES
  OUTPUT_NAME casbook-feed RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
