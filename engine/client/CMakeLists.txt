# The ledger service through a gateway.
casbook_add_layer(client ROOT ${engine} FOLDERS client ON service)
