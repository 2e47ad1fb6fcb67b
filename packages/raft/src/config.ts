/** The settings of a node, with their defaults and checks. */
import { checkChoice, checkObject, wrongArgument } from '@kv/wire';
import { RaftError } from './errors.js';
import type { Observer } from './events.js';
import { NONE, toIndex, type LogIndex, type NodeId } from './types.js';

/**
 * How the leader confirms a read index.
 * - `safe`: it confirms each one with a quorum (thesis §6.4).
 * - `leaseBased`: it assumes that it is the leader until its check-quorum period ends. That is unsafe if clocks can
 *   drift without bound, so it is not the default.
 */
export type ReadIndexMode = 'safe' | 'leaseBased';

/** Returns a uniformly distributed integer from 0 to `bound` - 1. It is the node's only source of randomness. */
export type Random = (bound: number) => number;

export interface RaftConfig {
  /**
   * The ID of this member. It must not be 0n or one of the two highest 64-bit values, which etcd uses for its storage
   * workers.
   */
  readonly id: NodeId;

  /**
   * The election timeout in ticks. A follower campaigns after one to two times as many ticks without a leader (Raft
   * §5.2). It is also the leader's check-quorum period, and must be greater than `heartbeatTicks`. Default 10.
   */
  readonly electionTicks?: number;
  /** Ticks between heartbeats. Default 1. */
  readonly heartbeatTicks?: number;

  /** The index up to which the application has already applied entries. They are not handed out again. Default 0. */
  readonly applied?: LogIndex;

  /**
   * The limit on the encoded size of the entries in one append message. At least one entry is sent regardless. Default
   * 1 MiB.
   */
  readonly messageBytesMax?: number;
  /**
   * The limit on the encoded size of committed entries that were handed out and are not yet applied. Default:
   * `messageBytesMax`.
   */
  readonly applyingBytesMax?: number;
  /**
   * The limit on the payload bytes that the leader has accepted but not yet applied. A proposal that would exceed it is
   * dropped, unless there are none. Default: no limit, as in etcd.
   */
  readonly uncommittedBytesMax?: number;
  /** The limit on append messages in flight to one follower. Default 512, as in etcd. */
  readonly inflightMessagesMax?: number;
  /** The limit on the bytes of entries in flight to one follower. One message may exceed it. Default: no limit. */
  readonly inflightBytesMax?: number;

  /**
   * If true, the leader steps down when no quorum has responded for `electionTicks`, and voters ignore vote requests
   * for that long after a message from the leader. Default true.
   */
  readonly checkQuorum?: boolean;
  /** If true, a member checks that it could win an election before it starts one (thesis §9.6). Default true. */
  readonly preVote?: boolean;
  /** Default `safe`. `leaseBased` needs `checkQuorum`. */
  readonly readIndexMode?: ReadIndexMode;

  /** If true, followers forward proposals to the leader. Default true. */
  readonly proposalForwarding?: boolean;
  /**
   * The leader replaces a configuration change by an empty entry when another may be pending, or when it does not fit
   * the active configuration. Default true; false only for an application that serialises and checks changes itself.
   */
  readonly confChangeValidation?: boolean;
  /** If true, a leader steps down when it applies its own removal or demotion. Default false, as in etcd. */
  readonly stepDownOnRemoval?: boolean;

  /** If true, storage work may overlap instead of waiting for `advance`. See `Ready`. Default false. */
  readonly asyncStorageWrites?: boolean;

  /**
   * Receives the node's events, for logs, metrics and tests. It must not call back into the node. If it throws, the node
   * finishes its work, and the next `tick` throws that exception.
   */
  readonly observer?: Observer;
}

/** A config with all defaults filled in. */
export type ResolvedConfig = Required<RaftConfig>;

const ignore: Observer = () => undefined;

const MEBIBYTE = 1024 * 1024;

/** One thing that is wrong with a config. */
export interface Problem {
  readonly field: keyof RaftConfig;
  readonly message: string;
}

/** Fills in the defaults. Throws `RaftError('invalidConfig')` with all problems. */
export function resolveConfig(config: RaftConfig): ResolvedConfig {
  const problems = validateConfig(config);
  if (problems.length > 0) {
    throw new RaftError('invalidConfig', problems.map((problem) => problem.message).join('; '));
  }
  return withDefaults(config);
}

function withDefaults(config: RaftConfig): ResolvedConfig {
  const messageBytesMax = config.messageBytesMax ?? MEBIBYTE;
  return Object.freeze({
    id: config.id,
    electionTicks: config.electionTicks ?? 10,
    heartbeatTicks: config.heartbeatTicks ?? 1,
    applied: config.applied ?? toIndex(0),
    messageBytesMax,
    applyingBytesMax: config.applyingBytesMax ?? Math.max(messageBytesMax, 1),
    uncommittedBytesMax: config.uncommittedBytesMax ?? Infinity,
    inflightMessagesMax: config.inflightMessagesMax ?? 512,
    inflightBytesMax: config.inflightBytesMax ?? Infinity,
    checkQuorum: config.checkQuorum ?? true,
    preVote: config.preVote ?? true,
    readIndexMode: config.readIndexMode ?? 'safe',
    proposalForwarding: config.proposalForwarding ?? true,
    confChangeValidation: config.confChangeValidation ?? true,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    observer: config.observer ?? ignore,
  });
}

/** Names the writer of the log in etcd's messages. No member may have this identifier. */
export const LOCAL_APPEND: NodeId = 0xffff_ffff_ffff_ffffn as NodeId;
/** Names the state machine in etcd's messages. No member may have this identifier. */
export const LOCAL_APPLY: NodeId = 0xffff_ffff_ffff_fffen as NodeId;

/** Returns all problems of a config. The list is empty if it is valid. Throws a TypeError for a field of the wrong type. */
export function validateConfig(config: RaftConfig): Problem[] {
  checkObject(config, 'config');
  const problems: Problem[] = [];
  const check = (holds: boolean, field: keyof RaftConfig, message: string): void => {
    if (!holds) problems.push({ field, message });
  };
  const resolved = withDefaults(config);
  checkTypes(resolved);
  const { id, electionTicks, heartbeatTicks, messageBytesMax, inflightBytesMax } = resolved;

  check(
    id > NONE && id < LOCAL_APPLY,
    'id',
    `id ${id.toString(16)} is reserved: 1 to fffffffffffffffd are members`,
  );
  check(
    Number.isSafeInteger(heartbeatTicks) && heartbeatTicks > 0,
    'heartbeatTicks',
    `heartbeatTicks ${heartbeatTicks} must be a whole number above 0`,
  );
  check(
    Number.isSafeInteger(electionTicks) && electionTicks > heartbeatTicks,
    'electionTicks',
    `electionTicks ${electionTicks} must be a whole number above heartbeatTicks ${heartbeatTicks}`,
  );
  check(
    Number.isSafeInteger(resolved.applied) && resolved.applied >= 0,
    'applied',
    `applied ${resolved.applied} must be a whole number`,
  );
  for (const field of ['messageBytesMax', 'uncommittedBytesMax'] as const) {
    check(resolved[field] >= 0, field, `${field} ${resolved[field]} must not be negative`);
  }
  for (const field of ['applyingBytesMax', 'inflightMessagesMax'] as const) {
    check(resolved[field] > 0, field, `${field} ${resolved[field]} must be above 0`);
  }
  check(
    inflightBytesMax >= messageBytesMax,
    'inflightBytesMax',
    `inflightBytesMax ${inflightBytesMax} must not be below messageBytesMax ${messageBytesMax}`,
  );
  check(
    resolved.readIndexMode === 'safe' || resolved.checkQuorum,
    'readIndexMode',
    'readIndexMode leaseBased needs checkQuorum',
  );
  return problems;
}

/** Each field must have the type of its default. */
function checkTypes(config: ResolvedConfig): void {
  for (const [field, usual] of Object.entries(withDefaults({ id: NONE }))) {
    const value = config[field as keyof RaftConfig];
    if (typeof value !== typeof usual)
      throw wrongArgument(`config.${field}`, `a ${typeof usual}`, value);
  }
  checkChoice(config.readIndexMode, 'config.readIndexMode', ['safe', 'leaseBased']);
}
