// The only program of the guest. It keeps writing to its memory and its disk, and answers one letter on each connection with JSON.
// Write number n goes to place n modulo the count of places, and its bytes follow from n. So two counters say what each byte must be.
#define _GNU_SOURCE
#include <cpuid.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { PORT = 7000, PAGE_BYTES = 4096, WORDS = PAGE_BYTES / 8, PAGES = 2048, BLOCKS = 64, TICK_MS = 500, PAGES_EACH_TICK = 16 };
typedef uint64_t Page[WORDS];

static _Alignas(PAGE_BYTES) Page memory[PAGES], block;
static uint64_t pages, blocks;
static int disk;

static void require(int holds, const char *what) {
  if (holds) return;
  perror(what);
  exit(1);
}

static void fill(Page page, uint64_t number) {
  for (int word = 0; word < WORDS; word++) page[word] = number + word * (number + 1) * 0x9e3779b97f4a7c15;
}

static int differs(const Page page, uint64_t number) {
  Page expected;
  fill(expected, number);
  return memcmp(page, expected, PAGE_BYTES) != 0;
}

static void write_pages(int count) {
  for (; count > 0; count--, pages++) fill(memory[pages % PAGES], pages);
}

static void write_block(void) {
  fill(block, blocks);
  require(pwrite(disk, block, PAGE_BYTES, blocks % BLOCKS * PAGE_BYTES) == PAGE_BYTES, "write");
  blocks++;
}

static int read_block(uint64_t number) { return pread(disk, block, PAGE_BYTES, number % BLOCKS * PAGE_BYTES) == PAGE_BYTES; }

static double now_ms(clockid_t clock) {
  struct timespec now;
  clock_gettime(clock, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static void tell_state(int client, uint64_t found) {
  int wrong_pages = 0, wrong_blocks = 0;
  for (uint64_t number = pages - PAGES; number < pages; number++) wrong_pages += differs(memory[number % PAGES], number);
  for (uint64_t number = blocks - BLOCKS; number < blocks; number++) wrong_blocks += !read_block(number) || differs(block, number);
  unsigned leaf, name[4] = {0};
  __cpuid(0x40000000, leaf, name[0], name[1], name[2]);
  dprintf(client, "{\"hypervisor\":\"%s\",\"hasAvx2\":%d,\"foundBlocks\":%lu,\"pages\":%lu,\"blocks\":%lu,\"wrongPages\":%d,\"wrongBlocks\":%d}\n",
          (char *)name, !!__builtin_cpu_supports("avx2"), found, pages, blocks, wrong_pages, wrong_blocks);
}

int main(void) {
  // No cache of the guest can hide what the disk has.
  disk = open("/data", O_RDWR | O_CREAT | O_DIRECT | O_DSYNC, 0600);
  require(disk >= 0, "open");
  for (int number = 0; number < BLOCKS && read_block(number); number++)
    if (block[0] >= blocks) blocks = block[0] + 1;
  const uint64_t found = blocks;
  while (blocks < BLOCKS) write_block();
  sync();
  write_pages(PAGES);

  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(PORT)};
  struct pollfd server = {.fd = socket(AF_INET, SOCK_STREAM, 0), .events = POLLIN};
  require(bind(server.fd, (struct sockaddr *)&address, sizeof address) == 0 && listen(server.fd, 8) == 0, "listen");
  puts("ready");
  fflush(stdout);
  int is_busy = 0;
  // Bounded by the life of the machine.
  for (double due_ms = 0;;) {
    write_pages(is_busy ? PAGES / 8 : PAGES_EACH_TICK);
    if (now_ms(CLOCK_MONOTONIC) >= due_ms) write_block(), due_ms = now_ms(CLOCK_MONOTONIC) + TICK_MS;
    if (poll(&server, 1, is_busy ? 0 : TICK_MS) <= 0) continue;
    const int client = accept(server.fd, NULL, NULL);
    // The letters are s for the state, b to write memory as fast as it can, i to idle again, and t for nothing but the time.
    char letter = 0;
    if (read(client, &letter, 1) == 1 && letter == 's') tell_state(client, found);
    else dprintf(client, "{\"realMs\":%.1f,\"monotonicMs\":%.1f}\n", now_ms(CLOCK_REALTIME), now_ms(CLOCK_MONOTONIC));
    if (letter == 'b' || letter == 'i') is_busy = letter == 'b';
    close(client);
  }
}
