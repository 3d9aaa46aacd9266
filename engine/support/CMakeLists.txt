# Text forms, the event log and systemd, for the libraries above storage and for the programs.
find_package(spdlog REQUIRED)
casbook_add_layer(support ROOT ${engine} FOLDERS support ON core
  PUBLIC nlohmann_json::nlohmann_json PRIVATE spdlog::spdlog)
