/** A preload that gives a daemon a slow disk (`SYNC_DELAY_MS`), a wrong time in its HTTP responses (`CLOCK_SHIFT_MS`), or a full heap (`BALLAST_MIB`). */
import fs from 'node:fs';
import { ServerResponse } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';

const delayMs = Number(process.env.SYNC_DELAY_MS ?? 0);
if (delayMs > 0) {
  const { fdatasync, fdatasyncSync } = fs;
  fs.fdatasync = (descriptor, done) => {
    fdatasync(descriptor, (error) => setTimeout(done, delayMs, error));
  };
  fs.fdatasyncSync = (descriptor) => {
    fdatasyncSync(descriptor);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
  };
  syncBuiltinESMExports();
}

// A test cannot set the system's clock, and Node writes the Date header without consulting the global Date.
const shiftMs = Number(process.env.CLOCK_SHIFT_MS ?? 0);
if (shiftMs !== 0) {
  const { writeHead } = ServerResponse.prototype;
  ServerResponse.prototype.writeHead = function (...args) {
    this.setHeader('Date', new Date(Date.now() + shiftMs).toUTCString());
    return writeHead.apply(this, args);
  };
}

// The member measures its heap after a full collection, so the ballast comes on a signal, once it is running. This needs --expose-gc.
const ballastMib = Number(process.env.BALLAST_MIB ?? 0);
if (ballastMib > 0) {
  process.on('SIGUSR2', () => {
    globalThis.ballast = Array.from({ length: ballastMib }, () => new Array(2 ** 17).fill(0.5));
    globalThis.gc();
  });
}
