// Preloaded into a command, this sends a signal at an exact point of its work: after the first call of a function of `node:fs` on a path
// that matches. `SIGNAL_AT` has the settings as JSON.
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const { call, pattern, signal, toParent, withoutJanitor } = JSON.parse(process.env.SIGNAL_AT);

const real = fs[call];
let isSent = false;
fs[call] = (path, ...rest) => {
  const result = real(path, ...rest);
  if (!isSent && new RegExp(pattern).test(String(path))) {
    isSent = true;
    process.kill(toParent ? process.ppid : process.pid, signal);
  }
  return result;
};

// This is what happens when a whole container is killed.
if (withoutJanitor) {
  const { spawn } = childProcess;
  childProcess.spawn = (program, _, options) => spawn(program, ['--eval', ''], options);
}
syncBuiltinESMExports();
