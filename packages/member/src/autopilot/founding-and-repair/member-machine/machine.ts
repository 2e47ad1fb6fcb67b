/**
 * The one place that decides what a missing or damaged data directory means: found, join, repair, wait or refuse. It is a state machine
 * that does no I/O and reads no clock. Each step returns actions, and then either a question whose result is the next event, or an
 * outcome. `member-io/` carries them out, and may crash between any two. `autopilot/DESIGN.md` draws the machine.
 */
import { invariant } from '@kv/wire';
import type { KnownCluster } from '../cluster-file.js';
import { nonceWith, type FoundingRecord } from '../founding-file.js';
import { announcing, answered, ask, fetched, loggedIn, pleaOf } from './asking.js';
import { backupChecked, offering, prepared, usesNonces } from './founding.js';
import { LISTEN_MS, Move } from './moves.js';
import { surveyed } from './surveying.js';
import type {
  Damage,
  FailedJoin,
  Flags,
  FounderEntry,
  Instance,
  MemberEvent,
  MemberState,
  MemberStep,
} from './types.js';

/** What the process finds when it starts. */
export interface Start {
  readonly known: KnownCluster;
  readonly record: FoundingRecord | undefined;
  /** Undefined if the member has no data at all. */
  readonly damage: Damage | undefined;
  readonly instance?: Instance | undefined;
  /** A random text, which becomes the nonce of a directory that needs one. */
  readonly nonce: string;
}

export class MemberMachine {
  readonly #flags: Flags;

  constructor(flags: Flags) {
    this.#flags = flags;
  }

  begin({ known, record, damage, instance, nonce }: Start): MemberStep {
    const { entry, listedUrls, repairs } = this.#flags;
    const learned = new Move(this.#flags, {
      ...{
        known,
        record,
        damage,
        instance,
        urls: [],
        callers: [],
        hasAsked: false,
        silentRounds: 0,
      },
      ...{ backup: undefined, failedJoin: undefined, placeId: undefined, ledMs: undefined },
    }).learning([...known.peerUrls, ...listedUrls]);
    const move = learned.knowsCluster ? learned.warningOthers() : learned;
    if (damage !== undefined) return beginRepair(move, damage);
    switch (entry.type) {
      case 'found':
        return listening(introducing(move, entry, nonce)).survey();
      case 'listed':
        return repairs ? move.survey() : move.end({ type: 'joinListed' });
      case 'join':
        return repairs && known.peerUrls.length > 0 ? move.survey() : move.join();
    }
  }

  step({ phase, ...memory }: MemberState, event: MemberEvent): MemberStep {
    const { entry } = this.#flags;
    const move = new Move(this.#flags, memory);
    const expected = 'an event is the result of the last question';
    switch (event.type) {
      case 'surveyed':
        invariant(phase.type === 'surveying', expected);
        return surveyed(move, event, phase.nonces);
      case 'backupChecked':
        invariant(phase.type === 'checkingBackup' && entry.type === 'found', expected);
        return backupChecked(move, entry, event.address, phase.nonces);
      case 'prepared':
        invariant(phase.type === 'preparing' && entry.type === 'found', expected);
        return prepared(move, entry, event.state);
      case 'joinFailed':
        invariant(phase.type === 'joining', expected);
        return joinFailed(move, event.failure);
      case 'answered':
        invariant(phase.type === 'asking', expected);
        return answered(move, phase, event);
      case 'loggedIn':
        invariant(phase.type === 'loggingIn', expected);
        return loggedIn(move, phase, event.problem);
      case 'fetched':
        invariant(phase.type === 'fetching', expected);
        return fetched(move, phase, event);
    }
  }
}

function beginRepair(before: Move, damage: Damage): MemberStep {
  const move = damage.kind === 'removal' ? before : announcing(before, damage);
  const { clusterId, memberId } = damage.own;
  if (memberId === undefined) return move.survey();
  return ask(move, { plea: pleaOf(move, clusterId), cluster: undefined });
}

function introducing(move: Move, entry: FounderEntry, fresh: string): Move {
  if (move.knowsCluster || !usesNonces(move, entry)) return move;
  const state = entry.hasInitialState === true ? '' : undefined;
  return offering(move, entry, move.memory.record?.nonce ?? nonceWith(fresh, state));
}

/** A member that knows no peer cannot ask anybody. But if its cluster exists, the other members keep dialling it. */
function listening(move: Move): Move {
  return move.flags.listens && move.memory.urls.length === 0
    ? move.waiting('a member without data listens for former peers', undefined, LISTEN_MS)
    : move;
}

/** A former member may have no credentials for a join any more, and may need none for a repair. */
function joinFailed(move: Move, failedJoin: FailedJoin): MemberStep {
  if (!move.flags.repairs) return move.end({ type: 'giveUp' });
  return listening(move.with({ failedJoin }).learning(failedJoin.peerUrls ?? [])).survey();
}
