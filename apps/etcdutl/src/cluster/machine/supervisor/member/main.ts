/**
 * Runs the daemon, whose path is the first argument, until standard input closes. The supervisor holds the other end, so no member outlives
 * it, even if it is killed. This is also the only clean way to stop a child on Windows, where every signal acts like a crash.
 */
import { pathToFileURL } from 'node:url';

process.stdin.resume().once('close', () => {
  // Until the daemon has installed its handler, it has nothing to finish.
  if (!process.emit('SIGTERM', 'SIGTERM')) process.exit(0);
});

process.argv.splice(1, 1);
await import(pathToFileURL(process.argv[1] ?? '').href);
