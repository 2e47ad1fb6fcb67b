/** Finds the field `caller` of a log line. The daemon's bundle replaces this module, because a line of the bundle tells a reader nothing. */

/** Returns the place of the call that lies `depth` frames above the function that calls this one, or undefined if it is unknown. */
export function callerAt(depth: number): string | undefined {
  const holder: { stack?: string } = {};
  const { stackTraceLimit } = Error;
  // Formatting the frames is most of the cost of a line, and an overloaded member logs a warning for every request.
  Error.stackTraceLimit = depth + 1;
  Error.captureStackTrace(holder, callerAt);
  Error.stackTraceLimit = stackTraceLimit;
  return shortPlace(holder.stack?.split('\n')[depth + 1] ?? '');
}

/** Like zap, shortens a frame such as `at run (file:///app/etcd/dist/main.js:33:12)` to the folder and the file: `etcd/main.js:33`. */
export function shortPlace(frame: string): string | undefined {
  const place = /([^(\s]+:\d+):\d+\)?$/.exec(frame)?.[1];
  const parts = place?.split(/[/\\]/).filter((part) => part !== 'dist' && part !== 'src');
  return parts?.slice(-2).join('/');
}
