#include "demo/crew.h"

#include <algorithm>
#include <cstdio>
#include <fstream>

namespace casbook::demo {

namespace {

// Returns the total time that the process has waited for a processor, or 0 if the kernel does not
// report it. A wait that is still in progress is not included.
int64_t queued_ns_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/schedstat");
  int64_t ran_ns = 0, queued_ns = 0;
  file >> ran_ns >> queued_ns;
  return queued_ns;
}

}  // namespace

std::string describe_end(const std::string& name, int status) {
  if (WIFSIGNALED(status))
    return name + " was killed by signal " + std::to_string(WTERMSIG(status));
  if (WIFEXITED(status)) return name + " exited with status " + std::to_string(WEXITSTATUS(status));
  return name + " could not be forked";
}

uint32_t Crew::add(std::string name, const Word& pulse, Role role) {
  members_.push_back({.name = std::move(name), .pulse = &pulse, .role = std::move(role)});
  respawn(static_cast<uint32_t>(members_.size() - 1));
  return static_cast<uint32_t>(members_.size() - 1);
}

void Crew::respawn(uint32_t index) {
  Member& member = members_[index];
  std::fflush(nullptr);  // otherwise the child would print the buffered output again
  member.child.emplace([&member] {
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) signal(number, SIG_IGN);
    _exit(member.role());
  });
  if (!member.runs()) note_failure(member);
  member.is_stopped = false;
  member.pulse_seen = member.pulse->load();
  member.pulse_ns = 0;
  member.silent_ns = 0;
}

void Crew::note_failure(Member& member) {
  failures_.push_back(describe_end(member.name, member.child->wait()));
}

bool Crew::kill(uint32_t index) {
  Member& member = members_[index];
  if (!member.runs()) return false;
  member.child->signal(SIGKILL);
  if (member.child->was_killed_by(SIGKILL)) return true;
  note_failure(member);
  return false;
}

bool Crew::stop(uint32_t index) {
  Member& member = members_[index];
  if (!member.runs()) return false;
  member.child->signal(SIGSTOP);
  member.is_stopped = member.child->await_stopped();
  if (!member.is_stopped) note_failure(member);
  return member.is_stopped;
}

void Crew::resume(uint32_t index) {
  Member& member = members_[index];
  if (!member.runs()) return;
  member.child->signal(SIGCONT);
  member.is_stopped = false;
  member.silent_ns = 0;
  if (member.pulse_ns != 0) member.pulse_ns = monotonic_ns();
}

void Crew::listen(Member& member, int64_t now) {
  if (member.is_stopped && member.pulse_ns != 0) return;
  const uint64_t pulse = member.pulse->load();
  if (pulse == member.pulse_seen) {
    if (member.silent_ns == 0) member.queued_ns = queued_ns_of(member.child->pid());
    member.silent_ns = now;
    return;
  }
  // Measure only up to the last poll without a pulse, to exclude the supervisor's own delays.
  if (member.silent_ns != 0 && member.pulse_ns != 0) {
    const int64_t queued = queued_ns_of(member.child->pid()) - member.queued_ns;
    const int64_t silence = member.silent_ns - member.pulse_ns - queued;
    if (silence > silence_ns_) silence_ns_ = silence, silent_name_ = member.name;
  }
  member.pulse_seen = pulse;
  member.pulse_ns = now;
  member.silent_ns = 0;
}

bool Crew::all_heard() const {
  for (const Member& member : members_)
    if (member.runs() && member.pulse_ns == 0) return false;
  return true;
}

void Crew::watch() {
  const int64_t now = monotonic_ns();
  for (Member& member : members_) {
    if (!member.runs()) continue;
    if (!member.child->has_ended())
      listen(member, now);
    else if (!member.child->succeeded())
      note_failure(member);
  }
}

bool Crew::join(int64_t timeout_ns) {
  const int64_t end = monotonic_ns() + timeout_ns;
  for (;;) {
    watch();
    if (std::ranges::none_of(members_, &Member::runs)) return true;
    if (monotonic_ns() > end) break;
    sleep_us(1'000);
  }
  for (uint32_t i = 0; i < members_.size(); ++i) kill(i);
  return false;
}

}  // namespace casbook::demo
