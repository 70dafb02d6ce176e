// These sources are compiled together, because parsing the standard headers takes most of the time of each.
#include "../pipe/connection.cc"
#include "../pipe/lane.cc"
#include "../pipe/memory_ends.cc"
#include "../pipe/nbd_ends.cc"
#include "../pipe/pipe.cc"
#include "../pipe/qemu_ends.cc"
#include "../pipe/stored_files.cc"
#include "../binding/addon_pipe.cc"
