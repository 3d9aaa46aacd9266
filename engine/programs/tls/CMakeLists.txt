# The client's side of TLS. The feed links it. The installed library starts it as a program of its own for
# rediss://, so that nothing else loads OpenSSL. bindings/bundle compiles it into the jar and the wheel.
pkg_check_modules(tls_libraries REQUIRED IMPORTED_TARGET openssl>=3)

add_library(casbook_tls_client STATIC)
casbook_add_sources(casbook_tls_client ${programs} tls/tls_client.cc tls/tls_files.cc)
target_include_directories(casbook_tls_client PUBLIC ${programs})
target_link_libraries(casbook_tls_client PUBLIC casbook_core PkgConfig::tls_libraries)

add_executable(casbook_tls)
casbook_add_sources(casbook_tls ${programs} tls/main.cc tls/tunnel.cc)
target_link_libraries(casbook_tls PRIVATE casbook_tls_client)
set_target_properties(casbook_tls PROPERTIES
  OUTPUT_NAME casbook-tls RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR})
