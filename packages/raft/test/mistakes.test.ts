/** Goal: an application's mistake gets an error, and never makes replicas differ. Method: examples, and seeded wrong calls on a group. */
import { makeMistakes, randomFrom } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { decodeMessage, encodeMessage } from '../src/codec.js';
import { MemoryStorage, RawNode, toIndex, toTerm, type MsgApp } from '../src/index.js';
import { confOf, entryOf, id, TestCluster } from './support/cluster.js';

const context = new Uint8Array();
const peersOf = (...ids: number[]) => ids.map((one) => ({ id: id(one), context }));
const newNode = (): RawNode => new RawNode({ id: id(1) }, new MemoryStorage(), () => 0);
const append: MsgApp = {
  type: 'MsgApp',
  from: id(2),
  to: id(1),
  term: toTerm(1),
  index: toIndex(0),
  logTerm: toTerm(0),
  commit: toIndex(0),
  entries: [entryOf(1, 1, 'a')],
};

it('refuses a whole batch that has text in place of bytes', () => {
  const { node } = new TestCluster(1).elect(1);
  expect(() => node.propose([context, 'blue' as never])).toThrow(/batch must be a Uint8Array/);
  expect(node.hasReady()).toBe(false);
});

it('lets the application reuse its buffer', () => {
  const cluster = new TestCluster(3);
  const leader = cluster.elect(1);
  const buffer = Buffer.from('blue');
  leader.node.propose([buffer]);
  leader.node.readIndex(buffer);
  buffer.fill(0);
  cluster.settle();
  expect(cluster.member(2).applied.at(-1)?.data).toEqual(Buffer.from('blue'));
  expect(leader.readStates[0]?.context).toEqual(Buffer.from('blue'));
});

it('tells a joiner that it should not have bootstrapped', () => {
  const cluster = new TestCluster(3, { confState: confOf() });
  for (const { node } of cluster.members) node.bootstrap(peersOf(1, 2, 3));
  cluster.settle();
  const leader = cluster.elect(1);
  cluster.add(4, { confState: confOf() }).node.bootstrap(peersOf(1, 2, 3, 4));
  leader.node.proposeConfChange({ type: 'addNode', nodeId: id(4), id: 0n, context });
  expect(() => {
    cluster.settle();
  }).toThrow(/do not call bootstrap/);
});

it('refuses a second bootstrap, and an advance before the entries are stored', () => {
  const node = newNode();
  node.bootstrap(peersOf(1));
  expect(() => {
    node.bootstrap(peersOf(1));
  }).toThrow(/storage without entries/);
  node.ready();
  expect(() => {
    node.advance();
  }).toThrow(/appended to the storage before advance/);
});

it("drops a peer's entry without a term, which no log could store", () => {
  expect(() => newNode().step({ ...append, entries: [entryOf(0, 1)] })).toThrow(
    expect.objectContaining({ code: 'invalidMessage' }),
  );
});

it('finishes its work when the observer throws, and reports that at the next tick', () => {
  const observer = (): void => {
    throw new Error('observer');
  };
  const { node } = new TestCluster(3, { config: { observer } }).elect(1);
  expect(node.commit).toBe(1);
  expect(() => {
    node.tick();
  }).toThrow('observer');
});

it.each([1, 2, 3, 4])('survives the mistakes of seed %i', async (seed) => {
  const cluster = new TestCluster(3, { term: 20 });
  const leader = cluster.elect(1);
  const { node } = leader;
  const spare = new MemoryStorage();
  const change = { type: 'updateNode', nodeId: id(2), id: 0n, context } as const;
  const state = () => [node.status(), node.hasReady(), spare.initialState(), spare.lastIndex()];
  const neverWorked = await makeMistakes(randomFrom(seed), 800, state, {
    construct: (maybe) =>
      new RawNode(
        maybe('config', { id: id(1), electionTicks: 10, preVote: true }),
        maybe('storage', new MemoryStorage()),
        maybe('random', () => 0),
      ),
    bootstrap: (maybe) => {
      newNode().bootstrap(maybe('peer', peersOf(1, 2)));
    },
    lateBootstrap: () => {
      node.bootstrap(peersOf(1));
    },
    earlyAdvance: () => {
      node.advance();
    },
    propose: (maybe) => node.propose(maybe('batch', [Uint8Array.of(1), Uint8Array.of(2)])),
    proposeConfChange: (maybe) => node.proposeConfChange(maybe('change', change)),
    applyConfChange: (maybe) => node.applyConfChange(maybe('change', change)),
    step: (maybe) => node.step(maybe('message|entry', append)),
    readIndex: (maybe) => {
      node.readIndex(maybe('context', Uint8Array.of(1)));
    },
    transferLeader: (maybe) => {
      node.transferLeader(maybe('to', id(1)));
    },
    reportUnreachable: (maybe) => {
      node.reportUnreachable(maybe('id', id(2)));
    },
    reportSnapshot: (maybe) => {
      node.reportSnapshot(maybe('id', id(2)), maybe('outcome', 'failed'));
    },
    codec: (maybe) => decodeMessage(maybe('bytes', encodeMessage(maybe('message|entry', append)))),
    append: (maybe) => {
      spare.append(maybe('entr', [entryOf(1, spare.lastIndex() + 1)]));
    },
    setHardState: (maybe) => {
      spare.setHardState(maybe('hardState', spare.initialState().hardState));
    },
    campaign: () => {
      node.campaign();
    },
    tick: () => {
      node.tick();
    },
    settle: () => {
      cluster.settle();
    },
  });
  expect(neverWorked).toEqual(['lateBootstrap', 'earlyAdvance']);
  leader.tick(1);
  cluster.settle();
  const sent = decodeMessage(encodeMessage({ ...append, entries: leader.applied })) as MsgApp;
  for (const member of cluster.members) {
    const restarted = new RawNode({ id: member.id }, member.storage, () => 0);
    expect(restarted.ready().committedEntries).toEqual(sent.entries);
  }
});
