// Makes single threads of another process stand still, as a debugger does. One thread must make all calls. If it ends, the kernel lets them go.
#pragma once

#ifdef __linux__
#include <sys/prctl.h>
#include <sys/ptrace.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

namespace dwcp {

// A filter of system calls, such as systemd's, may answer ptrace by killing the process. So under a filter a child tries it first.
inline bool SurvivesPtrace() {
  if (prctl(PR_GET_SECCOMP) <= 0) return true;
  const pid_t child = fork();
  if (child == 0) {
    prctl(PR_SET_DUMPABLE, 0);
    ptrace(PTRACE_SEIZE, 0, nullptr, nullptr);
    _exit(0);
  }
  int status = -1;
  while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
  return status == 0;
}

// Tells a thread of the process to stop, and does not wait for that. Returns false if the system forbids it, or has no such thread.
inline bool HoldThread(int process, int thread) {
  static const bool survives = SurvivesPtrace();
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

}  // namespace dwcp
#endif
