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

  // Binds `symbol`; the first one that is missing makes the library unusable and is named in problem().
  template <class Function>
  void Bind(Function*& function, const char* symbol) {
    function = reinterpret_cast<Function*>(Find(symbol));
  }

  // Binds `preferred` where there is one, else `symbol`.
  template <class Function>
  void Bind(Function*& function, const char* preferred, const char* symbol) {
    function = reinterpret_cast<Function*>(Has(preferred) ? Find(preferred) : Find(symbol));
  }

  // Returns what is missing, or an empty string if the library and every symbol were found.
  const std::string& problem() const { return problem_; }

 private:
  bool Has(const char* symbol) const;
  void* Find(const char* symbol);

  std::string name_;
  std::string problem_;
  void* handle_ = nullptr;
};

}  // namespace dwcp
