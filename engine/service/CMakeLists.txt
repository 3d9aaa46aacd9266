# The ledger under the command, the gateway and payment files: requests by name, and searches.
casbook_add_layer(service ROOT ${engine} FOLDERS service ON storage support)
