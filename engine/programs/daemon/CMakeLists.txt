# What `casbook serve` runs. It is a library, because the command and the tests link it.

find_package(prometheus-cpp REQUIRED)
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)

# The page as a string literal.
file(READ metrics/live_page.html live_page)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS metrics/live_page.html)
file(CONFIGURE OUTPUT made/daemon/metrics/live_page.inc CONTENT "R\"page(@live_page@)page\"\n" @ONLY)
include_directories(${CMAKE_CURRENT_BINARY_DIR}/made)

casbook_add_layer(daemon ROOT ${programs} FOLDERS daemon ON maintenance program_support PRECOMPILED json
  PRIVATE PkgConfig::libsodium prometheus-cpp::core)
