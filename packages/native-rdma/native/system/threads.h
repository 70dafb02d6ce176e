#pragma once

#include <pthread.h>

#include <functional>

namespace dwcp {

// Runs `work` on a new thread, which is detached unless `joinable` is given. Returns 0 or the system's error number. std::thread would
// throw if the system has no thread left, and the addon is built without exceptions.
int StartThread(std::function<void()> work, pthread_t* joinable = nullptr);

// Runs `work` at a lower priority, and returns when it is done. Each calling thread has a companion thread for this. It can't lower its own
// priority, because threads of libuv's pool serve the file system too, and raising a priority again takes a privilege. If the system has no
// thread left, `work` runs on the calling thread.
void RunInBackground(const std::function<void()>& work);

// The next two change how the kernel schedules the calling thread from now on. Call them only on threads of this library, because
// raising a priority again takes a privilege. Linux 6.12 and later apply all of it. Nothing changes if the application has chosen a policy
// of its own.

// Lets threads that wake up on the same core run at once, and not only at the next tick. Beside threads that stay busy, this one keeps its
// usual share.
void GiveWay();
// Does what GiveWay does, and also leaves this thread only a third of the share of a thread that stays busy.
void RunBehindOthers();

// A thread that gives way should call this after some hundred microseconds of work. Linux decides who runs next when a thread sleeps or
// wakes up, and otherwise only at the next tick, up to 4 ms later.
void LetOthersRun();

}  // namespace dwcp
