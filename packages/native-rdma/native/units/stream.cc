// These sources are compiled together, because parsing the standard headers takes most of the time of each.
#include "../stream/aes_gcm.cc"
#include "../stream/stream_frame.cc"
#include "../stream/stream_link.cc"
#include "../stream/stream_pool.cc"
#include "../stream/stream_thread.cc"
#include "../binding/addon_stream.cc"
#include "../binding/loop_reader.cc"
