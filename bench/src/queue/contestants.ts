/** Our queue and BullMQ behind one interface. Both delete a job when it is completed, and both clients run in this process. */
import { randomBytes } from 'node:crypto';
import { Client, prefix } from '@kv/client';
import { processorMicrosOf } from '../proc.js';
import type { Side } from '../side.js';
import { HOST, type RedisServer } from './redis.js';

export interface Workers {
  /** Resolves when the completions of all jobs that were started are committed. */
  close(): Promise<void>;
}

/** A new, empty queue. Disposing of it deletes its jobs. */
export interface JobQueue extends AsyncDisposable {
  add(): Promise<unknown>;
  /** The value of each job has about `valueBytes` bytes. */
  fill(jobCount: number, valueBytes?: number): Promise<unknown>;
  /** Connects the workers. The result starts them. */
  connect(workerCount: number, concurrency: number, handler: () => void): Promise<() => Workers>;
  /** The number of jobs that are not completed. */
  size(): Promise<number>;
  /** How many requests the workers have sent, if that is known. */
  readonly requestCount: number;
}

export interface Contestant {
  readonly name: string;
  readonly pid: number;
  processorMicros(): number;
  open(): Promise<JobQueue>;
}

let queueCount = 0;

/** The text is random, so that no side gains by compressing it. */
function dataOf(valueBytes: number): object {
  return valueBytes === 0 ? {} : { text: randomBytes(0.75 * valueBytes).toString('base64') };
}

export function queueContestant(side: Side): Contestant {
  const endpoints = [side.endpoint];
  const open = async (): Promise<JobQueue> => {
    const name = `queue-${queueCount++}`;
    const producer = await Client.open({ endpoints });
    const clients = [producer];
    const queue = producer.queue(name);
    let requestCount = 0;
    const hooks = { onRequest: (): unknown => (requestCount += 1) };
    return {
      add: () => queue.add('{}'),
      fill: (length, valueBytes = 0) => {
        const value = JSON.stringify(dataOf(valueBytes));
        return queue.addMany(Array.from({ length }, () => ({ value })));
      },
      connect: async (length, concurrency, handler) => {
        const own = await Promise.all(
          Array.from({ length }, () => Client.open({ endpoints, hooks })),
        );
        clients.push(...own);
        await Promise.all(own.map((client) => client.kv.count(name)));
        requestCount = 0;
        return () => {
          const workers = own.map((client) => client.queue(name).work(handler, { concurrency }));
          return {
            close: () => Promise.all(workers.map((worker) => worker.close())).then(() => undefined),
          };
        };
      },
      size: () => queue.size(),
      get requestCount() {
        return requestCount;
      },
      [Symbol.asyncDispose]: async () => {
        await producer.kv.delete(prefix(`${name}/`));
        await Promise.all(clients.map((client) => client.close()));
      },
    };
  };
  return {
    name: side.name,
    pid: side.leader.process.pid,
    processorMicros: () => side.processorMicros(),
    open,
  };
}

const BULK_JOBS = 1_000;

export async function bullContestant(server: RedisServer): Promise<Contestant> {
  const { Queue, Worker } = await import('bullmq');
  const connection = { host: HOST, port: server.port };
  const open = async (): Promise<JobQueue> => {
    const name = `queue-${queueCount++}`;
    const queue = new Queue(name, { connection, defaultJobOptions: { removeOnComplete: true } });
    await queue.waitUntilReady();
    const closing: Promise<void>[] = [];
    return {
      add: () => queue.add('job', {}),
      fill: async (jobCount, valueBytes = 0) => {
        const data = dataOf(valueBytes);
        for (let left = jobCount; left > 0; left -= BULK_JOBS) {
          const length = Math.min(left, BULK_JOBS);
          await queue.addBulk(Array.from({ length }, () => ({ name: 'job', data })));
        }
      },
      connect: async (length, concurrency, handler) => {
        let openCount = 0;
        let onSettled = (): void => undefined;
        const run = (): Promise<void> => {
          openCount += 1;
          handler();
          return Promise.resolve();
        };
        const workers = Array.from(
          { length },
          () => new Worker(name, run, { connection, concurrency, autorun: false }),
        );
        await Promise.all(workers.map((worker) => worker.waitUntilReady()));
        return () => {
          for (const worker of workers) {
            worker.on('completed', () => {
              if (--openCount === 0) onSettled();
            });
            closing.push(worker.run());
          }
          // BullMQ's own `close` also waits for its connections, which is no part of a job.
          const close = async (): Promise<void> => {
            if (openCount > 0) await new Promise<void>((resolve) => (onSettled = resolve));
            closing.push(...workers.map((worker) => worker.close()));
          };
          return { close };
        };
      },
      size: () => queue.getJobCountByTypes('waiting', 'active', 'failed'),
      requestCount: NaN,
      [Symbol.asyncDispose]: async () => {
        await Promise.all(closing);
        await queue.obliterate({ force: true });
        await queue.close();
      },
    };
  };
  return {
    name: 'BullMQ',
    pid: server.pid,
    processorMicros: () => processorMicrosOf(server.pid),
    open,
  };
}
