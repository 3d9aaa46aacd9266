# The client without threads, for the command. The rest of this folder is in the library.
casbook_add_layer(client ROOT ${engine} FOLDERS client ON service)
