// The ways out that the messages about a missing, damaged or older journal name.
#pragma once

#include "journal/storage.h"
#include "maintenance/host/config.h"

namespace casbook::daemon {

// Returns "casbook VERB" with the configuration file, or with the options that stand for one.
std::string spell_host_command(const std::string& verb, const Config& config);

// Returns a clause that says how this host gets a lost book back.
std::string advise_recovery(const Config& config);

// Adds the command `cut-tail` to an error that it would end. It may read the whole journal.
Error advise_cut(const journal::Storage& storage, const Error& error);

}  // namespace casbook::daemon
