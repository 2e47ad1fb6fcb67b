/** The longest pauses of one member with many keys: while they are loaded, and under steady puts while it maintains its store. */
import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { BIN, freePort, ROOT } from '@kv/harness';
import { fillByTxns, loadByPuts, putSteadily } from '../loader.js';
import { compact, defragment, measureSpace, readSnapshot } from '../maintenance.js';
import { Side } from '../side.js';
import type { Pauses } from './probe.js';

export interface PausePlan {
  readonly keys: number;
  readonly putsPerSecond: number;
  /** The first of three. The default is free ports. */
  readonly firstPort?: number;
}

export interface Phase extends Readonly<Pauses> {
  readonly name: string;
  readonly durationMs: number;
  readonly slowestPutMs: number;
}

const LOAD_SHAPE = { connections: 10, streams: 10 };
/** This part of the keys is written twice, so that compaction and defragmentation have work. */
const OVERWRITTEN_PART = 0.2;
const AFTER_START_MS = 3000;

export async function* measurePauses(plan: PausePlan): AsyncGenerator<Phase, void> {
  const { keys, putsPerSecond, firstPort } = plan;
  const probePort = firstPort === undefined ? await freePort() : firstPort + 2;
  const probe = pathToFileURL(join(ROOT, 'bench', 'dist', 'pauses', 'probe.js'));
  await using side = new Side({
    name: 'ours',
    executable: join(BIN, 'etcd'),
    members: 1,
    firstPort,
    env: { NODE_OPTIONS: `--import=${probe.href}`, KV_PROBE_PORT: String(probePort) },
  });
  const takePauses = async (): Promise<Pauses> =>
    (await json(connect(probePort, '127.0.0.1'))) as Pauses;
  const phase = async (name: string, put: () => Promise<number>): Promise<Phase> => {
    await takePauses();
    const startedMs = performance.now();
    const slowestPutMs = await put();
    return {
      name,
      slowestPutMs,
      durationMs: performance.now() - startedMs,
      ...(await takePauses()),
    };
  };
  const during = (name: string, work: (side: Side) => Promise<void>): Promise<Phase> =>
    phase(name, () => putSteadily(side, keys, putsPerSecond, () => work(side)));

  await side.start();
  yield await phase('load', async () => (await loadByPuts(side, keys, LOAD_SHAPE)).maxMs);
  await side.stop();
  const startMs = await side.start();
  yield { ...(await during('restart', () => delay(AFTER_START_MS))), durationMs: startMs };
  yield await during('snapshot', readSnapshot);
  yield await during('space for top', measureSpace);
  await fillByTxns(side, 0, Math.ceil(keys * OVERWRITTEN_PART));
  yield await during('compaction', compact);
  yield await during('defragmentation', defragment);
}
