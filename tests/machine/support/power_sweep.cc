#include "machine/support/power_sweep.h"

#include "history/index/index.h"
#include "history/retention.h"
#include "machine/support/checks.h"
#include "machine/support/operator.h"
#include "maintenance/rebuild/history_beginning.h"
#include "spill/run_directory.h"

namespace casbook::machine {

namespace {

struct SweptSite {
  Site site;
  Operator admin{site};
  Host& host = site.hosts().front();
  history::Retention drop{};

  std::string runs_directory() const { return book::id_runs_path(host.journal()); }
  std::vector<book::SpillRange> list_runs() const {
    return must(spill::list_runs(runs_directory()), "list_runs");
  }
  void send_until_spill() {
    const auto find_reach = [this] { return list_runs().empty() ? 0 : list_runs().back().until; };
    for (const uint64_t reach = find_reach(); find_reach() <= reach;) site.send_requests(10);
    site.send_requests(20);
  }
  // The daemon looks at its runs and its index once a second.
  void await_tidying() {
    site.await_leader();
    scheduler().sleep(1100 * kMillisecond);
    site.await_jobs();
  }
  void prepare_merge() {
    scheduler().pause("id-merger");
    for (int i = 0; i < 8; ++i) send_until_spill();
    scheduler().resume("id-merger");
  }
  void lose_run() { host.disk().erase(runs_directory() + "/" + list_runs().front().name()); }
  void lose_index() {
    site.await_jobs();
    host.disk().erase(history::index_path(host.journal()));
  }
  void take_checkpoint() {
    admin.take_checkpoint(host);
    site.await_jobs();
  }
  // After the restarts, only the archive has the earlier records.
  void prepare_small_files() {
    for (int i = 0; i < 3; ++i) admin.restart();
    site.await_jobs();
    scheduler().pause("archivist");
    for (int i = 0; i < 9; ++i) {
      site.send_requests(15);
      admin.take_checkpoint(host);
    }
  }
  void merge_small_files() {
    scheduler().resume("archivist");
    site.await_jobs();
  }
  void age_files() {
    for (int i = 0; i < 3; ++i) admin.restart();
    site.await_jobs();
    scheduler().skip(100 * kDay);
  }
  void choose_drop() {
    drop = {Position{list_runs().front().until}.lsn() - 5, base::wall_clock_ms()};
    for (int i = 0; i < 3; ++i) admin.restart();
    site.await_jobs();
  }
  void prepare_drop() {
    choose_drop();
    must(history::mark_dropped(host.journal(), drop), "mark_dropped");
  }
  void drop_with_beginning() { admin.drop_history(host, drop); }
  void lose_run_after_drop() {
    prepare_drop();
    take_checkpoint();
    lose_run();
  }
  void resize() { admin.resize(200); }
  void back_up() { admin.back_up(); }
  void back_up_and_go_on() {
    back_up();
    send_until_spill();
    resize();
  }
  void follow() { admin.follow(); }
  void choose_time() { admin.choose_time(); }
  void restore() { admin.restore(); }
  void restore_to_time() { admin.restore_to_time(); }
  void renumber() { admin.renumber(); }
  void leave_host_behind() { admin.leave_host_behind(host); }
  void await_catch_up() { site.await_followers(); }
  void cut_power() { host.cut_power(); }
  void send_a_few() { site.send_requests(10); }
};

struct SweptActivity {
  std::string name;
  void (SweptSite::*prepare)();
  void (SweptSite::*act)();
  std::string part{};  // of the paths at whose changes the power is cut
  uint64_t hosts = 1;
};

const std::vector<SweptActivity> kSweptActivities = {
    {"recovery", &SweptSite::cut_power, &SweptSite::send_a_few},
    {"checkpoint", &SweptSite::send_a_few, &SweptSite::take_checkpoint},
    {"index", &SweptSite::lose_index, &SweptSite::take_checkpoint, "/index"},
    {"spill", &SweptSite::send_a_few, &SweptSite::send_until_spill, "/ids"},
    {"merge", &SweptSite::prepare_merge, &SweptSite::await_tidying, "/ids"},
    {"repair", &SweptSite::lose_run, &SweptSite::await_tidying, "/ids"},
    {"archive_merge", &SweptSite::prepare_small_files, &SweptSite::merge_small_files, "/archive"},
    {"cold_move", &SweptSite::age_files, &SweptSite::await_tidying},
    {"drop", &SweptSite::prepare_drop, &SweptSite::take_checkpoint, "/archive"},
    {"beginning", &SweptSite::choose_drop, &SweptSite::drop_with_beginning, "/archive"},
    {"repair_after_drop", &SweptSite::lose_run_after_drop, &SweptSite::await_tidying, "/ids"},
    {"resize", &SweptSite::send_a_few, &SweptSite::resize},
    {"backup", &SweptSite::send_a_few, &SweptSite::back_up, "/backup"},
    {"later_backup", &SweptSite::back_up_and_go_on, &SweptSite::back_up, "/backup"},
    {"follow", &SweptSite::back_up, &SweptSite::follow, "/backup"},
    {"restore", &SweptSite::back_up, &SweptSite::restore},
    {"restore_to_time", &SweptSite::choose_time, &SweptSite::restore_to_time},
    {"renumber", &SweptSite::send_a_few, &SweptSite::renumber, "/backup"},
    {"cluster_resize", &SweptSite::send_a_few, &SweptSite::resize, "/host1", 3},
    {"catch_up", &SweptSite::leave_host_behind, &SweptSite::await_catch_up, "/host1", 3}};

void cut_power_at(const PowerCut& cut, const SweptActivity& activity,
                  const std::string& directory) {
  SiteOptions options{.hosts = activity.hosts};
  options.config.create.accounts = 32;
  options.config.create.payments = 100;
  if (activity.name == "cold_move") options.config.journal.cold_directory = "/";
  SweptSite swept{Site(directory, options)};
  Site& site = swept.site;
  site.send_requests(130);
  swept.take_checkpoint();
  swept.send_until_spill();
  (swept.*activity.prepare)();
  site.faults().arm_blackout(cut.nth, activity.part, cut.dropped_sync);
  (swept.*activity.act)();
  if (!site.faults().is_armed()) note("interrupted");
  site.faults().finish();
  for (Host& host : site.hosts()) {
    host.boot();
    must(verify_files(host.journal()), "the files");
  }
  swept.admin.check_last_backup();
  if (activity.act == &SweptSite::drop_with_beginning)
    must(daemon::expect_reachable(swept.host.journal(), swept.drop.dropped_lsn), "the beginning");
  if (activity.act == &SweptSite::back_up || activity.act == &SweptSite::follow) {
    if (cut.nth % 2 == 0) swept.back_up();
    swept.restore();
  }
  site.send_requests(10);
  check_book(site);
  check_history(site);
  site.await_followers();
}

}  // namespace

std::vector<std::string> list_swept_activities() {
  std::vector<std::string> names(kSweptActivities.size());
  std::ranges::transform(kSweptActivities, names.begin(), &SweptActivity::name);
  return names;
}

Outcome simulate_power_cut(uint64_t seed, const PowerCut& cut) {
  const auto activity = std::ranges::find(kSweptActivities, cut.activity, &SweptActivity::name);
  CASBOOK_ASSERT(activity != kSweptActivities.end());
  return simulate(seed, std::bind_front(cut_power_at, cut, *activity));
}

}  // namespace casbook::machine
