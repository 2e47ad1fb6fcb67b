/** The small moves from which the transitions of the member's machine are composed. */
import { jsonWithIds, type MemberId } from '../../../ports/ids.js';
import type { StartProgress } from '../../../ports/start-progress.js';
import type { KnownCluster } from '../cluster-file.js';
import type {
  Action,
  Flags,
  MemberStep,
  Memory,
  Outcome,
  Phase,
  Question,
  Refusal,
} from './types.js';

const RETRY_MS = 250;
/** How long a member that knows no peer listens for former ones. Running members dial twice a second. */
export const LISTEN_MS = 1500;
/** The limit on the URLs that are asked, which come from the network. */
const URLS_MAX = 64;

/** A transition in the making: the memory so far, and the actions that lead to it. */
export class Move {
  readonly flags: Flags;
  readonly memory: Memory;
  readonly #actions: readonly Action[];

  constructor(flags: Flags, memory: Memory, actions: readonly Action[] = []) {
    this.flags = flags;
    this.memory = memory;
    this.#actions = actions;
  }

  /** The id under which this member has run, as far as it knows. */
  get ownId(): MemberId | undefined {
    const { damage, known } = this.memory;
    return damage?.own.memberId ?? known.formerId ?? known.memberId;
  }

  /** Whether a member with these flags has run before, so that its id must not get a new log. */
  get hasRun(): boolean {
    const { damage, record } = this.memory;
    const isSealed = record !== undefined && record.nonce === undefined;
    return damage !== undefined || this.ownId !== undefined || isSealed;
  }

  /** Whether the directory, the backup or a peer has shown that the cluster exists. */
  get knowsCluster(): boolean {
    const { clusterId, peerUrls } = this.memory.known;
    return this.hasRun || clusterId !== undefined || peerUrls.length > 0;
  }

  with(change: Partial<Memory>, ...actions: readonly Action[]): Move {
    return new Move(this.flags, { ...this.memory, ...change }, [...this.#actions, ...actions]);
  }

  doing(...actions: readonly Action[]): Move {
    return this.with({}, ...actions);
  }

  /** Adds peer URLs to those that are asked. */
  learning(urls: readonly string[], callers: readonly string[] = []): Move {
    const merged = (...all: readonly string[]): readonly string[] =>
      [...new Set(all)]
        .filter((url) => !this.flags.peerUrls.includes(url))
        .slice(0, URLS_MAX)
        .sort();
    const mayFound = this.flags.entry.type === 'found' && !this.knowsCluster;
    return this.with({
      urls: merged(...this.memory.urls, ...urls, ...callers),
      callers: mayFound ? merged(...this.memory.callers, ...callers) : [],
    });
  }

  /** Tells the peers that the cluster exists, so that they do not found it either. */
  warningOthers(): Move {
    const { entry } = this.flags;
    const clusterId = entry.type === 'found' ? entry.clusterId : undefined;
    return this.doing({ type: 'publish', standing: { type: 'known', clusterId } });
  }

  /** Writes down that the cluster exists, so that a restart while all peers are down does not found it. */
  remembering(change: Partial<KnownCluster>): Move {
    const { known: before, damage } = this.memory;
    if (damage?.kind === 'stillOpen') return this;
    // The ids, the fingerprint and the identity are true only of the cluster for which they were written.
    const isSame = (change.clusterId ?? before.clusterId) === before.clusterId;
    const known = { ...(isSame ? before : { peerUrls: before.peerUrls }), ...change };
    if (jsonWithIds(known) === jsonWithIds(before)) return this;
    return this.with({ known, callers: [] }, { type: 'remember', known }).warningOthers();
  }

  waiting(reason: string, hint?: string, ms: number = RETRY_MS): Move {
    const progress: StartProgress = { phase: this.#phase(), reason, hint };
    return this.doing({ type: 'wait', progress, ms });
  }

  to(phase: Phase, next: Question): MemberStep {
    return { state: { ...this.memory, phase }, actions: this.#actions, next };
  }

  survey(nonces?: readonly string[]): MemberStep {
    const { urls } = this.memory;
    const asksStanding = this.flags.hasStanding;
    return this.to({ type: 'surveying', nonces }, { type: 'survey', urls, asksStanding });
  }

  join(): MemberStep {
    return this.with({ failedJoin: undefined }).to({ type: 'joining' }, { type: 'join' });
  }

  end(next: Outcome): MemberStep {
    return { state: { ...this.memory, phase: { type: 'ended' } }, actions: this.#actions, next };
  }

  refuse(refusal: Refusal): MemberStep {
    return this.end({ type: 'refuse', refusal });
  }

  #phase(): StartProgress['phase'] {
    if (this.hasRun && this.flags.repairs) return 'repairing';
    return this.flags.entry.type === 'found' && !this.knowsCluster ? 'founding' : 'joining';
  }
}
