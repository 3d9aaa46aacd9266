// The fields of every request and answer of the client. The flat encoding (flat.h), its bounds
// checks and the fields of the bindings come from these rows. A change of a row raises the protocol
// number (batch.h).
#pragma once

#include <casbook/client_requests.h>

#include "base/error.h"
#include "service/requests/fields.h"

namespace casbook::service {

// clang-format off
CASBOOK_VALUES(Side, credit);
CASBOOK_VALUES(PaymentKind, hold_move);
CASBOOK_VALUES(BalancedSide, credit);
CASBOOK_VALUES(Frozen, both);
CASBOOK_VALUES(HoldState, moved);
CASBOOK_VALUES(Level, durable);
CASBOOK_VALUES(base::Reason, other_protocol);
// A code keeps its number, and one that a program does not know is shown as a number.
template <> struct LastValue<Code> { static constexpr auto kValue = static_cast<Code>(UINT16_MAX); };

CASBOOK_FIELDS(Position, value);
CASBOOK_FIELDS(Account, index, ledger, stamp);
CASBOOK_FIELDS(AccountLimits, min_available, max_available);
CASBOOK_FIELDS(Error, code, replayed, position, time_ms, detail, recorded, posting, account, payment,
               error_number, reason, amount);
CASBOOK_FIELDS(client::Fence, lease, token, epoch);
CASBOOK_FIELDS(client::Bounds, min, max);

// Requests
CASBOOK_FIELDS(client::Transfer::Leg, side, account, amount, ledger);
CASBOOK_FIELDS(client::Transfer, kind, id, ledger, related, ttl, amount, postings, guards, reference,
               code, user_data, keeps_hold, balanced, closes_account, original, payer,
               is_from_file);
CASBOOK_FIELDS(client::Linked, transfers);
CASBOOK_FIELDS(client::OpenLedger, name, scale);
CASBOOK_FIELDS(client::OpenAccount, account, ledger, bounds, code);
CASBOOK_FIELDS(client::ChangeAccount, account, bounds, code, frozen);
CASBOOK_FIELDS(client::CloseAccount, account);
CASBOOK_FIELDS(client::ReopenAccount, account);
CASBOOK_FIELDS(client::ReadAccount, account);
CASBOOK_FIELDS(client::ReadHold, id, payer);
CASBOOK_FIELDS(client::FindPayment, id, payer);
CASBOOK_FIELDS(client::ListHolds, account, cursor, count);
CASBOOK_FIELDS(client::ReadStatement, account, cursor, count, from_ms, to_ms, newest_first);
CASBOOK_FIELDS(client::FollowPayments, cursor, accounts, wait, count);
CASBOOK_FIELDS(client::AcquireLease, name, ttl, wait, permits, owner, value);
CASBOOK_FIELDS(client::AcquireLock, names, ttl, wait, value, held);

// Answers
CASBOOK_FIELDS(client::Paid, position, time_ms, replayed, moved, scale);
CASBOOK_FIELDS(client::AccountView, id, ledger, scale, available, held, limits, code, frozen, closed,
               opened_ms, position);
CASBOOK_FIELDS(client::HoldView, id, account, ledger, scale, state, amount, captured, code,
               placed_ms, ended_ms, remaining, placed, ended);
CASBOOK_FIELDS(client::PostingView, side, account, ledger, scale, amount, refunded);
CASBOOK_FIELDS(client::Effect, account, scale, change, held_change, available, held);
CASBOOK_FIELDS(client::PaymentView, id, refusal, position, item, time_ms, postings, kind, related,
               reference, code, user_data, user, counterparty, effects, counterparty_group);
CASBOOK_FIELDS(client::PaymentPage, payments, next);
CASBOOK_FIELDS(client::HoldList, holds, next);
CASBOOK_FIELDS(client::SettingsView, values);
// clang-format on

}  // namespace casbook::service
