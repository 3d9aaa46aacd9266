// ZooKeeper's recipe: ephemeral sequential nodes, each of which watches the one before it. The
// threads of a process share one session, as they do with Curator.
#include <semaphore.h>
#include <unistd.h>

#include <zookeeper/zookeeper.h>

#include "locks/service.h"

namespace casbook::locks {
namespace {

zhandle_t* open_zookeeper(const Place& place) {
  zoo_set_debug_level(static_cast<ZooLogLevel>(0));
  zhandle_t* const handle = zookeeper_init(place.address.c_str(), nullptr,
                                           static_cast<int>(place.ttl_ms), nullptr, nullptr, 0);
  for (int ms = 0; handle && ms < 10'000 && zoo_state(handle) != ZOO_CONNECTED_STATE; ++ms)
    usleep(1000);
  zoo_create(handle, ("/" + place.name).c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE, ZOO_PERSISTENT,
             nullptr, 0);
  return handle;
}

class ZooKeeperLock : public Lock {
 public:
  ZooKeeperLock(zhandle_t* handle, const Place& place) : handle_(handle), root_("/" + place.name) {
    sem_init(&woken_, 0, 0);
  }

  bool lock() override {
    if (zoo_create(handle_, (root_ + "/n-").c_str(), "", 0, &ZOO_OPEN_ACL_UNSAFE,
                   ZOO_EPHEMERAL_SEQUENTIAL, node_, sizeof node_) != ZOK)
      return false;
    const std::string_view own = node_ + root_.size() + 1;
    for (String_vector line{}; zoo_get_children(handle_, root_.c_str(), 0, &line) == ZOK;) {
      std::string before;
      for (int i = 0; i < line.count; ++i)
        if (line.data[i] < own && line.data[i] > before) before = line.data[i];
      deallocate_String_vector(&line);
      if (before.empty()) return true;
      if (zoo_wexists(handle_, (root_ + "/" + before).c_str(), wake, &woken_, nullptr) == ZOK)
        sem_wait(&woken_);
    }
    return false;
  }
  bool unlock() override { return zoo_delete(handle_, node_, -1) == ZOK; }

 private:
  static void wake(zhandle_t*, int, int, const char*, void* woken) {
    sem_post(static_cast<sem_t*>(woken));
  }

  zhandle_t* handle_;
  std::string root_;
  char node_[128] = {};
  sem_t woken_{};
};

}  // namespace

std::unique_ptr<Lock> connect_zookeeper(const Place& place) {
  static zhandle_t* const handle = open_zookeeper(place);
  return std::make_unique<ZooKeeperLock>(handle, place);
}

}  // namespace casbook::locks
