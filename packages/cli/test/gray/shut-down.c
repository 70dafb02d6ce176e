// Stops the ext4 at the given path without writing its journal or its page cache, as xfstests do to test a power cut.
#include <fcntl.h>
#include <stdio.h>
#include <sys/ioctl.h>

#define EXT4_IOC_SHUTDOWN _IOR('X', 125, unsigned)
#define EXT4_GOING_FLAGS_NOLOGFLUSH 2

int main(int count, char **words) {
  unsigned flags = EXT4_GOING_FLAGS_NOLOGFLUSH;
  if (count == 2 && ioctl(open(words[1], O_RDONLY), EXT4_IOC_SHUTDOWN, &flags) == 0) return 0;
  perror("shut-down");
  return 1;
}
