// The reads that only the program `casbook` makes. This adds the routing, the threads and the
// history of other groups to their executor (service/queries).
#include "gateway/cluster/routing.h"
#include "gateway/commands/handlers.h"
#include "gateway/history/cross_group_reads.h"
#include "gateway/history/file_commands.h"
#include "gateway/payments/lookups.h"
#include "service/queries/queries.h"

namespace casbook::gateway {
namespace {

// A search of the whole history must not delay the lookups of refunds.
JobQueue& choose_queue(Service& service, service::Effort effort) {
  if (effort == service::Effort::search) return service.search_jobs;
  return effort == service::Effort::tables ? service.ring_jobs : service.journal_jobs;
}

Result<void> enter_for(Query& query, const auto& request) {
  if constexpr (requires { request.route(); })
    if (!request.route().empty()) {
      const auto parsed = parse_id("account", request.route(), query.account.emplace());
      return parsed ? enter_reading(query) : parsed;
    }
  return query.call.enter_to_read({});
}

Result<void> answer_with(Call& call, const auto& answer) {
  return answer ? answered(call.reply.answer(*answer)) : answer.error();
}

// The job also encodes the answer, because that may be long.
Result<void> execute_query(Call& call, const auto& request) {
  const auto job = [book = call.file->share_book(), core = call.file->share_core(),
                    user = call.client.user, slot = call.slot, &config = call.service.config,
                    request]() -> Result<std::string> {
    service::KeptHistory history{config.book, config.directory};
    const auto answer =
        service::execute(request, service::Inquiry{{*book, *core, *user, slot}, history});
    return answer ? Result(service::flat::encode(*answer)) : answer.error();
  };
  const auto bytes = request.effort() == service::Effort::cell
                         ? job()
                         : call.offload(choose_queue(call.service, request.effort()),
                                        std::to_string(call.service.file_number), job);
  return bytes ? answered(call.reply.answer_encoded(*bytes)) : bytes.error();
}

Result<void> answer_query(Query& query, const auto& request) {
  return execute_query(query.call, request);
}

Result<void> answer_query(Query& query, const service::ReadBalance& request) {
  Call& call = query.call;
  if (!call.slot || !request.at.before_ms) return execute_query(call, request);
  if (auto checked = service::check_time(request.at.before_ms); !checked) return checked;
  const auto account = find_account(call, *query.account, Right::read);
  if (!account) return account.error();
  if (!may_have_moved(call, *account)) return execute_query(call, request);
  const auto then = read_group_balance(call, *account, *request.at.before_ms);
  if (!then) return then.error();
  return answered(call.reply.answer(service::detail_account(*account, *then, call.user())));
}

Result<void> answer_query(Query& query, const service::ReadMovements& request) {
  Call& call = query.call;
  if (!call.slot) return execute_query(call, request);
  for (const auto time_ms : {request.period.from_ms, request.period.to_ms})
    if (auto checked = service::check_time(time_ms); !checked) return checked;
  const auto account = find_account(call, *query.account, Right::read);
  if (!account) return account.error();
  if (!may_have_moved(call, *account)) return execute_query(call, request);
  return answer_with(call, read_group_movements(call, *account, request));
}

Result<void> answer_query(Query& query, const service::InspectPayment& request) {
  Call& call = query.call;
  if (!slots_of(call.service)) return execute_query(call, request);
  if (auto allowed = call.user().expect(Right::read); !allowed) return allowed;
  const auto selector = service::make_selector(request);
  if (!selector) return selector.error();
  const auto whole =
      call.offload(request.is_recent ? call.service.peer_jobs : call.service.search_jobs,
                   std::to_string(call.service.file_number),
                   [book = call.file->share_book(), groups = GroupSearch(call),
                    wanted = *selector] { return report_in_group(groups, *book, wanted); });
  if (!whole) return whole.error();
  if (!whole->is_readable_in(call)) return call.user().lacks(Right::read);
  service::InspectedPayment found =
      make_describer(call, whole->find_past()).describe(whole->report);
  found.slot_of_id = whole->slot_of_id;
  return answered(call.reply.answer(found));
}

}  // namespace

Result<void> run_request(Call& call, const service::CommandRequest& request) {
  const auto run = [&call]<class Request>(const Request& asked) -> Result<void> {
    if constexpr (std::is_same_v<Request, service::WriteFileBlocks>) {
      return write_file_blocks(call, asked);
    } else {
      Query query{call};
      auto done = enter_for(query, asked);
      if (done) done = answer_query(query, asked);
      const bool lacks_account = !done && done.error().code == Code::account_missing;
      return lacks_account ? doubt_absence(query, done.error()) : done;
    }
  };
  return std::visit(run, request);
}

}  // namespace casbook::gateway
