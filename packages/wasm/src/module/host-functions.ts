// The functions that a module may import, with their signatures (docs/internals/wasm-abi.md).

/** A module with this export sets its timers by `now`, so its time of day may go back. */
export const STEADY_EXPORT = 'steadyTimers'
export const WASI_MODULE = 'wasi_snapshot_preview1'
/** How much of a line counts that a program logs. */
export const MAX_LOG_BYTES = 4096

/** What every version of DWCP offers in the module `dwcp`. */
export const FIRST_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ['now', '->f64'],
  ['random', '->f64'],
  ['receive', 'i32,i32->i32'],
  ['reply', 'i32,i32->'],
  ['log', 'i32,i32->'],
  ['wake', 'f64->'],
])

export const DWCP_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ...FIRST_FUNCTIONS,
  ['hold', '->i32'],
  ['answer', 'i32,i32,i32->'],
  ['fail', 'i32,i32->'],
  ['note', 'i32,i32->'],
  ['sleep', 'f64->'],
  ['crypto', 'i32,i32->i32'],
])

/** These return `NOSYS` whatever they are given, so only their result is checked. */
const UNSUPPORTED = `clock_res_get fd_advise fd_allocate fd_close fd_datasync fd_fdstat_get fd_fdstat_set_flags fd_fdstat_set_rights
  fd_filestat_get fd_filestat_set_size fd_filestat_set_times fd_pread fd_prestat_dir_name fd_pwrite fd_read fd_readdir fd_renumber fd_seek
  fd_sync fd_tell path_create_directory path_filestat_get path_filestat_set_times path_link path_open path_readlink path_remove_directory
  path_rename path_symlink path_unlink_file proc_raise sock_accept sock_recv sock_send sock_shutdown`
export const ANY_PARAMETERS = '…'

/** All of WASI preview 1. */
export const WASI_FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ['args_get', 'i32,i32->i32'],
  ['args_sizes_get', 'i32,i32->i32'],
  ['environ_get', 'i32,i32->i32'],
  ['environ_sizes_get', 'i32,i32->i32'],
  ['clock_time_get', 'i32,i64,i32->i32'],
  ['random_get', 'i32,i32->i32'],
  ['fd_write', 'i32,i32,i32,i32->i32'],
  ['fd_prestat_get', 'i32,i32->i32'],
  ['sched_yield', '->i32'],
  ['poll_oneoff', 'i32,i32,i32,i32->i32'],
  ['proc_exit', 'i32->'],
  ...UNSUPPORTED.split(/\s+/).map((name) => [name, `${ANY_PARAMETERS}->i32`] as const),
])
