# Payment files: their formats, and how they are planned, predicted, sent and reported on.
pkg_check_modules(file_packages REQUIRED IMPORTED_TARGET expat zlib libsodium libzstd)
casbook_add_layer(files ROOT ${engine} FOLDERS files ON client PRIVATE PkgConfig::file_packages)
