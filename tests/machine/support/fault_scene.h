// A site with its network and its gateways, and the random faults that their callers have to bear.
#pragma once

#include "machine/support/gateways.h"

namespace casbook::machine {

// Returns the options of a site with room for the callers of a FaultScene.
SiteOptions make_options_for_callers(uint64_t hosts);

struct NamedFault {
  const char* name = nullptr;
  std::function<void()> strike;
};

class FaultScene {
 public:
  // `watch_books` is called before each fault that may replace a book's file, and after a repair.
  explicit FaultScene(
      Site& site, std::function<void()> watch_books = [] {})
      : site_(site), watch_books_(std::move(watch_books)) {}

  Network& network() { return network_; }
  Gateways& gateways() { return gateways_; }

  // Holds back messages and strikes one fault in each round, and then ends the faults.
  void run_faults(int rounds, const std::vector<NamedFault>& further_faults = {});
  // Delivers what was held back, repairs all gateways and daemons, and waits for the book.
  void end_faults();
  void await_service();
  // Returns a number that is odd during a resize, and grows with each.
  uint64_t count_resize_steps() const { return 2 * resizes_begun_ - is_resizing(); }

 private:
  void strike(const std::vector<NamedFault>& further_faults);
  bool is_resizing() const { return resize_ && resize_->is_running(); }
  void begin_resize();

  Site& site_;
  const std::function<void()> watch_books_;
  test::Random& random_ = scheduler().random();
  Network network_;
  Gateways gateways_{site_, network_};
  const Command* resize_ = nullptr;
  uint64_t resizes_begun_ = 0;
};

}  // namespace casbook::machine
