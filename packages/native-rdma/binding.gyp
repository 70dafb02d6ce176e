{
  "targets": [
    {
      "target_name": "dwcp_native",
      "sources": [
        "native/binding/addon.cc",
        "native/binding/addon_writer.cc",
        "native/binding/job.cc",
        "native/compression/dictionary.cc",
        "native/compression/lz4.cc",
        "native/compression/zstd.cc",
        "native/delta/delta_apply.cc",
        "native/delta/delta_index.cc",
        "native/delta/delta_match.cc",
        "native/delta/delta_reference.cc",
        "native/delta/delta_worth.cc",
        "native/hash/blake3.cc",
        "native/hash/chunk.cc",
        "native/hash/hash.cc",
        "native/stream/socket.cc",
        "native/system/allocate.cc",
        "native/system/kernel_sync.cc",
        "native/system/library.cc",
        "native/system/scratch.cc",
        "native/system/threads.cc",
        "native/units/fabric.cc",
        "native/units/pages.cc",
        "native/units/pipe.cc",
        "native/units/stream.cc"
      ],
      "include_dirs": ["<!(node -p \"require('node-addon-api').include_dir\")"],
      "defines": [
        "NAPI_VERSION=9",
        "NAPI_DISABLE_CPP_EXCEPTIONS",
        "NODE_ADDON_API_DISABLE_DEPRECATED",
        "NODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS"
      ],
      "cflags_cc": ["-std=c++20", "-O2", "-Wall", "-Wextra", "-fvisibility=hidden"],
      "conditions": [["OS=='linux'", { "ldflags": ["-Wl,-z,nodelete"], "libraries": ["-ldl"] }]],
      "xcode_settings": { "CLANG_CXX_LANGUAGE_STANDARD": "c++20", "GCC_ENABLE_CPP_EXCEPTIONS": "NO" }
    }
  ]
}
