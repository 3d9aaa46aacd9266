# The searches that both the command and the gateway run in a book of their own host.
casbook_add_layer(lookup ROOT ${programs} FOLDERS lookup ON storage program_support)
