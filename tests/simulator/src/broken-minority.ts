/**
 * The last phase of some simulations: a minority of the voters breaks and stays broken, while clients keep writing. The background work of
 * the others must not wait for it: leases expire, the history is compacted, and the log is cut in memory and on disk.
 */
import { recoveredFrom } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import type { MemberConfig } from '@kv/member';
import { kvService, LeaseGrantRequest, leaseService, PutRequest } from '@kv/proto';
import { checkLeasesGone } from './checkers/lease-checker.js';
import type { LogChecker } from './checkers/log-checker.js';
import type { Connections } from './connection.js';
import type { Machine } from './machine.js';
import { afflict } from './sickness/ailments.js';
import type { OutbreakParts } from './sickness/outbreaks.js';
import { Violation } from './violation.js';
import { PROBE_KEY } from './workload.js';

export interface BrokenMinorityParts extends OutbreakParts {
  readonly connections: Connections;
  readonly log: LogChecker;
}

/** The limits are small, so that a short run exceeds them. Without pre-vote, a member that receives nothing would depose every leader. */
const FLAGS = {
  autoCompaction: { mode: 'periodic', retentionMs: 2000 },
  snapshotCount: 50,
  snapshotCatchupEntries: 20,
  maxWals: 1,
  preVote: true,
} satisfies Partial<MemberConfig>;

const BREAKS = ['stalledDisk', 'alone', 'frozen', 'deaf', 'mute', 'dead'] as const;
const PUT = PutRequest.create({ key: PROBE_KEY });
const REQUEST_MS = 3000;
const WRITES = 1200;
const WRITES_PER_STEP = 20;
const STEP_MS = 200;
/** The time for a restart or an election, and for all writes. */
const PATIENCE_MS = 60_000;
const TTL_SECONDS = 3n;
/** Beyond the IDs of the clients' leases in any likely run. */
const FIRST_LEASE = 0x7e57_0000_0000_0000n;
/** Long enough for the last lease and for a request's timeout, on the slowest clock. */
const QUIET_MS = 12_000;
/** The log in memory is cut at the end of a batch. */
const MEMORY_ENTRIES_MAX = FLAGS.snapshotCatchupEntries + 4 * WRITES_PER_STEP;
/** The WAL is cut only every 500 entries, and at most every 2 s. */
const WAL_ENTRIES_MAX = 900;
/** Each is a copy of the whole store. One at every heartbeat would make about 200. */
const SNAPSHOTS_PER_MEMBER_MAX = 30;

/** Call it when the cluster is whole and idle. Rejects with a Violation. */
export async function breakMinority(parts: BrokenMinorityParts): Promise<void> {
  const { timeline, chance, fleet, log, network } = parts;
  for (const machine of fleet.members) {
    machine.flags = { ...machine.flags, ...FLAGS };
    machine.kill('it gets other flags');
  }
  fleet.revive();
  const load = new Load(parts);
  await load.write(fleet.voters, 5 * WRITES_PER_STEP, 'after a restart');

  const { voters } = fleet;
  const leaders = voters.filter(
    (machine) => fleet.leader(machine) === machine && chance.happens(0.5),
  );
  const order = [...new Set([...leaders, ...chance.shuffled(voters)])];
  const broken = order.slice(0, Math.floor((voters.length - 1) / 2));
  const healthy = order.slice(broken.length);
  const when = `with ${broken.map((machine) => `${machine.name} ${breakOne(machine, parts)}`).join(' and ')}`;
  const snapshotsBefore = network.snapshotCounts.arrived;
  await load.write(healthy, WRITES, when);
  const { revision } = log.model;
  await timeline.run(timeline.nowMs + QUIET_MS);

  checkLeasesGone(log);
  for (const machine of healthy) checkBounds(machine, revision, when);
  const snapshots = network.snapshotCounts.arrived - snapshotsBefore;
  if (snapshots > SNAPSHOTS_PER_MEMBER_MAX * broken.length)
    throw stuck(`${snapshots} snapshots are sent ${when}`);
  // A member that is broken must not collect the requests of its clients either.
  for (const { name, member, process } of order) {
    const waiting =
      process?.actor.isPaused === true ? 0 : (member?.context().replica.pending.size ?? 0);
    if (waiting > WRITES_PER_STEP) throw stuck(`${name} still holds ${waiting} requests ${when}`);
  }
}

function breakOne(machine: Machine, parts: BrokenMinorityParts): string {
  const { chance, network, fleet, note } = parts;
  const kind = chance.pick(BREAKS);
  note(`${machine.name} is broken for good: ${kind}`);
  if (kind === 'dead') machine.kill('for good');
  else if (kind !== 'deaf' && kind !== 'mute') afflict(kind, machine, parts);
  else {
    for (const { index } of fleet.members.filter((other) => other !== machine)) {
      if (kind === 'deaf') network.cut(index, machine.index);
      else network.cut(machine.index, index);
    }
  }
  return kind;
}

function checkBounds({ name, member, disk }: Machine, revision: number, when: string): void {
  if (member === undefined) throw stuck(`${name} does not run ${when}`);
  const compacted = member.context().state.store.finishedCompactRevision;
  if (compacted < revision)
    throw stuck(`${name} has compacted up to ${compacted}, and not ${revision}, ${when}`);
  const source = member.backupSource();
  const tooOld = source.position().index - MEMORY_ENTRIES_MAX;
  if (source.termOf(tooOld) !== undefined)
    throw stuck(`${name} keeps over ${MEMORY_ENTRIES_MAX} entries in memory ${when}`);
  const onDisk = recoveredFrom(disk).entries.length;
  if (onDisk > WAL_ENTRIES_MAX) throw stuck(`${name} keeps ${onDisk} entries in its WAL ${when}`);
}

const stuck = (text: string): Violation => new Violation('liveness', 'progress', text);

/** Clients that write and grant leases, and that keep trying the broken members too. */
class Load {
  readonly #parts: BrokenMinorityParts;
  readonly #actor: Actor = new Actor('observer');
  #lease = FIRST_LEASE;

  constructor(parts: BrokenMinorityParts) {
    this.#parts = parts;
  }

  async write(healthy: readonly Machine[], count: number, when: string): Promise<void> {
    const { timeline, chance, fleet, connections } = this.#parts;
    const endMs = timeline.nowMs + PATIENCE_MS;
    const done = { writes: 0, grants: 0 };
    while (done.writes < count || done.grants === 0) {
      if (timeline.nowMs > endMs)
        throw stuck(`only ${done.writes} of ${count} writes succeed ${when}`);
      for (let n = 0; n < WRITES_PER_STEP; n++) {
        const machine = chance.pick(n < 3 ? fleet.voters : healthy);
        void connections
          .call(this.#actor, machine, kvService.put, PUT, REQUEST_MS)
          .then(({ type }) => (done.writes += Number(type === 'ok')));
      }
      const grant = LeaseGrantRequest.create({ ID: this.#lease++, TTL: TTL_SECONDS });
      void connections
        .call(this.#actor, chance.pick(healthy), leaseService.leaseGrant, grant, REQUEST_MS)
        .then(({ type }) => (done.grants += Number(type === 'ok')));
      await timeline.run(timeline.nowMs + STEP_MS);
    }
  }
}
