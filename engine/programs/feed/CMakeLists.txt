# What `casbook feed` starts. A program of its own: libpq brings Kerberos, LDAP and two TLS libraries,
# which neither the daemon nor each `casbook pay` shall load.
pkg_check_modules(stores REQUIRED IMPORTED_TARGET libpq hiredis openssl>=3)
find_package(prometheus-cpp REQUIRED)

casbook_list_files(sources ${programs} cc feed)
add_executable(casbook_feed)
casbook_add_sources(casbook_feed ${programs} ${sources})
target_link_libraries(casbook_feed
  PRIVATE casbook_storage casbook_program_support casbook_tls_client PkgConfig::stores prometheus-cpp::pull)
set_target_properties(casbook_feed PROPERTIES
  OUTPUT_NAME casbook-feed RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
