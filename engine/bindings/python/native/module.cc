// The module casbook._native, whose functions casbook/_extension.py describes. The client's threads
// never run Python code.
#include <poll.h>
#include <pthread.h>

#include <map>
#include <set>

#include "python/native/conversions.h"

namespace casbook::python {

namespace {

// Raise this and _INTERFACE in _extension.py whenever the package and the extension change what
// they pass to each other. The package refuses an extension with another number.
constexpr int kInterface = 3;
// A signal does not interrupt poll() if it arrives just before the call, or on another thread.
constexpr int kSignalCheckMs = 50;

// A process ID would not do, because a worker can get the ID of an ancestor that has ended. A
// server that forks in C runs none of Python's hooks. Only a child writes this, while it has one
// thread.
uint64_t fork_count = 0;
[[maybe_unused]] const int kRegistered = pthread_atfork(nullptr, nullptr, [] { ++fork_count; });

using Arguments = PyObject* const*;

// Taking the GIL back can end a daemon thread by unwinding, so no destructor may do that.
template <class Work>
void run_without_gil(Work work) {
  std::exception_ptr failure;
  PyThreadState* const thread = PyEval_SaveThread();
  try {
    work();
  } catch (const std::exception&) {
    failure = std::current_exception();
  }
  PyEval_RestoreThread(thread);
  if (failure) std::rethrow_exception(failure);
}

uint64_t read_number(PyObject* number) {
  const uint64_t value = PyLong_AsUnsignedLongLong(number);
  if (PyErr_Occurred()) throw Raised{};
  return value;
}

// The GIL protects the members other than `client`.
struct OpenClient {
  Package package;
  client::Client client;
  uint64_t main_thread = 0;
  bool is_closed = false;
  uint64_t own_fork_count = fork_count;
  uint64_t last_tag = 0;  // of blocking calls, which a client never mixes with submit()
  // An outcome stays here until its own caller takes it, so another caller's exception cannot lose
  // it.
  std::map<uint64_t, Outcome> ended{};
  std::set<uint64_t> awaited{};  // the submitted requests that are not collected or abandoned

  bool is_forked() const { return own_fork_count != fork_count; }

  // Gives a forked child its own client.
  void follow_fork() {
    if (!is_forked()) return;
    main_thread = read_number(package.bridge.attribute("find_main_thread")().get());
    if (!is_forked()) return;  // Another thread has had the GIL meanwhile.
    Result<client::Client> reopened = client.reopen();
    if (!reopened) deliver_outcome(package, {reopened.error(), client::Resolution::unresolved});
    if (is_closed) reopened->close();
    client = std::move(*reopened);
    ended.clear();
    awaited.clear();
    own_fork_count = fork_count;
  }

  std::optional<Outcome> submit(const client::AnyRequest& request, uint64_t tag,
                                client::Timeout timeout) {
    std::optional<Outcome> outcome = client.submit(request, tag, timeout);
    if (!outcome) awaited.insert(awaited.end(), tag);
    return outcome;
  }

  std::optional<Outcome> submit_loss_wait(const client::HeldLease& lease, uint64_t tag) {
    std::optional<Outcome> outcome = client.submit_loss_wait(lease, tag);
    if (!outcome) awaited.insert(awaited.end(), tag);
    return outcome;
  }

  void collect() {
    for (client::Completed& one : client.collect())
      if (awaited.erase(one.tag) != 0) ended.emplace(one.tag, std::move(one.outcome));
  }

  // Drops the outcome, now or in the next collect(). That releases a lease that was granted
  // meanwhile.
  void abandon(uint64_t tag) {
    client.cancel(tag);
    awaited.erase(tag);
    ended.erase(tag);
  }

  Outcome take(uint64_t tag) {
    Outcome outcome = std::move(ended.at(tag));
    ended.erase(tag);
    return outcome;
  }

  // Runs signal handlers while it waits. They may call the client too, close it, or fork.
  Outcome await(uint64_t tag) {
    for (const uint64_t at_call = fork_count; !ended.contains(tag);) {
      pollfd event{.fd = client.descriptor(), .events = POLLIN};
      run_without_gil([&] { poll(&event, 1, kSignalCheckMs); });
      if (PyErr_CheckSignals() != 0) {
        abandon(tag);
        collect();
        throw Raised{};
      }
      if (fork_count != at_call) return {Code::forked, client::Resolution::unresolved};
      collect();
    }
    return take(tag);
  }
};

OpenClient& client_of(PyObject* capsule) {
  return open_capsule<OpenClient>(capsule, kClientCapsule);
}

OpenClient& own_client_of(PyObject* capsule) {
  OpenClient& self = client_of(capsule);
  self.follow_fork();
  return self;
}

const client::HeldLease& lease_of(PyObject* capsule) {
  return open_capsule<client::HeldLease>(capsule, kLeaseCapsule);
}

void free_client(PyObject* capsule) {
  const std::unique_ptr<OpenClient> self(&client_of(capsule));
  run_without_gil([&] { const client::Client closing = std::move(self->client); });
}

Object open_client(Arguments arguments) {
  Package package{Object::share(arguments[0])};
  const Opening opening = read_opening(package.bridge, arguments[1]);
  const uint64_t main_thread = read_number(arguments[2]);
  std::optional<Result<client::Client>> opened;
  run_without_gil([&] { opened.emplace(client::Client::open(opening.book, opening.options)); });
  if (!*opened) raise_opening_error(package, opened->error());
  std::unique_ptr<OpenClient> self(
      new OpenClient{std::move(package), std::move(**opened), main_thread});
  Object capsule(PyCapsule_New(self.get(), kClientCapsule, free_client));
  std::ignore = self.release();
  return capsule;
}

Object close_client(Arguments arguments) {
  OpenClient& self = client_of(arguments[0]);
  self.is_closed = true;
  if (!self.is_forked()) run_without_gil([&] { self.client.close(); });
  return Object::none();
}

// Python runs signal handlers only on the main thread, so that thread has the descriptor to itself.
Object call(Arguments arguments) {
  OpenClient& self = own_client_of(arguments[0]);
  const client::AnyRequest request = read_request(self.package.bridge, arguments[1]);
  const client::Timeout timeout = read_timeout(self.package.bridge, arguments[2]);
  if (PyThread_get_thread_ident() != self.main_thread) {
    std::optional<Outcome> outcome;
    run_without_gil([&] { outcome.emplace(self.client.call(request, timeout)); });
    return deliver_outcome(self.package, *outcome);
  }
  const uint64_t tag = ++self.last_tag;
  if (const auto outcome = self.submit(request, tag, timeout))
    return deliver_outcome(self.package, *outcome);
  return deliver_outcome(self.package, self.await(tag));
}

Object submit(Arguments arguments) {
  OpenClient& self = own_client_of(arguments[0]);
  const uint64_t tag = read_number(arguments[3]);
  const client::Timeout timeout = read_timeout(self.package.bridge, arguments[2]);
  const auto outcome =
      PyCapsule_IsValid(arguments[1], kLeaseCapsule)
          ? self.submit_loss_wait(lease_of(arguments[1]), tag)
          : self.submit(read_request(self.package.bridge, arguments[1]), tag, timeout);
  return outcome ? deliver_outcome(self.package, *outcome) : Object::share(Py_Ellipsis);
}

Object list_ended(Arguments arguments) {
  OpenClient& self = client_of(arguments[0]);
  Object tags(PyList_New(0));
  self.collect();
  // Neither call starts a garbage collection, so no Python code changes the map meanwhile.
  for (const auto& [tag, outcome] : self.ended)
    if (PyList_Append(tags.get(), Object(PyLong_FromUnsignedLongLong(tag)).get()) != 0)
      throw Raised{};
  return tags;
}

Object take(Arguments arguments) {
  OpenClient& self = client_of(arguments[0]);
  return deliver_outcome(self.package, self.take(read_number(arguments[1])));
}

Object abandon(Arguments arguments) {
  client_of(arguments[0]).abandon(read_number(arguments[1]));
  return Object::none();
}

Object get_descriptor(Arguments arguments) {
  return Object(PyLong_FromLong(own_client_of(arguments[0]).client.descriptor()));
}

Object read_lease(Arguments arguments) {
  const client::HeldLease& lease = lease_of(arguments[0]);
  const std::chrono::duration<double> remaining = lease.remaining();
  return Object(Py_BuildValue("sd", lease_state_name(lease.state()), remaining.count()));
}

Object release_soon(Arguments arguments) {
  lease_of(arguments[0]).release_soon();
  return Object::none();
}

Object count_forks(Arguments) { return Object(PyLong_FromUnsignedLongLong(fork_count)); }

Object wait_for_loss(Arguments arguments) {
  const client::HeldLease& lease = lease_of(arguments[0]);
  const std::chrono::milliseconds wait(read_number(arguments[1]));
  bool is_lost = false;
  run_without_gil([&] { is_lost = lease.wait_for_loss(wait); });
  return Object::share(is_lost ? Py_True : Py_False);
}

template <Object (*function)(Arguments), Py_ssize_t arity>
PyObject* enter(PyObject*, Arguments arguments, Py_ssize_t count) {
  if (count != arity) return PyErr_Format(PyExc_TypeError, "expected %zd arguments", arity);
  try {
    return function(arguments).release();
  } catch (const Raised&) {
    return nullptr;
  } catch (const std::bad_alloc&) {
    return PyErr_NoMemory();
  } catch (const std::exception& failure) {
    return PyErr_Format(PyExc_SystemError, "casbook: %s", failure.what());
  }
}

template <Object (*function)(Arguments), Py_ssize_t arity>
PyMethodDef define(const char* name) {
  const auto untyped = reinterpret_cast<void (*)()>(&enter<function, arity>);
  return {name, reinterpret_cast<PyCFunction>(untyped), METH_FASTCALL};
}

PyObject* create_module() {
  static PyMethodDef functions[] = {define<open_client, 3>("open"),
                                    define<close_client, 1>("close"),
                                    define<call, 3>("call"),
                                    define<submit, 4>("submit"),
                                    define<list_ended, 1>("list_ended"),
                                    define<take, 2>("take"),
                                    define<abandon, 2>("abandon"),
                                    define<get_descriptor, 1>("descriptor"),
                                    define<read_lease, 1>("read_lease"),
                                    define<release_soon, 1>("release_soon"),
                                    define<count_forks, 0>("count_forks"),
                                    define<wait_for_loss, 2>("wait_for_loss"),
                                    {}};
  static PyModuleDef definition = {PyModuleDef_HEAD_INIT, "casbook._native", nullptr, 0, functions};
  PyObject* made = PyModule_Create(&definition);
  if (made != nullptr && PyModule_AddIntConstant(made, "INTERFACE", kInterface) != 0)
    Py_CLEAR(made);
  return made;
}

}  // namespace

}  // namespace casbook::python

// NOLINTNEXTLINE(readability-identifier-naming,bugprone-reserved-identifier)
PyMODINIT_FUNC PyInit__native() { return casbook::python::create_module(); }
