// The methods of NativeClient.java, which states their contracts. Java guarantees that an address
// is in use only while its object lives.
#include <dlfcn.h>
#include <link.h>
#include <pthread.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <cstdint>
#include <future>
#include <string>

#include <jni.h>

#include <casbook/client.h>

#include "service/requests/flat.h"
#include "service/requests/table.h"

namespace casbook::java {
namespace {

// Keeps native code from overflowing the stack of a Java thread, which would kill the JVM. HotSpot
// guarantees a native method only 80 KiB, and a call into casbook can use 128 KiB.

// This includes a margin for the frame of a signal handler.
constexpr size_t kCallStackBytes = size_t{128 + 16} * 1024;
// HotSpot protects these pages at the end of a stack, as its red, yellow and reserved zones.
constexpr size_t kGuardPageCount = 4;

// Returns the lowest address of this thread's stack from which a call is safe. If the stack is
// unknown, no address is safe.
uintptr_t find_lowest_safe_frame() {
  pthread_attr_t attributes;
  if (pthread_getattr_np(pthread_self(), &attributes) != 0) return UINTPTR_MAX;
  void* lowest = nullptr;
  size_t bytes = 0;
  pthread_attr_getstack(&attributes, &lowest, &bytes);
  pthread_attr_destroy(&attributes);
  const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return reinterpret_cast<uintptr_t>(lowest) + kGuardPageCount * page_bytes + kCallStackBytes;
}

// Returns the result of `work`, which must neither block nor use JNI. If this thread has too little
// stack left, it waits while a temporary thread does the work.
template <class Work>
auto run_with_enough_stack(Work work) {
  thread_local const uintptr_t lowest_safe_frame = find_lowest_safe_frame();
  if (reinterpret_cast<uintptr_t>(__builtin_frame_address(0)) >= lowest_safe_frame) return work();
  return std::async(std::launch::async, work).get();
}

// The JVM makes each class loader load its own copy of a library. If all copies ran, each
// redeployment would keep its memory and its keys for thread-local storage, of which a process has
// only 1,024. So the first copy serves them all, and the others go with their class loaders.

// The notes of a library include its build ID, which the linker derives from the contents.
std::string read_notes(const dl_phdr_info& library) {
  std::string notes;
  for (size_t i = 0; i < library.dlpi_phnum; ++i) {
    const auto& segment = library.dlpi_phdr[i];
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader gives addresses as numbers
    notes.append(reinterpret_cast<const char*>(library.dlpi_addr + segment.p_vaddr),
                 segment.p_memsz);
  }
  return notes;
}

// Calls `visit` for each library, in the order of their loading, until it returns true.
template <class Visit>
void find_library(Visit visit) {
  const auto call = [](dl_phdr_info* library, size_t, void* visitor) -> int {
    return (*static_cast<Visit*>(visitor))(*library);
  };
  dl_iterate_phdr(call, &visit);
}

// Returns the exported function `name` of the first loaded copy of this library, or null. That copy
// is never unloaded, because its threads may outlive their client.
void* find_in_first_copy(const char* name) {
  static const char in_library = 0;
  Dl_info own{};
  if (dladdr(&in_library, &own) == 0) return nullptr;
  std::string notes;
  find_library([&](const dl_phdr_info& library) {
    notes = read_notes(library);
    return library.dlpi_addr == reinterpret_cast<uintptr_t>(own.dli_fbase);
  });
  std::string path;
  find_library([&](const dl_phdr_info& library) {
    path = library.dlpi_name;
    return read_notes(library) == notes;
  });
  void* const first = dlopen(path.c_str(), RTLD_NOW | RTLD_NOLOAD | RTLD_NODELETE);
  return first ? dlsym(first, name) : nullptr;
}

namespace flat = service::flat;
using client::Client;
using client::HeldLease;
using Outcome = client::Resolved<client::AnyAnswer>;

static_assert(kHoldForever.count() == INT64_MAX, "Java sends this for an endless duration");

// Callers can already go on while the rest of a large batch is collected.
constexpr size_t kCollectedCountMax = 1024;
// A thread keeps the memory of a request of up to this size.
constexpr jint kReusedBytesMax = 4096;

// Lets a payment cross without an allocation.
struct Scratch {
  std::string bytes;
  client::AnyRequest request;
};

void throw_in_java(JNIEnv* env, const char* type, const char* message) {
  if (jclass found = env->FindClass(type)) env->ThrowNew(found, message);
}

// Calls `Function`, and turns its exceptions into Java's.
template <auto Function, class Return, class... Arguments>
Return call_guarded(JNIEnv* env, jobject, Arguments... arguments) {
  try {
    return Function(env, arguments...);
  } catch (const std::bad_alloc&) {
    throw_in_java(env, "java/lang/OutOfMemoryError", "casbook has run out of native memory");
  } catch (const std::exception& error) {
    throw_in_java(env, "java/lang/IllegalStateException", error.what());
  }
  return Return();
}

template <auto Function, class Return, class... Arguments>
void* guard(Return (*)(JNIEnv*, Arguments...)) {
  return reinterpret_cast<void*>(&call_guarded<Function, Return, Arguments...>);
}

template <auto Function>
JNINativeMethod describe(const char* name, const char* signature) {
  return {const_cast<char*>(name), const_cast<char*>(signature), guard<Function>(Function)};
}

void copy_from_java(JNIEnv* env, jbyteArray array, jint size, std::string& bytes) {
  bytes.resize(static_cast<size_t>(size));
  env->GetByteArrayRegion(array, 0, size, reinterpret_cast<jbyte*>(bytes.data()));
}

// Uses `spare` if the bytes fit into it. Returns null if Java has thrown OutOfMemoryError.
jbyteArray copy_to_java(JNIEnv* env, std::string_view bytes, jbyteArray spare = nullptr,
                        jint spare_size = -1) {
  if (bytes.size() > INT32_MAX) throw std::bad_alloc();
  const auto size = static_cast<jint>(bytes.size());
  jbyteArray array = size <= spare_size ? spare : env->NewByteArray(size);
  if (array) env->SetByteArrayRegion(array, 0, size, reinterpret_cast<const jbyte*>(bytes.data()));
  return array;
}

Error describe_malformed() { return base::bad_argument("the jar has sent a malformed request"); }

// It leaves out the handle of an account, which only a session can use.
void append_failure(std::string& bytes, const Error& error, bool must_retry) {
  service::Fields<Error>::visit(error, [&]<class Field>(const char*, const Field& field) {
    if constexpr (!std::is_same_v<Field, std::optional<Account>>) flat::append(bytes, field);
  });
  flat::append(bytes, error.message(), must_retry);
}

// Writes what Decoder.outcome() reads. A lease becomes the address of a copy that Lease.java owns,
// and its fences.
void append_outcome(std::string& bytes, const Outcome& outcome) {
  if (!outcome) {
    flat::append(bytes, outcome.resolution);
    return append_failure(bytes, outcome.error(), outcome.must_retry());
  }
  const auto append_answer = [&]<class Answer>(const Answer& answer) {
    if constexpr (std::is_same_v<Answer, HeldLease>) {
      auto copy = std::make_unique<HeldLease>(answer);
      flat::append(bytes, outcome.resolution, outcome->index(), std::bit_cast<uint64_t>(copy.get()),
                   answer.fences());
      std::ignore = copy.release();
    } else {
      flat::append(bytes, outcome.resolution, outcome->index(), answer);
    }
  };
  std::visit(append_answer, *outcome);
}

// Java leaves out the options that its caller has not set.
Result<Client> open_as_encoded(std::string_view bytes) {
  flat::Reader reader(bytes);
  const auto read_if_set = [&](auto&... fields) {
    bool is_set = false;
    return ((reader.read(is_set) && (!is_set || reader.read(fields))) && ...);
  };
  std::string_view book;
  client::ClientOptions of;
  const bool is_sound = reader.read(book) &&
                        read_if_set(of.level, of.timeout, of.queue, of.sessions, of.directory) &&
                        reader.read_last();
  return is_sound ? Client::open(book, of) : describe_malformed();
}

jbyteArray open_client(JNIEnv* env, jbyteArray array, jint size) {
  std::string bytes;
  copy_from_java(env, array, size, bytes);
  Result<Client> opened = open_as_encoded(bytes);
  if (!opened) {
    bytes = flat::encode(uint64_t{0});
    append_failure(bytes, opened.error(), false);
    return copy_to_java(env, bytes);
  }
  auto owned = std::make_unique<Client>(std::move(*opened));
  return copy_to_java(env, flat::encode(std::bit_cast<uint64_t>(owned.release())), array, size);
}

// The address of a lease to release is not among the bytes, so that no bytes can cause a crash.
jbyteArray submit(JNIEnv* env, jlong address, jlong tag, jbyteArray array, jint size, jlong lease) {
  thread_local Scratch scratch;
  std::string& bytes = scratch.bytes;
  client::AnyRequest& request = scratch.request;
  client::Timeout timeout;
  copy_from_java(env, array, size, bytes);
  flat::Reader reader(bytes);
  if (lease != 0) request = client::ReleaseLease{*std::bit_cast<const HeldLease*>(lease)};
  const bool is_sound = lease != 0 ? reader.read(timeout) : reader.read_last(timeout, request);
  const auto ended = run_with_enough_stack([&]() -> std::optional<Outcome> {
    if (!is_sound) return Outcome{describe_malformed(), client::Resolution::unresolved};
    return std::bit_cast<Client*>(address)->submit(request, static_cast<uint64_t>(tag), timeout);
  });
  if (size > kReusedBytesMax || lease != 0) {
    request.emplace<client::Transfer>();
    std::string().swap(bytes);
  }
  if (!ended) return nullptr;
  bytes.clear();
  append_outcome(bytes, *ended);
  return copy_to_java(env, bytes, array, size);
}

jbyteArray submit_loss_wait(JNIEnv* env, jlong address, jlong tag, jlong lease) {
  const auto ended = run_with_enough_stack([&] {
    return std::bit_cast<Client*>(address)->submit_loss_wait(*std::bit_cast<HeldLease*>(lease),
                                                             static_cast<uint64_t>(tag));
  });
  if (!ended) return nullptr;
  std::string bytes;
  append_outcome(bytes, *ended);
  return copy_to_java(env, bytes);
}

jbyteArray collect(JNIEnv* env, jlong address, jlong wait_ms) {
  const std::chrono::milliseconds wait(wait_ms);
  const auto batch = std::bit_cast<Client*>(address)->collect(wait, kCollectedCountMax);
  std::string bytes = flat::encode(batch.size());
  for (const client::Completed& one : batch) {
    flat::append(bytes, one.tag);
    append_outcome(bytes, one.outcome);
  }
  return copy_to_java(env, bytes);
}

void cancel(JNIEnv*, jlong address, jlong tag) {
  run_with_enough_stack(
      [&] { std::bit_cast<Client*>(address)->cancel(static_cast<uint64_t>(tag)); });
}

void close_client(JNIEnv*, jlong address) { std::bit_cast<Client*>(address)->close(); }

template <class Object>
void destroy(JNIEnv*, jlong address) {
  const std::unique_ptr<Object> owned(std::bit_cast<Object*>(address));
}

jint read_lease_state(JNIEnv*, jlong address) {
  return static_cast<jint>(std::bit_cast<HeldLease*>(address)->state());
}

jlong read_lease_remaining_ns(JNIEnv*, jlong address) {
  return std::bit_cast<HeldLease*>(address)->remaining().count();
}

// Returns 0 for a jar without a number.
jint read_interface(JNIEnv* env, jclass release) {
  jfieldID field = env->GetStaticFieldID(release, "INTERFACE", "I");
  if (field) return env->GetStaticIntField(release, field);
  env->ExceptionClear();
  return 0;
}

// Returns the class whose methods this library is to supply, or null if Java has thrown.
jclass find_native_class(JNIEnv* env) {
  jclass loader = env->FindClass("casbook/NativeLibrary");
  jfieldID field = loader ? env->GetStaticFieldID(loader, "target", "Ljava/lang/Class;") : nullptr;
  return field ? static_cast<jclass>(env->GetStaticObjectField(loader, field)) : nullptr;
}

bool register_methods(JNIEnv* env) {
  const std::array methods{describe<open_client>("open", "([BI)[B"),
                           describe<submit>("submit", "(JJ[BIJ)[B"),
                           describe<collect>("collect", "(JJ)[B"),
                           describe<cancel>("cancel", "(JJ)V"),
                           describe<close_client>("close", "(J)V"),
                           describe<destroy<Client>>("destroy", "(J)V"),
                           describe<read_lease_state>("readLeaseState", "(J)I"),
                           describe<read_lease_remaining_ns>("readLeaseRemainingNs", "(J)J"),
                           describe<destroy<HeldLease>>("destroyLease", "(J)V"),
                           describe<submit_loss_wait>("submitLossWait", "(JJJ)[B")};
  jclass native = find_native_class(env);
  return native &&
         env->RegisterNatives(native, methods.data(), static_cast<jint>(methods.size())) == JNI_OK;
}

}  // namespace

}  // namespace casbook::java

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" JNIEXPORT bool casbook_register_methods(JNIEnv* env) {
  return casbook::java::register_methods(env);
}

JNIEXPORT jint JNI_OnLoad(JavaVM* vm, void*) {
  namespace java = casbook::java;
  JNIEnv* env = nullptr;
  if (vm->GetEnv(reinterpret_cast<void**>(&env), JNI_VERSION_10) != JNI_OK) return JNI_ERR;
  jclass release = env->FindClass("casbook/Release");
  if (!release) return JNI_ERR;
  if (java::read_interface(env, release) != CASBOOK_JAVA_INTERFACE) {
    java::throw_in_java(env, "java/lang/UnsatisfiedLinkError",
                        "the native library of casbook " CASBOOK_VERSION
                        " does not fit this jar. Rebuild the program with the jar of that release");
    return JNI_ERR;
  }
  auto* const register_methods = reinterpret_cast<decltype(&casbook_register_methods)>(
      java::find_in_first_copy("casbook_register_methods"));
  return register_methods && register_methods(env) ? JNI_VERSION_10 : JNI_ERR;
}
