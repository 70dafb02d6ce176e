// Preloaded into a node and all that it starts, QEMU included. It injects the faults that the file GRAY_SWITCHES asks for, which
// faulty-host.ts writes. Faults of the disk apply only to files below GRAY_DIRECTORY.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define REAL(name) ({ static typeof(name) *real; real ?: (real = dlsym(RTLD_NEXT, #name)); })
#define FREEZE_SIGNAL 40
#define MAX_WORKERS 64
#define WORKER_STACK_BYTES (32 << 20)

// The same order as in faulty-host.ts. `hits` counts how often a fault has taken effect.
static struct { atomic_int hits, syncs_hang, writes_hang, sync_ms, fails_once, skips_syncs, workers_freeze, clock_s, read_ms; } none, *on = &none;
static const char *directory;
static int is_node;

__attribute__((constructor)) static void begin(void) {
  const char *path = getenv("GRAY_SWITCHES");
  directory = getenv("GRAY_DIRECTORY");
  int file = open(path, O_RDWR);
  void *mapped = mmap(NULL, sizeof none, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) abort();
  close(file);
  on = mapped;
  is_node = strncmp(program_invocation_short_name, "qemu", 4) != 0;
  // QEMU outlives its node, so the lab learns of each process from this list.
  char list[4096];
  snprintf(list, sizeof list, "%s.pids", path);
  file = open(list, O_WRONLY | O_APPEND);
  dprintf(file, "%d\n", getpid());
  close(file);
}

static void rest(int ms) {
  struct timespec left = {ms / 1000, ms % 1000 * 1000000L};
  while (nanosleep(&left, &left) != 0) continue;
}

static int is_ours(int file) {
  char link[32], path[4096] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  size_t length = strlen(directory);
  return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, directory, length) == 0 && (path[length] == '/' || path[length] == 0);
}

// The disk.

// The addon is loaded with RTLD_DEEPBIND, which would bind it to libc past this library.
void *dlopen(const char *path, int flags) { return REAL(dlopen)(path, path && strstr(path, ".node") ? flags & ~RTLD_DEEPBIND : flags); }

static int is_sync_faulty(int file) { return (on->syncs_hang || on->sync_ms || on->fails_once || on->skips_syncs) && is_ours(file); }

static void delay_sync(void) {
  rest(on->sync_ms);
  while (on->syncs_hang) rest(20);
}

static int sync_by(int (*real)(int), int file) {
  if (!is_sync_faulty(file)) return real(file);
  on->hits++;
  if (atomic_exchange(&on->fails_once, 0)) return errno = EIO, -1;
  delay_sync();
  return on->skips_syncs ? 0 : real(file);
}

int fsync(int file) { return sync_by(REAL(fsync), file); }
int fdatasync(int file) { return sync_by(REAL(fdatasync), file); }

// The addon leaves small syncs to the kernel by io_submit, which returns at once. So a thread submits such a sync late.
struct late_sync { long context; struct iocb request; };
static atomic_long failing_context;

static void *submit_late(void *argument) {
  struct late_sync *late = argument;
  struct iocb *request = &late->request;
  delay_sync();
  int file = request->aio_fildes;
  // An empty write completes as a sync does.
  if (on->skips_syncs) request->aio_lio_opcode = IOCB_CMD_PWRITE;
  if (REAL(syscall)(SYS_io_submit, late->context, 1, &request) != 1) abort();
  close(file);
  free(late);
  return NULL;
}

long syscall(long number, ...) {
  long word[6];
  va_list words;
  va_start(words, number);
  for (int at = 0; at < 6; at++) word[at] = va_arg(words, long);
  va_end(words);
  struct iocb *request = number == SYS_io_submit && word[1] == 1 ? *(struct iocb **)word[2] : NULL;
  if (request && request->aio_lio_opcode == IOCB_CMD_FDSYNC && is_sync_faulty(request->aio_fildes)) {
    on->hits++;
    if (atomic_exchange(&on->fails_once, 0)) failing_context = word[0];
    struct late_sync *late = malloc(sizeof *late);
    *late = (struct late_sync){word[0], *request};
    late->request.aio_fildes = fcntl(request->aio_fildes, F_DUPFD_CLOEXEC, 0);
    pthread_t thread;
    if (REAL(pthread_create)(&thread, NULL, submit_late, late) != 0) abort();
    pthread_detach(thread);
    return 1;
  }
  long result = REAL(syscall)(number, word[0], word[1], word[2], word[3], word[4], word[5]);
  if (number == SYS_io_getevents && result == 1 && failing_context == word[0]) {
    failing_context = 0;
    ((struct io_event *)word[3])->res = -EIO;
  }
  return result;
}

static void delay_write(int file) {
  if (!on->writes_hang || !is_ours(file)) return;
  on->hits++;
  while (on->writes_hang) rest(20);
}

ssize_t write(int file, const void *data, size_t size) { return delay_write(file), REAL(write)(file, data, size); }
ssize_t writev(int file, const struct iovec *parts, int count) { return delay_write(file), REAL(writev)(file, parts, count); }
ssize_t pwrite(int file, const void *data, size_t size, off_t at) { return delay_write(file), REAL(pwrite)(file, data, size, at); }
ssize_t pwrite64(int file, const void *data, size_t size, off64_t at) { return delay_write(file), REAL(pwrite64)(file, data, size, at); }
ssize_t pwritev(int file, const struct iovec *parts, int count, off_t at) { return delay_write(file), REAL(pwritev)(file, parts, count, at); }
ssize_t pwritev64(int file, const struct iovec *parts, int count, off64_t at) { return delay_write(file), REAL(pwritev64)(file, parts, count, at); }

// The addon's threads read references by these calls. The page cache then seems to have nothing.
static int are_reads_slow(int file) { return on->read_ms && is_node && is_ours(file); }

ssize_t preadv64v2(int file, const struct iovec *parts, int count, off64_t at, int flags) {
  return are_reads_slow(file) ? (errno = EAGAIN, -1) : REAL(preadv64v2)(file, parts, count, at, flags);
}

ssize_t preadv64(int file, const struct iovec *parts, int count, off64_t at) {
  if (are_reads_slow(file)) on->hits++, rest(on->read_ms);
  return REAL(preadv64)(file, parts, count, at);
}

// The time of day. QEMU keeps the true one, because it hands the kernel deadlines by that clock.

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = REAL(clock_gettime)(clock, now);
  if (on->clock_s && is_node && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += on->clock_s, on->hits++;
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  int result = REAL(gettimeofday)(now, zone);
  if (on->clock_s && is_node) now->tv_sec += on->clock_s, on->hits++;
  return result;
}

time_t time(time_t *copy) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (copy) *copy = now.tv_sec;
  return now.tv_sec;
}

// The workers of programs. Node 20 names no thread, so they are told by their stacks, which are larger than any other.

static atomic_int workers[MAX_WORKERS];
struct start { void *(*run)(void *); void *argument; };

// The lab signals the process, which passes the signal on to each worker.
static void freeze(int signal, siginfo_t *info, void *context) {
  int former = errno;
  if (info->si_code == SI_TKILL) {
    on->hits++;
    while (on->workers_freeze) rest(20);
  } else {
    for (int at = 0; at < MAX_WORKERS; at++)
      if (workers[at]) tgkill(getpid(), workers[at], signal);
  }
  errno = former;
}

static void *run_worker(void *argument) {
  struct start start = *(struct start *)argument;
  free(argument);
  int at = 0;
  for (int empty = 0; !atomic_compare_exchange_strong(&workers[at], &empty, gettid()); empty = 0)
    if (++at == MAX_WORKERS) abort();
  void *result = start.run(start.argument);
  workers[at] = 0;
  return result;
}

int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *argument) {
  size_t stack_bytes = 0;
  if (attributes) pthread_attr_getstacksize(attributes, &stack_bytes);
  if (is_node) sigaction(FREEZE_SIGNAL, &(struct sigaction){.sa_sigaction = freeze, .sa_flags = SA_SIGINFO | SA_RESTART}, NULL);
  if (!is_node || stack_bytes < WORKER_STACK_BYTES) return REAL(pthread_create)(thread, attributes, run, argument);
  struct start *start = malloc(sizeof *start);
  *start = (struct start){run, argument};
  return REAL(pthread_create)(thread, attributes, run_worker, start);
}
