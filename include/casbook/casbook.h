// casbook: a lock-free shared-memory transaction engine for payments. This header brings it all.
//
//   auto book = casbook::Book::attach("demo");
//   auto session = book->open_session();
//   auto paid = session->pay(casbook::Payment(id).debit(payer, 250).credit(payee, 250));
//
// The guarantee: a payment answered with a receipt moved its money once and whole; no crash, kill
// or pause of an attached process undoes that or blocks the others, and its id always
// gets the first answer. A payment acknowledged at level `memory` is lost if the host fails, and in
// a cluster can be lost if the leader's daemon ends. One acknowledged at `durable` is not. That
// level needs a daemon (casbook serve), and is the default of a book that has one.
#pragma once

#include <casbook/account.h>
#include <casbook/audit.h>
#include <casbook/book.h>
#include <casbook/cluster.h>
#include <casbook/history.h>
#include <casbook/hold.h>
#include <casbook/journal.h>
#include <casbook/lease.h>
#include <casbook/lease_handle.h>
#include <casbook/lease_step.h>
#include <casbook/log.h>
#include <casbook/payment.h>
#include <casbook/payment_request.h>
#include <casbook/remote_account.h>
#include <casbook/result.h>
#include <casbook/session.h>
#include <casbook/settings.h>
#include <casbook/slots.h>
#include <casbook/types.h>
