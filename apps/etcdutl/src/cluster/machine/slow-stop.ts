/** Explains why a command waits for a member to exit. */
import { systemClock, type Clock } from '@kv/base';
import type { Print } from './machine.js';

/** A healthy member exits within a few seconds, unless it saves the index of millions of keys. */
const USUAL_STOP_MS = 10_000;
/** By then, systemd and our supervisor have killed it. */
const KILLED_MS = 100_000;

/** Resolves like `work`, which stops the member or restarts it. */
export async function explainingSlowStop(
  name: string,
  work: Promise<void>,
  print: Print,
  clock: Pick<Clock, 'after'> = systemClock,
): Promise<void> {
  const timer = clock.after(USUAL_STOP_MS, () => {
    print(
      `${name} is still stopping. It may be waiting for a stalled disk, as its log would say. It is killed if it has not exited after 90 s, which loses no acknowledged write.`,
    );
  });
  const killed = clock.after(KILLED_MS, () => {
    print(
      `${name} was killed, but the kernel cannot end a process that waits for its disk. Repair the disk, or restart the machine.`,
    );
  });
  try {
    await work;
  } finally {
    timer.cancel();
    killed.cancel();
  }
}
