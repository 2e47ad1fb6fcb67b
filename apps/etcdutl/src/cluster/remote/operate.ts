/** `start`, `stop`, `wipe`, `uninstall` and `restart` on the workstation: each observes the cluster, decides, and only then acts. */
import { errorOf } from '@kv/base';
import { failure, Hint } from '../../utility.js';
import type { Draft } from '../folder/draft.js';
import { recordSurvivor, requireNotEvicted } from '../folder/eviction.js';
import { requireAccepted } from '../folder/observe.js';
import { descriptionOf } from '../folder/render.js';
import type { Print } from '../machine/machine.js';
import type { Action, InstallAction, Outcome } from '../model/action.js';
import { memberNamed } from '../model/description.js';
import type { Observation } from '../model/observation.js';
import { problemOf } from '../model/problem.js';
import {
  planRecovery,
  planRestart,
  planStart,
  planStop,
  planUninstall,
  restartRefusal,
  type Decision,
} from '../plan/operations.js';
import { hasQuorum, votersOf } from '../plan/standing.js';
import { requireNewestSurvivor } from './newer-data.js';
import { observe, type Hosts } from './observe.js';

export type Operation = Exclude<Action, InstallAction>;

export interface OperateOptions {
  readonly action: Operation;
  /** The default is the whole cluster. */
  readonly names?: readonly string[] | undefined;
  readonly allowsFork?: boolean;
  readonly hosts: Hosts;
  readonly print: Print;
  /** Tells the operator what the command will cost. Throws if the operator declines. */
  readonly announce: (outage: string) => void;
}

export const isRecovery = (action: Operation): boolean =>
  action.type === 'start' && action.forcesNewCluster === true;

function decide(observation: Observation, options: OperateOptions): Decision {
  const { action, names, allowsFork = false } = options;
  switch (action.type) {
    case 'start':
      return isRecovery(action)
        ? planRecovery(observation, names?.[0] ?? '', allowsFork)
        : planStart(observation, names);
    case 'restart':
      return planRestart(observation, names);
    case 'stop':
    case 'wipe':
      return planStop(observation, names);
    case 'uninstall':
      return planUninstall(observation, names);
  }
}

/** Acts on one member after another. `before` and `after` may throw to end the sequence. */
export async function actOnEach(
  names: readonly string[],
  { action, hosts, print }: Pick<OperateOptions, 'action' | 'hosts' | 'print'>,
  before: (name: string, index: number) => Promise<void> = () => Promise.resolve(),
  after: (outcome: Outcome, name: string) => void = () => undefined,
): Promise<void> {
  const problems: string[] = [];
  let hint: Hint | undefined;
  for (const [index, name] of names.entries()) {
    const rest = names.slice(index + 1);
    try {
      await before(name, index);
      const outcome = await hosts.of(name).act(action, (progress) => {
        const isNext =
          progress.code === 'peer' && !progress.isRunning && rest.includes(progress.peer);
        if (!isNext) print(progress.text);
      });
      after(outcome, name);
    } catch (error) {
      const { message, cause } = errorOf(error);
      problems.push(`${name}${hosts.placeOf(name)}: ${message}`);
      if (cause instanceof Hint) hint = cause;
      // A lost machine must not keep the others from stopping before a restore, or from starting again.
      const isLost = problemOf(error).code === 'unreachable';
      if (action.type === 'stop' || (isLost && ['start', 'uninstall'].includes(action.type)))
        continue;
      if (rest.length > 0) problems.push(`These were not tried: ${rest.join(', ')}.`);
      break;
    }
  }
  if (problems.length > 0) throw failure(problems.join('\n'), hint);
}

export async function operate(draft: Draft, options: OperateOptions): Promise<void> {
  const { action, names, hosts, print, announce } = options;
  const description = descriptionOf(draft);
  const all = description.members.map(({ name }) => name);
  if (action.type === 'restart') for (const name of names ?? []) memberNamed(description, name);
  if (names && (action.type === 'restart' || (action.type === 'start' && !isRecovery(action))))
    requireNotEvicted(draft, names);
  // To judge a quorum, the client ports, the leader and the named machines are enough. Only a fork needs the word of every machine.
  const asked =
    names === undefined || isRecovery(action) ? all : all.filter((name) => names.includes(name));
  const observation = await observe(draft, description, hosts, asked);
  const decision = decide(observation, options);
  requireAccepted(decision.refusal);
  if (action.type === 'start' && isRecovery(action) && action.skipsCheck !== true)
    await requireNewestSurvivor(draft, description, names?.[0] ?? '', {
      observation,
      hosts,
      print,
    });
  for (const note of decision.notes) print(note);
  if (decision.outage !== undefined) announce(decision.outage);
  const hadQuorum = hasQuorum(votersOf(observation)) === true;
  const isRestart = action.type === 'restart';
  const before = async (name: string, index: number): Promise<void> => {
    if (!isRestart) return;
    // A member may have failed, or a colleague may have stopped one, since the plan was made.
    if (index > 0)
      requireAccepted(restartRefusal(await observe(draft, description, hosts, [name]), name));
    print(`${name}${hosts.placeOf(name)} restarts.`);
  };
  const waiting: string[] = [];
  await actOnEach(decision.names, options, before, (outcome, name) => {
    if (outcome !== 'waiting') return;
    if (isRestart && hadQuorum)
      throw failure('it waits for the other members, although they served before');
    waiting.push(name);
  });
  if (isRecovery(action)) for (const line of recordSurvivor(draft, names?.[0] ?? '')) print(line);
  if (names !== undefined || !('waitMs' in action)) return;
  // The first members had to wait for the later ones. A command for the whole cluster succeeds only if they serve now.
  const again = { ...options, action: { type: 'start', waitMs: action.waitMs } } as const;
  await actOnEach(waiting, again, undefined, (outcome) => {
    if (outcome === 'waiting') throw failure('it runs, but finds no quorum');
  });
}
