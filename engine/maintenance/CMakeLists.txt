# Rebuilding, resizing, restoring and keeping up a stored book, for the daemon and for offline commands.
pkg_check_modules(libsodium REQUIRED IMPORTED_TARGET libsodium)
casbook_add_layer(maintenance ROOT ${engine} FOLDERS maintenance migration ON replication support
  PRIVATE PkgConfig::libsodium tomlplusplus::tomlplusplus)
