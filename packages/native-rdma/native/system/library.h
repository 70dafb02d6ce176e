#pragma once

#include <string>

namespace dwcp {

// A shared library that is never closed. What was bound from it stays valid until the process ends.
class Library {
 public:
  // A null name stands for what the process itself exports.
  // `rival` is a symbol of the library that Node may export too. Where the library's inner calls cannot be kept from binding to Node's copy,
  // as with musl, only that copy is used, because two versions must not work on the same structures.
  explicit Library(const char* name, const char* rival = nullptr);

  // Converts to a pointer to any function.
  struct Symbol {
    void* address;
    template <class Function>
    operator Function*() const {
      return reinterpret_cast<Function*>(address);
    }
  };

  // The first symbol that is missing makes the library unusable and is named in problem().
  Symbol Find(const char* symbol);
  // Finds `preferred` where there is one, else `symbol`.
  Symbol Find(const char* preferred, const char* symbol);

  // Returns what is missing, or an empty string if the library and every symbol were found.
  const std::string& problem() const { return problem_; }

 private:
  std::string name_;
  std::string problem_;
  void* handle_ = nullptr;
};

}  // namespace dwcp
