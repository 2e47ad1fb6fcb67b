/** Goal: the console stays on one member while that works, and otherwise moves to the best one. Method: a client whose members are a table. */
import { KvError, type CallSettings } from '@kv/client/raw';
import { ResponseHeader, type MethodDescriptor } from '@kv/proto';
import { StatusResponse } from '@kv/proto/maintenance';
import { expect, it } from 'vitest';
import { ChosenMember, readStatus, type Caller } from './chosen-member.js';

const PATIENCE = { suspectAfterMs: 1, timeoutMs: 2 };

const statusWith = (more: Partial<StatusResponse> = {}, clusterId = 1n): StatusResponse =>
  StatusResponse.create({ header: ResponseHeader.create({ clusterId }), leader: 7n, ...more });

type Members = Record<string, StatusResponse | Error>;

function callerOf(members: Members): Caller {
  const call = (_: unknown, __: unknown, { endpoint = '' }: CallSettings): Promise<unknown> => {
    const state = members[endpoint];
    return state instanceof Error ? Promise.reject(state) : Promise.resolve(state);
  };
  return { endpoints: Object.keys(members), call: call as Caller['call'] };
}

const refuse = (): Promise<Caller> => Promise.reject(new Error('no connection'));

it('moves only when its member fails, and then ends the calls to that member', async () => {
  const members: Members = { a: new Error('down'), b: statusWith() };
  const chosen = await ChosenMember.open(callerOf(members), refuse, PATIENCE);
  const { signal } = chosen;
  members['a'] = statusWith();
  await chosen.review();
  expect([chosen.endpoint, signal.aborted]).toEqual(['b', false]);
  members['b'] = new Error('down');
  await chosen.review();
  expect([chosen.endpoint, signal.aborted, chosen.signal.aborted]).toEqual(['a', true, false]);
});

const NO_LEADER = statusWith({ leader: 0n });

it.each<[string, Members, string]>([
  ['leaves a member that is cut off', { a: NO_LEADER, b: NO_LEADER, c: statusWith() }, 'c'],
  ['stays if no member has a leader', { a: NO_LEADER, b: NO_LEADER, c: NO_LEADER }, 'a'],
  ['prefers a voter', { a: new Error('down'), b: statusWith({ isLearner: true }) }, 'c'],
  ['takes a member without a leader', { a: new Error(), b: new Error(), c: NO_LEADER }, 'c'],
  ['never moves to another cluster', { a: new Error('down'), b: statusWith({}, 2n) }, 'c'],
])('%s', async (_, changed, expected) => {
  const members: Members = { a: statusWith(), b: statusWith(), c: statusWith() };
  const chosen = await ChosenMember.open(callerOf(members), refuse, PATIENCE);
  Object.assign(members, changed);
  await chosen.review();
  expect(chosen.endpoint).toBe(expected);
});

it('reaches a last survivor that has stepped aside, and only until a member accepts ordinary clients', async () => {
  const members: Members = { a: statusWith(), b: statusWith() };
  const ordinary = callerOf(members);
  const opened: string[] = [];
  const alone = callerOf({ a: NO_LEADER, b: new Error('frozen') });
  const connectAlone = (endpoint: string): Promise<Caller> => {
    opened.push(endpoint);
    return Promise.resolve(alone);
  };
  const chosen = await ChosenMember.open(ordinary, connectAlone, PATIENCE);
  const { signal } = chosen;
  Object.assign(members, { a: new Error('sent away'), b: new Error('frozen') });
  await chosen.review();
  await chosen.review();
  expect([chosen.endpoint, signal.aborted, opened]).toEqual(['a', true, ['a', 'b']]);
  expect(chosen.client).toBe(alone);
  members['b'] = statusWith();
  await chosen.review();
  expect(chosen.endpoint).toBe('b');
  expect(chosen.client).toBe(ordinary);
});

/** Its members respond only to a call with the long time limit. */
function slowCallerOf(members: Members, limits: unknown[] = []): Caller {
  const { endpoints, call } = callerOf(members);
  return {
    endpoints,
    call: (method, request, settings) => {
      limits.push(settings?.timeoutMs);
      return settings?.timeoutMs === PATIENCE.timeoutMs
        ? call(method, request, settings)
        : Promise.reject(new Error('no response yet'));
    },
  };
}

it('does not wait out the long time limit before it takes a survivor without a leader', async () => {
  const limits: unknown[] = [];
  const ordinary = slowCallerOf({ a: new Error('frozen'), b: new Error('sent away') }, limits);
  const alone = callerOf({ a: new Error('frozen'), b: NO_LEADER });
  const chosen = await ChosenMember.open(ordinary, () => Promise.resolve(alone), PATIENCE);
  expect(chosen.endpoint).toBe('b');
  expect(limits).not.toContain(PATIENCE.timeoutMs);
});

it('keeps the ordinary client of a member that is merely slow', async () => {
  const members = { a: statusWith(), b: new Error('down') };
  const ordinary = slowCallerOf(members);
  const chosen = await ChosenMember.open(
    ordinary,
    () => Promise.resolve(callerOf(members)),
    PATIENCE,
  );
  expect(chosen.client).toBe(ordinary);
});

it('reports the error of the first endpoint if none responds', async () => {
  const members = { a: new Error('first'), b: new Error('second') };
  await expect(ChosenMember.open(callerOf(members), refuse, PATIENCE)).rejects.toThrow('first');
});

it('finds the revision of a member that tells its status only to root', async () => {
  const header = ResponseHeader.create({ memberId: 3n, revision: 9n });
  const call = ({ path }: MethodDescriptor): Promise<unknown> =>
    path.endsWith('/Status')
      ? Promise.reject(new KvError('permissionDenied', 'denied', { outcome: 'definite' }))
      : Promise.resolve({ header });
  const status = await readStatus({ endpoints: ['a'], call: call as Caller['call'] }, {});
  expect(status.header).toEqual(header);
  expect(status.leader).not.toBe(0n);
});
