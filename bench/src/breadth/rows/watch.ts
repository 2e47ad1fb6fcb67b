/** The rows of the service Watch. Those with live events include the CPU time of the writes. */
import {
  kvService,
  WatchCreateRequest,
  WatchCreateRequest_FilterType as Filter,
  watchService,
  type WatchRequest,
} from '@kv/proto';
import { call, type Api } from '../api.js';
import { below, bytes } from '../data.js';
import { row, type Custom, type MethodRow } from '../method-rows.js';
import { KEYS } from '../scenes.js';
import { fillOwn, repeat, type Facts, type Stage } from '../stage.js';
import { Tally } from '../tally.js';

export const watchersOf = ({ size }: Facts): number => size / 5;
const FAN_OUT_PUTS = 100;

export const creating = (fields: Partial<WatchCreateRequest>): WatchRequest => ({
  requestUnion: { $case: 'createRequest', value: { ...WatchCreateRequest.create(), ...fields } },
});

/** Sends the requests on one stream, and waits until each has its response. The result waits for events. */
export async function openWatchers(
  api: Api,
  requests: readonly WatchRequest[],
): Promise<(events: number) => Promise<void>> {
  const [responses, events] = [new Tally(), new Tally()];
  let refuse: (error: Error) => void;
  const refused = new Promise((_, reject) => (refuse = reject));
  const stream = api.open(watchService.watch, (response) => {
    const isRefused = response.canceled && (response.created || response.compactRevision > 0n);
    if (isRefused) refuse(new Error(`a watcher was refused: ${response.cancelReason}`));
    else if (response.events.length === 0) responses.add(1);
    else events.add(response.events.length);
  });
  const ended = Promise.race([stream.ended, refused]);
  ended.catch(() => undefined);
  for (const request of requests) stream.send(request);
  await responses.reach(requests.length, ended);
  return (count) => events.reach(count, ended);
}

interface Watching extends Omit<Custom<WatchRequest>, 'drive' | 'scene'> {
  readonly scene?: 'reads';
  readonly write?: (stage: Stage) => Promise<unknown>;
  readonly events?: (facts: Facts) => number;
}

const watching = ({ write, events, ...spec }: Watching): MethodRow =>
  row(watchService.watch, {
    scene: 'empty',
    count: watchersOf,
    ...spec,
    drive: async (stage, api, requests) => {
      const untilEvents = await openWatchers(api, requests);
      await write?.(stage);
      await untilEvents(events?.(stage) ?? 0);
    },
  });

const ownKey = ({ data, prefix }: Facts, n: number): WatchRequest =>
  creating({ key: data.key(prefix, n) });

/** One watcher of a prefix, whose keys are written and then deleted. */
const following = (variant: string, fields: Partial<WatchCreateRequest>, kinds = 2): MethodRow =>
  watching({
    variant,
    count: 1,
    request: ({ prefix }) => creating({ ...below(prefix), ...fields }),
    write: async (stage) => {
      await fillOwn(stage, watchersOf(stage));
      await call(stage.direct, kvService.deleteRange, below(stage.prefix));
    },
    events: (facts) => kinds * watchersOf(facts),
  });

const catchingUp = (variant: string, more: Partial<Watching>, prevKv = false): MethodRow =>
  watching({
    variant,
    scene: 'reads',
    count: 1,
    request: ({ oldRevision }) =>
      creating({ ...below(KEYS), startRevision: oldRevision + 1n, prevKv }),
    events: ({ size }) => size / 2,
    ...more,
  });

const manyCatchingUp: Partial<Watching> = {
  count: watchersOf,
  request: ({ data, oldRevision }, n) =>
    creating({ key: data.key(KEYS, 2 * n), startRevision: oldRevision + 1n }),
  events: watchersOf,
};

export const watchRows: readonly MethodRow[] = [
  following('events of a prefix', {}),
  following('prev_kv and fragment', { prevKv: true, fragment: true }),
  following('without puts', { filters: [Filter.NOPUT] }, 1),
  following('without deletions', { filters: [Filter.NODELETE] }, 1),
  watching({ variant: 'creating watchers of keys', request: ownKey, isEverywhere: true }),
  watching({ variant: 'creating watchers as the first work', request: ownKey, isAlone: true }),
  watching({
    variant: 'creating watchers of prefixes, with progress_notify',
    request: ({ data, prefix }, n) =>
      creating({ ...below(`${prefix}${data.name(n)}/`), progressNotify: true }),
  }),
  watching({
    variant: 'creating and canceling',
    request: ({ data, prefix }, n) => {
      const watchId = BigInt(1 + Math.floor(n / 2));
      return n % 2 === 0
        ? creating({ key: data.key(prefix, n), watchId })
        : { requestUnion: { $case: 'cancelRequest', value: { watchId } } };
    },
  }),
  watching({
    variant: 'progress requests beside many watchers',
    count: (facts) => watchersOf(facts) + 100,
    request: (facts, n) =>
      n < watchersOf(facts)
        ? ownKey(facts, n)
        : { requestUnion: { $case: 'progressRequest', value: {} } },
  }),
  watching({
    variant: 'one event for each watcher',
    request: ownKey,
    write: (stage) => fillOwn(stage, watchersOf(stage)),
    events: watchersOf,
  }),
  watching({
    variant: 'many watchers of one key',
    isEverywhere: true,
    count: ({ size }) => size / 100,
    request: ({ prefix }) => creating({ key: bytes(prefix) }),
    write: ({ direct, data, prefix }) =>
      repeat(FAN_OUT_PUTS, (n) =>
        call(direct, kvService.put, { key: bytes(prefix), value: data.value(n) }),
      ),
    events: ({ size }) => (size / 100) * FAN_OUT_PUTS,
  }),
  catchingUp('catching up', {}),
  catchingUp('catching up with prev_kv', {}, true),
  catchingUp('catching up as the first work', { isAlone: true }),
  catchingUp('many watchers catching up', manyCatchingUp),
  catchingUp('many watchers catching up as the first work', { ...manyCatchingUp, isAlone: true }),
];
