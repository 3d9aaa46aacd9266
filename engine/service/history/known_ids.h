// The book's payment ids, in its table and on disk, read as a whole. Each has its answer and a hash
// of the payment's content. Unlike the record of a payment, those outlast a reboot and a resize.
#pragma once

#include <functional>
#include <memory>

#include "api/core.h"
#include "service/requests/command_answers.h"

namespace casbook::service {

// Returns the slot whose payer has used the ID, or kSlotCount for several. Returns nothing if no
// use has a slot, as in a book that is not sharded.
Result<book::PayerSlot> find_slot_of_id(const api::Core& core, const PaymentId& id);

// Visits once each ID that had a result before the call. It reads the whole table and the runs on
// disk. Errors: backpressure if a run cannot be read.
Result<void> scan_ids(const api::Core& core,
                      const std::function<void(const book::IdForm&, const book::IdAnswer&)>& visit);

// Returns the ID that has this form, or the empty one for a digest.
PaymentId id_of_form(const book::IdForm& form);
// Gives each digest the text of its ID, if this host has the record.
// Precondition: the items are in the order of their positions.
Result<void> name_digests(const std::shared_ptr<api::Core>& core, std::span<ScannedId> items);

// Visits the executed payments from `from` on, or only those in the ring if that is {}. It ends
// after the record in which `visit` returns false. Returns whether this host lacks any of them.
Result<bool> read_executed(const std::shared_ptr<api::Core>& core, Position from,
                           const std::function<bool(const PaymentInfo&)>& visit);

Result<FileTags> list_file_tags(const std::shared_ptr<api::Core>& core);

}  // namespace casbook::service
