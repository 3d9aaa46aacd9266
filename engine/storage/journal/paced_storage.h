// A storage that is only read, and that asks before each read, so that its user can limit the rate.
// It widens each read to whole, aligned blocks, which a directory takes from the disk itself.
#pragma once

#include <algorithm>
#include <functional>

#include "journal/storage.h"

namespace casbook::journal {

class PacedStorage final : public Storage {
 public:
  // Gets the size of a read before it begins. An error becomes the result of that read.
  using Pace = std::function<Result<void>(uint64_t bytes)>;

  // `storage` must outlive this, and this must outlive the files that it opens.
  PacedStorage(const Storage& storage, Pace pace) : storage_(storage), pace_(std::move(pace)) {}

  Result<std::vector<std::string>> list() const override { return storage_.list(); }
  Result<std::unique_ptr<File>> open(const std::string& name, Access access) const override {
    if (access != Access::read) return Code::read_only;
    auto file = storage_.open(name, access);
    if (!file) return file;
    return std::unique_ptr<File>(std::make_unique<PacedFile>(std::move(*file), pace_));
  }
  std::string describe() const override { return storage_.describe(); }

  Result<std::unique_ptr<File>> create(const std::string&) override { return Code::read_only; }
  Result<void> rename(const std::string&, const std::string&) override { return Code::read_only; }
  Result<void> remove(const std::string&) override { return Code::read_only; }
  Result<void> sync_directory() override { return Code::read_only; }
  Result<std::unique_ptr<IoQueue>> open_queue(uint32_t) override { return Code::read_only; }

 private:
  class PacedFile final : public File {
   public:
    PacedFile(std::unique_ptr<File> file, const Pace& pace) : file_(std::move(file)), pace_(pace) {}

    Result<void> read(uint64_t offset, std::span<std::byte> into) const override {
      if (auto allowed = pace_(into.size()); !allowed) return allowed;
      const uint64_t before = offset % kBlockBytes;
      const uint64_t wide = round_up_to_block(before + into.size());
      const bool is_aligned =
          wide == into.size() && reinterpret_cast<uintptr_t>(into.data()) % kBlockBytes == 0;
      if (is_aligned || into.empty() || offset - before + wide > bytes())
        return file_->read(offset, into);
      const std::unique_ptr<std::byte, Free> blocks(
          static_cast<std::byte*>(std::aligned_alloc(kBlockBytes, wide)));
      if (!blocks) return Code::no_memory;
      if (auto read = file_->read(offset - before, {blocks.get(), wide}); !read) return read;
      std::copy_n(blocks.get() + before, into.size(), into.data());
      return {};
    }
    uint64_t bytes() const override { return file_->bytes(); }
    const std::string& name() const override { return file_->name(); }

    Result<void> write(uint64_t, std::span<const std::byte>) override { return Code::read_only; }
    Result<void> allocate(uint64_t) override { return Code::read_only; }
    Result<void> sync() override { return Code::read_only; }

   private:
    std::unique_ptr<File> file_;
    const Pace& pace_;
  };

  const Storage& storage_;
  const Pace pace_;
};

}  // namespace casbook::journal
