// Does to another process what a debugger may: it makes single threads stand still, and copies a descriptor. One thread must make all calls
// that hold threads. If it ends, the kernel lets them go.
#pragma once

#ifdef __linux__
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

namespace dwcp {

// A filter of system calls, such as systemd's, may answer such a call by killing the process. So under a filter a child tries it first.
inline bool Survives(void (*call)()) {
  if (prctl(PR_GET_SECCOMP) <= 0) return true;
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_DUMPABLE, 0);
    call();
    _exit(0);
  }
  int status = -1;
  while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  return status == 0;
}

// Tells a thread of the process to stop, and does not wait for that. Returns false if the system forbids it, or has no such thread.
inline bool HoldThread(int process, int thread) {
  static const bool survives = Survives([] { ptrace(PTRACE_SEIZE, 0, nullptr, nullptr); });
  // The end of a first thread is the end of its process, of which its parent must hear and not ReleaseThread.
  if (!survives || thread == process || syscall(SYS_tgkill, process, thread, 0) != 0) return false;
  if (ptrace(PTRACE_SEIZE, thread, nullptr, nullptr) != 0) return false;
  ptrace(PTRACE_INTERRUPT, thread, nullptr, nullptr);
  return true;
}

// Lets a held thread go on. Returns false if it has not stopped yet, and the call must be repeated.
inline bool ReleaseThread(int thread) {
  int status = 0;
  const pid_t found = waitpid(thread, &status, __WALL | WNOHANG);
  if (found == 0) return false;
  if (found < 0 || !WIFSTOPPED(status)) return true;
  // A stop that is no event has taken a signal from the thread, which must get it back.
  const long signal = status >> 16 == 0 ? WSTOPSIG(status) : 0;
  return ptrace(PTRACE_DETACH, thread, nullptr, signal) == 0;
}

// Returns a descriptor of this process for what another has open under `fd`, or -1 if the system forbids that.
inline int BorrowDescriptor(int process, int fd) {
  // Older headers lack these numbers, which are the same on all processors that Node runs on.
  constexpr long kPidfdOpen = 434, kPidfdGetfd = 438;
  static const bool survives = Survives([] { syscall(kPidfdGetfd, syscall(kPidfdOpen, 0, 0), 0, 0); });
  const long other = survives ? syscall(kPidfdOpen, process, 0) : -1;
  if (other < 0) return -1;
  const long copy = syscall(kPidfdGetfd, other, fd, 0);
  close(static_cast<int>(other));
  return static_cast<int>(copy);
}

}  // namespace dwcp
#endif
