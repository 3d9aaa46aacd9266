// Imports the message and membership types of the raft and transport layers.
#pragma once

#include "raft/rules.h"
#include "transport/message.h"

namespace casbook::replicate {

using raft::AppendEntries;
using raft::AppendResult;
using raft::Configuration;
using raft::EntryPtr;
using raft::EntrySource;
using raft::LogEntry;
using raft::Offer;
using raft::Role;
using raft::Server;
using raft::ServerRole;

using transport::Applied;
using transport::CallData;
using transport::Digest;
using transport::DigestAnswer;
using transport::DigestBlock;
using transport::DigestVerdict;
using transport::DiskNotice;
using transport::DiskWanted;
using transport::EntryMark;
using transport::HistoryAnswer;
using transport::HistoryQuestion;
using transport::kDigestBlocksMax;
using transport::kDigestBlockUnits;
using transport::LeadWanted;
using transport::LeadWantedWithout;
using transport::LeaseClock;
using transport::Message;
using transport::Outgoing;
using transport::PlaceSums;
using transport::Received;

}  // namespace casbook::replicate
