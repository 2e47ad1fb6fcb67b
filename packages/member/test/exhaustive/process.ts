/** A process that cannot simply start: the real state machine of the member's side, with a model of its runner. */
import { INITIAL_CLUSTER_STATE } from '../../dist/autopilot/founding-and-repair/cluster-machine/machine.js';
import { partsOfNonce } from '../../dist/autopilot/founding-and-repair/founding-file.js';
import { loneFounder } from '../../dist/autopilot/founding-and-repair/lone-founder.js';
import { MemberMachine } from '../../dist/autopilot/founding-and-repair/member-machine/machine.js';
import type {
  Action,
  Damage,
  Flags,
  MemberEvent,
  MemberStep,
  Response,
  Sighting,
} from '../../dist/autopilot/founding-and-repair/member-machine/types.js';
import type { MemberId } from '../../dist/ports/ids.js';
import { addedMemberId } from '../../dist/startup/identity.js';
import {
  answering,
  canCommit,
  committing,
  isGranted,
  memberAt,
  stopped,
  withMember,
} from './cluster.ts';
import { hashOf, mix } from './fingerprints.ts';
import type { Scenario } from './scenarios.ts';
import {
  ADDRESSES,
  addressOf,
  isLasting,
  isStranger,
  slotAt,
  urlOf,
  withDisk,
  withRaft,
  withSlot,
} from './world.ts';
import type { Move, Replicated, Running, Shown, Starting, World } from './world.ts';

const higher = (a: Shown | undefined, b: Shown | undefined): Shown | undefined =>
  a === 'run' || b === 'run' ? 'run' : (a ?? b);

/** Everything that one process at one address does. */
export class Process {
  readonly #scenario: Scenario;
  readonly #at: number;
  /** The machine is a pure function, so each of its steps is computed once. */
  readonly #steps = new Map<number, MemberStep>();

  /** Saves computing the moves that the bounds would discard. */
  readonly #mayFail: (world: World) => boolean;

  constructor(scenario: Scenario, at: number, mayFail: (world: World) => boolean) {
    this.#mayFail = mayFail;
    this.#scenario = scenario;
    this.#at = at;
  }

  *moves(world: World): Iterable<Move> {
    const { process, disk } = slotAt(world, this.#at);
    if (process?.type === 'starting') yield* this.#continue(world, process);
    else if (process?.type === 'running') yield* this.#guard(world, process);
    else if (disk.secondFounding !== 'marked') yield this.#move('starts', this.#start(world));
  }

  /** Each running member that lists this address dials it. The real guard of a lone founder judges the request. */
  *#guard(world: World, process: Running): Iterable<Move> {
    const at = this.#at;
    const { log, secondFounding } = slotAt(world, at).disk;
    if (log === undefined || !this.#scenario.setting.checksGuard) return;
    const { members, removed } = log.applied;
    const view = {
      memberId: log.id,
      memberCount: () => members.length,
      isRemoved: (id: MemberId) => removed.includes(id),
    };
    for (const from of ADDRESSES) {
      const { disk, process: peer } = slotAt(world, from);
      if (from === at || peer?.type !== 'running' || disk.log === undefined) continue;
      if (memberAt(disk.log.applied, at) === undefined) continue;
      const guard = process.guard && loneFounder.step(process.guard, disk.log.id, view);
      if (guard === 'refused') {
        const marked = withDisk(stopped(world, at), at, { secondFounding: 'marked' });
        const violation = 'the guard stops a first founding';
        yield this.#move(
          `refuses ${from}, and exits`,
          secondFounding === undefined ? { violation } : marked,
        );
      } else if (secondFounding !== undefined) {
        yield this.#move(`admits ${from}`, {
          violation: 'a second founding admits a member of the first',
        });
      } else if (guard !== process.guard) {
        yield this.#move(`admits ${from}`, withSlot(world, at, { process: { ...process, guard } }));
      }
    }
  }

  #move(what: string, to: Move['to'], fault?: Move['fault']): Move {
    return { label: `${this.#at} ${what}`, to, fault, at: this.#at };
  }

  #flags(world: World, isDamaged: boolean): Flags {
    const { flags } = this.#scenario.programOf(this.#at, slotAt(world, this.#at).role);
    return isDamaged ? { ...flags, entry: { type: 'listed' } } : flags;
  }

  #with(world: World, process: Starting, change: Partial<Starting>): World {
    return withSlot(world, this.#at, { process: { ...process, ...change } });
  }

  #run(world: World): World {
    const { disk } = slotAt(world, this.#at);
    const { members = [], removed = [] } = disk.log?.applied ?? {};
    const everyId = [...members.map(({ id }) => id), ...removed];
    const past = { memberId: disk.log?.id ?? 0n, everyId, isChosen: false };
    const isGuarded = this.#scenario.setting.checksGuard && loneFounder.needsGuard(past);
    const guard = isGuarded ? 'alone' : undefined;
    const record = disk.record && { nonces: disk.record.nonces };
    // A founder of another cluster is alone, and so leads it.
    const isLeader = disk.log?.applied.clusterId !== world.raft.committed.clusterId;
    return withSlot(world, this.#at, {
      disk: { ...disk, record, shown: undefined },
      process: { type: 'running', local: INITIAL_CLUSTER_STATE, isLeader, ...(guard && { guard }) },
    });
  }

  #start(world: World): World {
    const { disk, serial } = slotAt(world, this.#at);
    const { log, known, record } = disk;
    const isRemoved = log?.applied.removed.includes(log.id) === true;
    const lost = disk.damage ?? (isRemoved ? 'log' : undefined);
    if (log !== undefined && lost === undefined) return this.#run(world);
    if (lost !== undefined && !this.#scenario.setting.autopilot) return world;
    const damage: Damage | undefined = lost && {
      lost,
      reason: 'damage',
      own: {
        clusterId: log?.applied.clusterId ?? known.clusterId,
        memberId: log?.id ?? known.memberId,
      },
      kind: disk.damage === undefined ? 'removal' : 'plain',
    };
    const secret = `${this.#at}.${serial}`;
    const machine = new MemberMachine(this.#flags(world, damage !== undefined));
    const hasInstance = this.#scenario.setting.resizes && !isStranger(slotAt(world, this.#at));
    const instance = disk.isSpent === true ? 'spent' : 'fresh';
    const step = machine.begin({
      known,
      record,
      damage,
      nonce: secret,
      ...(hasInstance && { instance }),
    });
    const process = {
      type: 'starting',
      step,
      done: 0,
      results: [],
      secret,
      shown: disk.shown,
    } as const;
    return this.#skipping(world, process);
  }

  /**
   * Completes the actions up to the next one that writes to the disk. Stopping before them would add no behaviour: a late `publish` looks
   * to the others like a late write or a late start.
   */
  #skipping(world: World, before: Starting): World {
    const { actions } = before.step;
    let { done, standing } = before;
    for (const action of actions.slice(done)) {
      if (action.type === 'publish') standing = action.standing;
      else if (!['log', 'wait', 'reportMajority'].includes(action.type)) break;
      done++;
    }
    const process = { ...before, standing };
    if (done < actions.length) return this.#with(world, process, { done });
    const next = this.#with(world, process, { done: 0, step: { ...process.step, actions: [] } });
    // From here on, a crash must not make the directory forget what it was shown.
    const { next: question } = process.step;
    const hasDecided =
      question.type === 'ask' ||
      question.type === 'refuse' ||
      actions.some(({ type }) => type === 'wait');
    return hasDecided ? withDisk(next, this.#at, { shown: process.shown }) : next;
  }

  #receive(world: World, process: Starting, event: MemberEvent): World {
    const { state } = process.step;
    const key = mix(hashOf(slotAt(world, this.#at).role), mix(hashOf(state), hashOf(event)));
    const step =
      this.#steps.get(key) ??
      new MemberMachine(this.#flags(world, state.damage !== undefined)).step(state, event);
    this.#steps.set(key, step);
    return this.#skipping(world, { ...process, step, done: 0, results: [] });
  }

  *#continue(world: World, process: Starting): Iterable<Move> {
    const { actions, next } = process.step;
    const action = actions[process.done];
    if (action !== undefined) {
      yield* this.#act(world, { ...process, done: process.done + 1 }, action);
      return;
    }
    switch (next.type) {
      case 'survey':
      case 'ask':
        yield* this.#question(world, process, next);
        return;
      case 'checkBackup': {
        const exists = world.raft.committed.members.some(({ clientUrls }) => clientUrls.length > 0);
        const shown = higher(process.shown, exists ? 'cluster' : undefined);
        const event = { type: 'backupChecked', address: exists ? 'backup' : undefined } as const;
        yield this.#move('checks the backup', this.#receive(world, { ...process, shown }, event));
        return;
      }
      case 'prepare':
        yield* this.#prepare(world, process);
        return;
      case 'fetchStore': {
        const failure = { type: 'fetched', problem: 'it broke off' } as const;
        yield this.#move('fetches the store', this.#receive(world, process, { type: 'fetched' }));
        yield this.#move(
          'fails to fetch the store',
          this.#receive(world, process, failure),
          'loss',
        );
        return;
      }
      case 'join':
        yield* this.#join(world, process);
        return;
      case 'found':
        yield* this.#found(world, process);
        return;
      case 'joinListed':
        yield* this.#joinListed(world, next.members !== undefined);
        return;
      case 'granted':
        yield this.#move('takes its new id', this.#enter(world, next.joining.memberId));
        return;
      case 'reopen': {
        // A member that has set its log aside goes on as one without data.
        const hasLog = slotAt(world, this.#at).disk.log !== undefined;
        yield this.#move('opens its directory', hasLog ? this.#run(world) : this.#start(world));
        return;
      }
      case 'logIn':
      case 'refuse':
      case 'giveUp': {
        const isSpared = !world.faults.some(isLasting);
        const violation =
          'a member exits, although nothing but crashes and lost messages has happened';
        yield this.#move('exits', isSpared ? { violation } : stopped(world, this.#at));
      }
    }
  }

  /** Whether the member here was removed for good, and has been deployed anew since it last had a place. */
  #mayReturn(world: World): boolean {
    const { log, known, isSpent } = slotAt(world, this.#at).disk;
    const id = log?.id ?? known.memberId;
    const isRemoved = id !== undefined && world.raft.committed.removed.includes(id);
    return this.#scenario.setting.resizes && isRemoved && isSpent !== true;
  }

  *#prepare(world: World, process: Starting): Iterable<Move> {
    const at = this.#at;
    if (process.shown === 'run') {
      yield this.#move('restores', { violation: 'a member that has run restores the backup' });
      return;
    }
    const built = (state: string): World =>
      this.#receive(withDisk(world, at, { prepared: state }), process, { type: 'prepared', state });
    yield this.#move('restores', built('A'));
    yield this.#move('restores a backup that has advanced', built('B'), 'otherState');
    const broken = withDisk(world, at, { prepared: undefined });
    yield this.#move('crashes while it restores', stopped(broken, at), 'crash');
  }

  *#act(world: World, process: Starting, action: Action): Iterable<Move> {
    const at = this.#at;
    const done = (next: World, change?: Partial<Starting>): Move =>
      this.#move(`does ${action.type}`, this.#skipping(next, { ...process, ...change }));
    if (action.type === 'remember') yield done(withDisk(world, at, { known: action.known }));
    else if (action.type === 'record') yield done(withDisk(world, at, { record: action.record }));
    else if (action.type === 'spendInstance') yield done(withDisk(world, at, { isSpent: true }));
    else if (!isGranted(world, process.secret) && !this.#mayReturn(world)) {
      yield this.#move(`does ${action.type}`, { violation: 'data are set aside without a grant' });
    } else if (action.type === 'setLogAside') {
      const moved = withDisk(world, at, { log: undefined, damage: 'log' });
      yield done(withDisk(moved, at, { damage: undefined }), { shown: 'run' });
      yield this.#move('crashes while it sets its log aside', stopped(moved, at), 'crash');
    } else yield done(withDisk(world, at, { damage: undefined }));
  }

  /**
   * The responses to a question are of one moment, unless the question is delayed: then anything may happen between two of them. A delay
   * counts as a fault, except in the scenario for the argument that two surveys make a strict founding safe.
   */
  *#question(
    world: World,
    process: Starting,
    question: Extract<MemberStep['next'], { type: 'survey' | 'ask' }>,
    story = question.type === 'ask' ? 'asks' : 'surveys',
    fault?: Move['fault'],
  ): Iterable<Move> {
    const open = question.urls.map(addressOf).filter((to) => process.results[to] === undefined);
    // The machine's step changes nothing outside the process, so it may as well follow the last response at once.
    if (open.length === 0) yield* this.#conclude(world, process, question.type, story, fault);
    const isFree = this.#scenario.setting.hasFreeDelays && question.type === 'survey';
    const mayDelay = open.length > 1 && (isFree || this.#mayFail(world));
    for (const to of mayDelay ? open : open.slice(0, 1)) {
      for (const [how, next, result] of this.#exchanges(world, process, question, to, fault)) {
        const told = `${story} ${to}${how}`;
        const lost = how === '' ? fault : 'loss';
        const heard = {
          ...process,
          results: ADDRESSES.map((each) => (each === to ? result : process.results[each])),
        };
        if (!('slots' in next)) {
          yield this.#move(told, next, lost);
          continue;
        }
        if (to === open[0]) yield* this.#question(next, heard, question, told, lost);
        if (!mayDelay || lost !== undefined) continue;
        yield this.#move(
          `${told}, and the others later`,
          this.#with(next, heard, {}),
          isFree ? undefined : 'delay',
        );
      }
    }
  }

  /** The ways in which one request can end. All but the first lose a message. */
  *#exchanges(
    world: World,
    { secret }: Starting,
    question: Extract<MemberStep['next'], { type: 'survey' | 'ask' }>,
    to: number,
    earlier: Move['fault'],
  ): Iterable<readonly [how: string, next: Move['to'], result: Starting['results'][number]]> {
    const mayLose = earlier === undefined && this.#mayFail(world);
    if (question.type === 'survey') {
      const sighting = this.#sight(world, to, question.asksStanding);
      yield ['', world, sighting ?? 'silence'];
      if (sighting === undefined || !mayLose) return;
      if (sighting.cluster !== undefined && sighting.standing !== undefined) {
        yield [', and gets only the list', world, { ...sighting, standing: undefined }];
        yield [', and gets no list', world, { ...sighting, cluster: undefined }];
      }
    } else if (slotAt(world, to).process?.type === 'running') {
      const freeBytes = slotAt(world, this.#at).disk.isFull === true ? 0 : undefined;
      const { to: next, response } = answering(this.#scenario, world, to, {
        ...question.plea,
        secret,
        freeBytes,
      });
      yield ['', next, response];
      if (!mayLose) return;
      yield [', and the response is lost', next, 'silence'];
    } else {
      yield ['', world, 'silence'];
      return;
    }
    yield [', which is lost', world, 'silence'];
  }

  #sight(world: World, to: number, asksStanding: boolean): Sighting | undefined {
    const { disk, process } = slotAt(world, to);
    const url = urlOf(to);
    if (process?.type === 'starting') {
      return asksStanding && process.standing ? { url, standing: process.standing } : undefined;
    }
    if (process === undefined || disk.log === undefined) return undefined;
    const { clusterId, members } = disk.log.applied;
    const standing = { type: 'founded', clusterId, nonces: disk.record?.nonces ?? [] } as const;
    return { url, cluster: { clusterId, members }, standing: asksStanding ? standing : undefined };
  }

  *#conclude(
    world: World,
    process: Starting,
    type: 'survey' | 'ask',
    what: string,
    fault?: Move['fault'],
  ): Iterable<Move> {
    const results = process.results.filter((result) => typeof result === 'object');
    const dialling = ADDRESSES.filter((from) => {
      const { disk, process: peer } = slotAt(world, from);
      return peer?.type === 'running' && disk.log && memberAt(disk.log.applied, this.#at);
    });
    // The other members may not have dialled yet.
    for (const callers of dialling.length > 0 ? [dialling.map(urlOf), []] : [[]]) {
      const label = `${what}${callers.length > 0 ? ', and has been dialled' : ''}`;
      if (type === 'ask') {
        const responses = results as readonly Response[];
        const event = {
          type: 'answered',
          responses,
          hasOlderPeer: false,
          callers,
          nowMs: 0,
        } as const;
        yield this.#move(label, this.#receive(world, process, event), fault);
      } else {
        const sightings = results as readonly Sighting[];
        const seen = { ...process, ...this.#shownBy(world, process, sightings, callers) };
        yield this.#move(
          label,
          this.#receive(world, seen, { type: 'surveyed', sightings, callers }),
          fault,
        );
      }
    }
  }

  /** Judges a survey independently of the machine. */
  #shownBy(
    world: World,
    process: Starting,
    sightings: readonly Sighting[],
    callers: readonly string[],
  ): Pick<Starting, 'shown' | 'sawFreePlace'> {
    const { entry, listedUrls } = this.#flags(world, false);
    if (entry.type !== 'found' || isStranger(slotAt(world, this.#at))) return {};
    let { shown } = process;
    let sawFreePlace = false;
    if (callers.some((url) => !listedUrls.includes(url))) shown ??= 'cluster';
    for (const { cluster, standing } of sightings) {
      if (
        standing?.type === 'known' &&
        (standing.clusterId ?? entry.clusterId) === entry.clusterId
      ) {
        shown ??= 'cluster';
      }
      if (cluster?.clusterId !== entry.clusterId) continue;
      if (cluster.members.every(({ clientUrls }) => clientUrls.length === 0)) continue;
      const place = cluster.members.find(({ id }) => id === entry.memberId);
      if (place?.clientUrls.length === 0) sawFreePlace = true;
      else shown = place === undefined ? (shown ?? 'cluster') : 'run';
    }
    return { shown, sawFreePlace };
  }

  *#found(world: World, process: Starting): Iterable<Move> {
    const slot = slotAt(world, this.#at);
    const { entry } = this.#flags(world, false);
    const { used } = world.raft;
    if (entry.type !== 'found') throw new Error('only a founder founds');
    const { formed, hasInitialState, checksGuard, notStrict } = this.#scenario.setting;
    const isReused = used.includes(entry.memberId);
    // A founder may take its own unused place in a cluster that others have founded. In a strict founding, its nonce proves that.
    const isStrict = entry.isStrict && entry.otherIds.length > 0;
    const isLate = (isStrict || process.sawFreePlace === true) && process.shown !== 'run';
    let to: Move['to'] | undefined;
    if (process.shown !== undefined && !isLate) {
      to = { violation: 'a process founds a cluster that it was shown to exist' };
    } else if (isReused && !checksGuard) {
      // After a founding without nonces, only the lists of the others can show that this member has run.
      const isRecorded =
        notStrict.length === 0 ||
        world.slots.some(({ disk }) =>
          disk.log?.applied.members.some(
            ({ id, clientUrls }) => id === entry.memberId && clientUrls.length > 0,
          ),
        );
      to =
        isStrict && isRecorded
          ? { violation: 'a strict founding gives a used id a new log' }
          : { gap: 'a founder has seen no sign of its past' };
    }
    if (formed === 'grown' && !isStranger(slot))
      to = { violation: 'a new member founds a second cluster' };
    const { state } = partsOfNonce(slot.disk.record?.nonce ?? '');
    const isAlone = world.slots.every(({ disk }) => disk.log === undefined);
    if (hasInitialState && !isStranger(slot)) {
      if (state === undefined || state !== slot.disk.prepared) {
        to ??= { violation: 'a founder begins without the state that it has announced' };
      } else if (!isAlone && state !== world.raft.initialState) {
        to ??= { violation: 'two founders begin with different states' };
      }
    }
    const log = { id: entry.memberId, applied: this.#scenario.founded(this.#at, slot.role) };
    const founded = withDisk(withRaft(world, { initialState: state }), this.#at, {
      log,
      ...(isReused && { secondFounding: 'unnoticed' }),
    });
    yield this.#move('founds', to ?? this.#run(founded));
    if (to === undefined)
      yield this.#move('crashes after it has created its WAL', stopped(founded, this.#at), 'crash');
  }

  /** Creates an empty WAL, and starts. A member that has applied nothing lists no members, so it responds like one that is down. */
  #enter(world: World, id: MemberId): Move['to'] {
    if (isStranger(slotAt(world, this.#at)))
      return { violation: 'a process of another cluster takes a place' };
    if (world.raft.used.includes(id)) return { violation: 'a used id gets a new log' };
    const { committed } = world.raft;
    // It learns of a removal that has happened meanwhile only when it meets the cluster.
    const applied: Replicated = {
      ...committed,
      removed: committed.removed.filter((each) => each !== id),
    };
    return this.#run(withDisk(world, this.#at, { log: { id, applied } }));
  }

  /** The model of `joinCluster`, which believes any member that responds about a learner, and about a voter only both others. `hasList` says that a survey has replaced the list of the flags. */
  *#joinListed(world: World, hasList: boolean): Iterable<Move> {
    yield this.#move('fails to join', stopped(world, this.#at), 'loss');
    const asksNobody = !hasList && this.#flags(world, false).listedUrls.length === 0;
    const lists = (asksNobody ? [] : ADDRESSES).flatMap((to) => {
      const { disk, process } = slotAt(world, to);
      return process?.type === 'running' && disk.log ? [disk.log.applied] : [];
    });
    const isStrict = !this.#scenario.setting.notStrict.includes(this.#at);
    for (const list of lists) {
      const own = memberAt(list, this.#at);
      const confirms = ({ members }: Replicated): boolean =>
        members.every(({ id, clientUrls }) => id !== own?.id || clientUrls.length === 0);
      const isDoubted = isStrict && own?.isLearner === false && lists.filter(confirms).length < 2;
      const hasRun = own !== undefined && own.clientUrls.length > 0;
      if (own === undefined || list.members.length < 3 || (hasRun && !own.isLearner) || isDoubted) {
        yield this.#move('is refused', stopped(world, this.#at));
      } else if (
        !hasRun &&
        world.raft.used.includes(own.id) &&
        list.repairs.current?.memberId !== own.id
      ) {
        yield this.#move('joins', {
          gap: 'an added member has lost its data before its first start was known',
        });
      } else yield this.#move('joins', this.#enter(world, own.id));
    }
    if (lists.length === 0) yield this.#move('finds no cluster', stopped(world, this.#at));
  }

  /** The model of the procedure of `--join`, whose crashes `server/src/join/model.test.ts` covers. */
  *#join(world: World, process: Starting): Iterable<Move> {
    const slot = slotAt(world, this.#at);
    const withoutAccess = this.#receive(world, process, { type: 'joinFailed', failure: {} });
    yield this.#move(
      'is refused by the cluster of --join',
      withoutAccess,
      // A new member has no repair to fall back on, so it rightly exits.
      isStranger(slot)
        ? undefined
        : this.#scenario.setting.formed === 'grown' || !this.#scenario.setting.autopilot
          ? 'wrongCredentials'
          : 'loss',
    );
    if (isStranger(slot) || !canCommit(world)) return;
    const { committed } = world.raft;
    const holder = memberAt(committed, this.#at);
    if (holder !== undefined) {
      const peerUrls = committed.members.flatMap((member) => member.peerUrls);
      const memberId = holder.name === '' ? undefined : holder.id;
      const failure = { clusterId: committed.clusterId, peerUrls, memberId };
      yield this.#move(
        'finds its peer URL in use',
        this.#receive(world, process, { type: 'joinFailed', failure }),
      );
    } else if (committed.members.every(({ isLearner }) => !isLearner)) {
      const id = addedMemberId([urlOf(this.#at)], 1 + committed.removed.length);
      const added = committing(world, withMember(committed, id, this.#at, true));
      const spent = withDisk(added, this.#at, {
        isSpent: this.#scenario.setting.resizes || undefined,
      });
      const violation = 'a removed member joins again without a new instance';
      yield this.#move(
        'adds itself',
        slot.disk.isSpent === true ? { violation } : this.#enter(spent, id),
      );
    }
  }
}
