/** Completes the workstation's observation with the reports of the machines. */
import { errorOf } from '@kv/base';
import type { Draft } from '../folder/draft.js';
import { observeDirectly } from '../folder/observe.js';
import type { Description } from '../model/description.js';
import type { MachineSighting, Observation } from '../model/observation.js';
import { problemOf } from '../model/problem.js';
import type { Host } from './host.js';

/** Opens the host of each member at most once, so that a command logs in once to each machine. */
export class Hosts implements AsyncDisposable {
  readonly #open: (name: string) => Host;
  readonly #hosts = new Map<string, Host>();

  constructor(open: (name: string) => Host) {
    this.#open = open;
  }

  of(name: string): Host {
    const host = this.#hosts.get(name) ?? this.#open(name);
    this.#hosts.set(name, host);
    return host;
  }

  /** Completes a member's name in a message. */
  placeOf(name: string): string {
    const { place } = this.of(name);
    return place === undefined ? '' : ` on ${place}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#hosts.values()].map((host) => host[Symbol.asyncDispose]()));
  }
}

export interface Patience {
  /** For each request to a member's client port. */
  readonly requestMs?: number;
  /** For a machine's report, including the login, at which the operator may have to type. */
  readonly reportMs?: (name: string) => number | undefined;
}

const REPORT_MS = 120_000;

/** Never rejects. */
export async function sightMachine(
  host: Host,
  limitMs: number = REPORT_MS,
): Promise<MachineSighting> {
  let timer: NodeJS.Timeout | undefined;
  const reason = `it has sent no report within ${limitMs / 1000} s`;
  const overdue = new Promise<MachineSighting>((resolve) => {
    timer = setTimeout(resolve, limitMs, { state: 'failed', code: 'unreachable', reason });
  });
  const reported = host.observe().then(
    (found): MachineSighting => ({ state: 'seen', ...found }),
    (error: unknown): MachineSighting => ({
      state: 'failed',
      code: problemOf(error).code,
      reason: errorOf(error).message,
    }),
  );
  try {
    return await Promise.race([reported, overdue]);
  } finally {
    clearTimeout(timer);
  }
}

/** Asks all client ports, and the machines of `asked`, at the same time. By default, it asks all machines. */
export async function observe(
  draft: Draft,
  description: Description,
  hosts: Hosts,
  asked: readonly string[] = description.members.map(({ name }) => name),
  { requestMs, reportMs }: Patience = {},
): Promise<Observation> {
  const [observation, ...machines] = await Promise.all([
    observeDirectly(draft, description, requestMs),
    ...asked.map(async (name) => ({
      place: hosts.of(name).place,
      machine: await sightMachine(hosts.of(name), reportMs?.(name)),
    })),
  ]);
  const members = observation.members.map((member) => ({
    ...member,
    ...machines[asked.indexOf(member.name)],
  }));
  return { ...observation, members };
}
