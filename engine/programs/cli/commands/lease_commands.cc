// lease acquire, renew, release, revoke, permits.
#include "cli/commands/lease_commands.h"

#include "base/duration.h"
#include "base/error.h"
#include "base/quote.h"
#include "service/requests/resolver.h"
#include "support/time_text.h"
#include "support/words.h"
#include "support/stored_key.h"

namespace casbook::cli {

namespace {

constexpr CommandText kAcquireText{
    "acquire", "Acquire a lease and print its fencing token",
    "The lease outlives this command. It is held until it is released or its TTL\n"
    "expires. Pass the token as --token to pay, lease renew and lease release.\n"
    "\n"
    "If a daemon serves the book, the token is printed once the grant is durable. The\n"
    "exit status is 4 if that takes more than 5 seconds.\n"
    "\n"
    "Examples:\n"
    "  casbook lease acquire demo settlement --ttl 5s\n"
    "  casbook lease acquire demo settlement --ttl 5s --wait 2s --json\n"
    "  casbook lease acquire demo exports --ttl 1m --permits 4 --value 'host-7 job 12'\n"
    "  casbook lease acquire demo till-1 --with till-2 --with till-3 --ttl forever"};

constexpr CommandText kRenewText{
    "renew", "Extend a lease",
    "An expired lease cannot be renewed, even if no other owner has acquired it.\n"
    "\n"
    "Example:\n"
    "  casbook lease renew demo settlement --token 281474976710700 --ttl 5s"};

constexpr CommandText kReleaseText{
    "release", "Release a lease",
    "If the token is stale, nothing is changed and the exit status is 1.\n"
    "\n"
    "Example:\n"
    "  casbook lease release demo settlement --token 281474976710700"};

constexpr CommandText kRevokeText{
    "revoke", "Take a lease away from its holders",
    "Asks the holders to release the lease, and waits for up to the grace time. It\n"
    "then takes the lease from any remaining holder. From then on, payments with\n"
    "their tokens are refused. The first waiter acquires the lease.\n"
    "\n"
    "Example:\n"
    "  casbook lease revoke demo settlement --grace 10s"};

constexpr CommandText kPermitsText{
    "permits", "Change how many owners can hold a shared lease",
    "The change lasts until the last holder has left. Callers continue to pass the\n"
    "original number as --permits when they acquire the lease.\n"
    "\n"
    "Example:\n"
    "  casbook lease permits demo exports --permits 8"};

Json grant_json(const std::string& name, const Grant& grant, bool as_json) {
  return {{"name", name},
          {"token", std::to_string(grant.lease.token.value)},
          {"remaining", remaining_text(grant.remaining, as_json)},
          {"count", grant.count},
          {"replayed", grant.replayed},
          {"remaining_seconds", remaining_seconds(grant.remaining)}};
}

// Waits until no recovery or failover can undo these grants or renewals, which would make a second
// holder, and takes the wait off their time. Errors: those of Book::wait(); lease_expired.
Result<void> await_kept(const Book& book, std::span<Grant> grants) {
  constexpr std::chrono::seconds kGrantWait{5};
  const Level level = book.best_level();
  if (level == Level::memory) return {};
  const auto began = std::chrono::steady_clock::now();
  for (Grant& grant : grants) {
    if (auto kept = book.wait(grant.position, level, kGrantWait); !kept) return kept;
    if (grant.remaining == kNoEndRemaining) continue;
    grant.remaining -= std::chrono::steady_clock::now() - began;
    if (grant.remaining.count() <= 0) return Code::lease_expired;
  }
  return {};
}

// As await_kept(), but releases the grants if that fails: the user gets no token to do so. A
// replayed grant may have been answered before, and stays.
Result<void> keep_or_release(service::Writer& writer, std::span<Grant> grants) {
  auto kept = await_kept(writer.book, grants);
  for (const Grant& grant : grants)
    if (!kept && !grant.replayed) (void)!writer.session.release(grant.lease);  // else by its TTL
  return kept;
}

ExitCode acquire_all(service::Writer& writer, const LeaseArguments& arguments, const Common& common) {
  std::vector<std::string_view> names{arguments.name};
  names.insert(names.end(), arguments.more_names.begin(), arguments.more_names.end());
  std::vector<std::string> leases(names.size());
  std::ranges::transform(names, leases.begin(), lease_name_of_lock);
  auto grants = writer.session.wait_acquire_all(
      std::vector<std::string_view>(leases.begin(), leases.end()), arguments.options);
  if (!grants) return refuse(common, confirm_refusal(writer.book, grants.error(), arguments, common));
  if (auto kept = keep_or_release(writer, *grants); !kept) return refuse(common, kept.error());
  Table table({{"name"}, {"token", Align::right}, {"remaining", Align::right}}, common.json);
  for (size_t i = 0; i < names.size(); ++i)
    table.add(grant_json(std::string(names[i]), (*grants)[i], common.json));
  table.finish();
  return ExitCode::done;
}

ExitCode acquire(const LeaseArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  if (!arguments.more_names.empty()) return acquire_all(*writer, arguments, common);
  const auto options = describe_options(arguments.name, arguments.options);
  if (!options) return refuse(common, options.error());
  auto grant = writer->session.wait_acquire(arguments.lease, *options);
  if (!grant) return refuse_lease(writer->book, grant.error(), arguments, common);
  if (auto kept = keep_or_release(*writer, {&*grant, 1}); !kept)
    return refuse(common, kept.error());
  print_object(grant_json(arguments.name, *grant, common.json), common.json);
  return ExitCode::done;
}

ExitCode renew(const LeaseArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  const Lease lease = service::lease_by_name(writer->book, arguments.name, arguments.token).lease;
  auto grant = arguments.may_shorten ? writer->session.set_ttl(lease, arguments.options.ttl)
                                     : writer->session.renew(lease, arguments.options.ttl);
  if (!grant) return refuse_lease(writer->book, grant.error(), arguments, common);
  if (auto kept = await_kept(writer->book, {&*grant, 1}); !kept)
    return refuse(common, kept.error());
  print_object(grant_json(arguments.name, *grant, common.json), common.json);
  return ExitCode::done;
}

ExitCode release(const LeaseArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  auto released =
      writer->session.release(service::lease_by_name(writer->book, arguments.name, arguments.token).lease);
  if (!released) return refuse_lease(writer->book, released.error(), arguments, common);
  if (auto kept = await_lease_change(writer->book, arguments, common); !kept) return refuse(common, kept.error());
  const Json object = {
      {"name", arguments.name}, {"count", released->count}, {"was_expired", released->was_expired}};
  print_object(object, common.json);
  return ExitCode::done;
}

ExitCode revoke_lease(const LeaseArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  const auto revoked = writer->session.revoke(
      arguments.lease, {.grace = arguments.grace, .token = arguments.chosen_token()});
  if (!revoked) return refuse_lease(writer->book, revoked.error(), arguments, common);
  // A recovery or a failover must not bring the tokens back.
  constexpr std::chrono::seconds kDurableWait{10};
  const auto kept = writer->book.wait(revoked->position, Level::durable, kDurableWait);
  if (!kept && kept.error().code != Code::level_unavailable) return refuse(common, kept.error());
  print_object(
      {{"name", arguments.name}, {"asked", revoked->asked.size()}, {"taken", revoked->taken}},
      common.json);
  return ExitCode::done;
}

ExitCode set_permits(const LeaseArguments& arguments, const Common& common) {
  auto writer = service::open_writer(arguments.book, common.directory);
  if (!writer) return refuse(common, writer.error());
  const auto set = writer->session.set_permits(arguments.lease, arguments.options.permits);
  if (!set) return refuse_lease(writer->book, set.error(), arguments, common);
  if (auto kept = await_lease_change(writer->book, arguments, common); !kept) return refuse(common, kept.error());
  print_object({{"name", arguments.name}, {"permits", arguments.options.permits}}, common.json);
  return ExitCode::done;
}

// Takes the times that were not given from the book's settings.
Result<void> take_lease_defaults(LeaseArguments& arguments, const CLI::App& command,
                                 const Common& common) {
  const auto is_left_out = [&](const std::string& name) {
    const CLI::Option* const option = command.get_option_no_throw("--" + name);
    return option && option->empty();
  };
  const auto book = Book::observe(arguments.book, common.directory);
  const auto settings = book ? book->settings() : book.error();  // the command reports such errors
  const std::pair<std::string, std::chrono::milliseconds*> times[] = {
      {"ttl", &arguments.options.ttl},
      {"wait", &arguments.options.wait},
      {"grace", &arguments.grace}};
  for (const auto& [name, time] : times) {
    if (!is_left_out(name)) continue;
    const auto preset = settings ? settings->find_duration("lease." + name) : std::nullopt;
    if (!preset && name == "ttl" && command.get_name() != "run")
      return base::bad_argument(
          "--ttl is required unless the book has the setting lease.ttl (see casbook config set)");
    *time = preset.value_or(*time);
  }
  return {};
}

void add_acquire(Menu& menu, CLI::App& group) {
  const LeaseCommand command(menu, group, kAcquireText, acquire);
  AcquireOptions& options = command.arguments->options;
  command.add_ttl("Time to live (default: setting lease.ttl)");
  command.add_request();
  add_whole_number(command.app, "--owner-id", options.owner_id,
                   "Owner number, which lets the same owner acquire the lease again");
  add_whole_number(command.app, "--operation-id", options.operation_id,
                   "Idempotency key: a retry with this number returns the same grant");
  command.app
      .add_option("--with", command.arguments->more_names,
                  "Another lease to acquire atomically (at most 16 in total)")
      ->type_name("NAME")
      ->allow_extra_args(false);
}

}  // namespace

Result<AcquireOptions> describe_options(std::string_view name, AcquireOptions options) {
  if (auto valid = check_lock_name(name); !valid) return valid.error();
  if (const size_t room = count_lock_value_room(name); options.value.size() > room)
    return base::bad_argument("value of " + std::to_string(options.value.size()) +
                              " bytes: expected at most " + std::to_string(room) + " with this name");
  options.value = describe_lock(name, options.value);
  return options;
}

Result<void> await_lease_change(const Book& book, const LeaseArguments& arguments, const Common& common) {
  return service::await_level(book, arguments.book, common.directory, book.position(), arguments.level);
}

Error confirm_refusal(const Book& book, const Error& refusal, const LeaseArguments& arguments, const Common& common) {
  if (exit_code_of(refusal.code) != ExitCode::refused) return refusal;
  const auto kept = await_lease_change(book, arguments, common);
  return kept ? refusal : kept.error();
}

ExitCode refuse_lease(const Book& book, const Error& refusal, const LeaseArguments& arguments, const Common& common) {
  return refuse_about(common, confirm_refusal(book, refusal, arguments, common), "lease", arguments.name);
}

std::string remaining_text(std::chrono::nanoseconds remaining, bool is_for_scripts) {
  if (remaining == kNoEndRemaining) return "forever";
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(remaining);
  return is_for_scripts ? std::to_string(ms.count()) + "ms" : in_words(ms);
}

Json remaining_seconds(std::chrono::nanoseconds remaining) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(remaining);
  return remaining == kNoEndRemaining ? Json() : Json(std::chrono::duration<double>(ms).count());
}

LeaseCommand::LeaseCommand(Menu& menu, CLI::App& group, const CommandText& text, Run run)
    : app(menu.command(group, text, [given = arguments, run, &group](const Common& common) {
        given->lease = lease_name_of_lock(given->name);
        const auto taken = take_lease_defaults(*given, *group.get_subcommands().front(), common);
        return taken ? run(*given, common) : refuse(common, taken.error());
      })) {
  add_book(app, arguments->book);
  app.add_option("NAME", arguments->name, "Name of the lease, 1 to 256 bytes")
      ->required()
      ->type_name("");
}

CLI::Option* LeaseCommand::add_token(const std::string& purpose) const {
  return add_position(app, "--token", arguments->token, purpose)
      ->type_name("TOKEN")
      ->each([given = arguments](const std::string&) { given->has_token = true; });
}

CLI::Option* LeaseCommand::add_ttl(const std::string& purpose) const {
  const auto store = [given = arguments](const std::string& text) {
    const auto ttl = text == "forever" ? kNoEnd : base::parse_duration(text);
    if (!ttl)
      throw CLI::ValidationError(
          "--ttl",
          "expected a time such as 500ms, 30s, 90m, 24h or 7d (up to 100 years) or forever, got " +
              base::quoted(text));
    given->options.ttl = *ttl;
  };
  return app
      .add_option_function<std::string>("--ttl", store, purpose + ", 1ms to 36525d or forever")
      ->type_name("TIME");
}

CLI::Option* LeaseCommand::add_permits() const {
  const auto store = [given = arguments](const std::string& text) {
    const auto permits = parse_integer<uint32_t>(text);
    if (!permits)
      throw CLI::ValidationError("--permits", "expected 1 to 1024, got " + base::quoted(text));
    given->options.permits = *permits;
  };
  return app
      .add_option_function<std::string>(
          "--permits", store, "Number of owners that can hold the lease at once, 1 to 1024")
      ->type_name("N");
}

void LeaseCommand::add_request() const {
  AcquireOptions& options = arguments->options;
  add_duration(app, "--wait", options.wait,
               "How long to wait (default: setting lease.wait, or do not wait)");
  app.add_option("--value", options.value,
                 "Description of the holder (80 bytes always fit)");
  CLI::Option* const permits = add_permits();
  app.add_flag_callback(
         "--shared", [&options] { options.permits = kSharedLease; },
         "Share the lease with other --shared holders, like a read lock")
      ->excludes(permits);
}

void add_lease_commands(Menu& menu) {
  CLI::App& group =
      menu.group("lease", "Acquire and manage leases: locks with a TTL and a fencing token");
  add_lease_run_command(menu, group);
  add_acquire(menu, group);
  const LeaseCommand renewal(menu, group, kRenewText, renew);
  renewal.add_token("Fencing token that lease acquire printed")->required();
  renewal.add_ttl("Time to live (default: setting lease.ttl)");
  renewal.app.add_flag("--shorten", renewal.arguments->may_shorten,
                       "Apply the TTL even if the lease then expires sooner");
  const LeaseCommand releasing(menu, group, kReleaseText, release);
  releasing.add_token("Fencing token that lease acquire printed")->required();
  add_level_options(releasing.app, releasing.arguments->level);
  const LeaseCommand revocation(menu, group, kRevokeText, revoke_lease);
  add_duration(revocation.app, "--grace", revocation.arguments->grace,
               "Time for holders to release (default: setting lease.grace, or 10s)");
  revocation.add_token("Revoke only the holder with this token");
  const LeaseCommand permits(menu, group, kPermitsText, set_permits);
  permits.add_permits()->required();
  add_level_options(permits.app, permits.arguments->level);
  add_lease_listing_commands(menu, group);
}

}  // namespace casbook::cli
