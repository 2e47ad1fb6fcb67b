/** This store and ZooKeeper behind one interface, so that the same code loads and measures both. Each has one key with 256 bytes. */
import { PutRequest, RangeRequest, kvService } from '@kv/proto';
import type { Sample } from '../comparison.js';
import { KEY_BYTES, VALUE_BYTES } from '../generators.js';
import { LoadConnection } from '../load-connection.js';
import type { LoadConnectionOptions } from '../load-connection.js';
import { processorMicrosOf } from '../proc.js';
import { framed } from '../rpc-client.js';
import type { Shape } from '../shape.js';
import type { Side } from '../side.js';
import { quantile } from '../statistics.js';
import { create, getData, readNode, setData } from './protocol.js';
import { HOST } from './server.js';
import type { ZooKeeperServer } from './server.js';
import { Session, ask } from './session.js';

export type Verb = 'put' | 'get';

interface Pacing extends Pick<LoadConnectionOptions, 'streams' | 'nextBody' | 'isDue'> {
  readonly onAnswer: (latencyMs: number) => void;
}

interface Pipeline {
  readonly done: Promise<void>;
  resume(): void;
  close(): Promise<void> | void;
}

export interface Contestant {
  readonly name: string;
  readonly pid: number;
  readonly bodies: Readonly<Record<Verb, Uint8Array>>;
  processorMicros(): number;
  connect(verb: Verb, pacing: Pacing): Pipeline;
  /** Returns the key's value, and its version, which rises with every put. */
  read(): Promise<{ readonly data: Uint8Array; readonly version: number }>;
}

const PATH = '/'.padEnd(KEY_BYTES, 'k');
const value = Buffer.alloc(VALUE_BYTES, 'v');

export async function storeContestant(side: Side): Promise<Contestant> {
  const key = Buffer.from(PATH);
  const [put, range] = [PutRequest.create({ key, value }), RangeRequest.create({ key })];
  await side.client.unary(kvService.put, put);
  const { hostname: host, port } = new URL(side.url);
  const paths = { put: kvService.put.path, get: kvService.range.path };
  return {
    name: side.name,
    pid: side.leader.process.pid,
    bodies: {
      put: framed(kvService.put.request.encode(put)),
      get: framed(kvService.range.request.encode(range)),
    },
    processorMicros: () => side.processorMicros(),
    connect: (verb, pacing) =>
      new LoadConnection({ host, port: Number(port), path: paths[verb], ...pacing }),
    read: async () => {
      const [kv] = (await side.client.unary(kvService.range, range)).kvs;
      return { data: kv?.value ?? Buffer.alloc(0), version: Number(kv?.version) };
    },
  };
}

export async function zooKeeperContestant({
  pid,
  port,
}: Pick<ZooKeeperServer, 'pid' | 'port'>): Promise<Contestant> {
  await ask(HOST, port, create(PATH, value));
  return {
    name: 'ZooKeeper',
    pid,
    bodies: { put: setData(PATH, value), get: getData(PATH) },
    processorMicros: () => processorMicrosOf(pid),
    connect: (_, pacing) => new Session({ host: HOST, port, ...pacing }),
    read: async () => readNode(await ask(HOST, port, getData(PATH))),
  };
}

/**
 * Makes at least `count` requests, and rejects unless the key's version rose by exactly the puts. Opening and closing a session are
 * writes in ZooKeeper, so the measurement begins only when every connection has had one response, and ends before they are closed.
 */
export async function load(
  contestant: Contestant,
  verb: Verb,
  { connections, streams }: Shape,
  count: number,
): Promise<Sample> {
  const requests = Math.max(count, connections * streams);
  const latenciesMs = new Float64Array(requests);
  const before = await contestant.read();
  let [connected, begun, answered, startedMs, startedMicros] = [0, 0, 0, 0, 0];
  const onAnswer = (latencyMs: number): void => {
    if (connected === connections) latenciesMs[answered++] = latencyMs;
    else if (++connected === connections) {
      [startedMs, startedMicros] = [performance.now(), contestant.processorMicros()];
      for (const pipeline of pipelines) pipeline.resume();
    }
  };
  const pipelines = Array.from({ length: connections }, () => {
    let isFirst = true;
    const nextBody = (): Uint8Array | undefined => {
      if (isFirst) isFirst = false;
      else if (begun === requests) return undefined;
      else begun += 1;
      return contestant.bodies[verb];
    };
    const isDue = (): boolean => isFirst || connected === connections;
    return contestant.connect(verb, { streams, nextBody, isDue, onAnswer });
  });
  let sample: Sample;
  try {
    await Promise.all(pipelines.map(({ done }) => done));
    sample = {
      perSecond: (answered / (performance.now() - startedMs)) * 1000,
      processorMicros: (contestant.processorMicros() - startedMicros) / answered,
      p50Ms: quantile(latenciesMs, 0.5),
      p99Ms: quantile(latenciesMs, 0.99),
    };
  } finally {
    await Promise.all(pipelines.map(async (pipeline) => pipeline.close()));
  }
  const after = await contestant.read();
  const puts = verb === 'put' ? connections + answered : 0;
  if (after.version - before.version !== puts) {
    throw new Error(
      `${contestant.name}: ${puts} puts were acknowledged, the version rose by ${after.version - before.version}`,
    );
  }
  if (!value.equals(after.data)) throw new Error(`${contestant.name}: the key has a wrong value`);
  return sample;
}
