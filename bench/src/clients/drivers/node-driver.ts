/** What the drivers in Node share: the job, the output and the schedule of requests. */
import { observed, observeRequest } from '../protocol.js';
import type { DriverJob, Observation, Session } from '../protocol.js';

export type Report = (kind: Observation['kind'], error?: unknown) => void;

export interface Library {
  /** Returns the put and the get of a new client. */
  readonly connect: (urls: readonly string[]) => Promise<readonly (() => Promise<unknown>)[]>;
  readonly startSession: (session: Session, report: Report) => Promise<void>;
}

export const job = JSON.parse(process.argv[2] ?? '') as DriverJob;

function print(observation: Observation): void {
  process.stdout.write(`${JSON.stringify(observation)}\n`);
}

export async function drive({ connect, startSession }: Library): Promise<void> {
  process.stdin.resume().on('end', () => process.exit(0));
  for (const { route, urls, intervalMs, sessions } of job.instances) {
    for (const [session, each] of sessions.entries()) {
      await startSession(each, (kind, error) => {
        print(
          observed(route, kind, { session, error: error instanceof Error ? error.message : '' }),
        );
      });
    }
    for (const request of await connect(urls)) {
      const send = (): void => void observeRequest(route, request).then(print);
      setInterval(() => setTimeout(send, Math.random() * intervalMs), intervalMs);
    }
  }
}
