/**
 * The operator in the model of disasters. It runs the real commands, follows their advice, and remembers which machines it has declared lost.
 * It checks that a command which refuses has changed nothing.
 */
import { isDeepStrictEqual } from 'node:util';
import { errorOf } from '@kv/base';
import { ExitError } from '@kv/ctl/internal';
import { restore, type RestoreOptions } from '../cluster/folder/restore.js';
import type { Operator } from '../cluster/model/operator.js';
import { recover, type RecoverOptions } from '../cluster/recover/recover.js';
import { surroundingsOf } from '../cluster/recover/remains.js';
import { applyFolder } from '../cluster/remote/apply.js';
import { Hosts } from '../cluster/remote/observe.js';
import { operate } from '../cluster/remote/operate.js';
import { Hint } from '../utility.js';
import type { Site } from './disaster-site.js';
import { Killed, type Workstation } from './disaster-workstation.js';

export interface Result {
  readonly output: string;
  /** Set if the command has failed: its message and its hint, or `killed`. */
  readonly hint?: string;
}

export const AGREES: Operator = { hasAgreed: true, ask: undefined };

export function check(holds: boolean, invariant: string): asserts holds {
  if (!holds) throw new Error(`broken: ${invariant}`);
}

/** The options of a `recover --yes` without further flags. */
export const recoverOptions = (site: Site, station: Workstation): RecoverOptions => ({
  ...{ moves: [], without: [], args: [], isDryRun: false, waitMs: 0, operator: AGREES },
  ...station.reach(),
  print: () => undefined,
  beforeChange: () => Promise.resolve(),
  timing: {
    wallMs: () => site.nowMs,
    sleep(ms) {
      site.pass(ms);
      return Promise.resolve();
    },
  },
});

export class Commands {
  readonly story: string[] = [];
  readonly #site: Site;
  readonly #station: Workstation;

  constructor(site: Site, station: Workstation) {
    this.#site = site;
    this.#station = station;
  }

  async recover(flags: Partial<RecoverOptions>): Promise<Result> {
    const options = { ...recoverOptions(this.#site, this.#station), ...flags };
    const before = this.#state();
    const result = await this.#run(`recover ${JSON.stringify(flags)}`, (print) =>
      recover(this.#station.draft(), { ...options, print }),
    );
    if (result.hint === 'killed' || (result.hint === undefined && !options.isDryRun)) return result;
    check(isDeepStrictEqual(this.#state(), before), 'a refusal or a dry run changes nothing');
    return result;
  }

  restore(options: RestoreOptions, operator: Operator): Promise<Result> {
    const draft = this.#station.draft();
    return this.#run(`restore ${JSON.stringify({ ...options, ...operator })}`, () =>
      restore(draft, options, surroundingsOf(draft, this.#station.reach(), operator)),
    );
  }

  apply(): Promise<Result> {
    const options = { names: [], isDryRun: false, consent: { setsAside: true }, waitMs: 0 };
    return this.#run('apply', (print) =>
      applyFolder(this.#station.draft(), { ...options, hosts: this.#hosts(), print }),
    );
  }

  force(name: string): Promise<Result> {
    const action = { type: 'start', waitMs: 0, forcesNewCluster: true } as const;
    return this.#run(`start ${name} --force-new-cluster`, async (print) => {
      const options = { action, names: [name], hosts: this.#hosts(), print, announce: print };
      await operate(this.#station.draft(), options);
      return [];
    });
  }

  #hosts(): Hosts {
    const station = this.#station;
    const { members } = station.description;
    return new Hosts((name) =>
      station.host(name, members.find((each) => each.name === name)?.host ?? ''),
    );
  }

  /** Any command may finish the files of an interrupted one, or note that a prepared cluster has run. So only the founding stands for the folder. */
  #state(): unknown {
    const { token, members, moved } = this.#station.description;
    const machines = this.#site.machines.map(({ isRunning, install, setAside }) => [
      isRunning,
      install,
      setAside.length,
    ]);
    return [token, members, moved, machines];
  }

  async #run(
    title: string,
    command: (print: (line: string) => void) => Promise<readonly string[]>,
  ): Promise<Result> {
    const station = this.#station;
    const lines: string[] = [];
    this.story.push(`$ ${title}`);
    const print = (line: string): void => {
      lines.push(line);
      this.story.push(`  ${line}`);
    };
    try {
      for (const line of await command(print)) print(line);
      return { output: lines.join('\n') };
    } catch (error) {
      if (!(error instanceof ExitError || error instanceof Killed)) throw error;
      const { message, cause } = errorOf(error);
      const hint =
        station.stepsLeft < 0
          ? 'killed'
          : `${message}. ${cause instanceof Hint ? cause.message : ''}`;
      this.story.push(`  ! ${hint}`);
      return { output: lines.join('\n'), hint };
    } finally {
      station.stepsLeft = Infinity;
    }
  }
}
