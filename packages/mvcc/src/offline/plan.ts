/**
 * The plan of an offline operation: the list of renames that put its result in place. The plan is written to the
 * staging folder before the first rename, so that a later run can make the remaining ones.
 *
 * The first rename is the commit point. There is no separate "committed" flag, because after a crash between setting
 * such a flag and the rename, the member could be started again on its old files. Finishing the operation later would
 * then replace newer data with an older copy.
 */
import { readFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { MvccError } from '../errors.js';
import { exists, isInside, remove, rename, sync, writeFile } from './files.js';

const PLAN_NAME = 'plan.json';
/** The file with the list of renames gets this name once all of them are durable. */
export const DONE_NAME = 'done.json';

/** A rename within one file system. It either moves a staged file into place, or moves an old file out of the way. */
export interface Move {
  readonly from: string;
  readonly to: string;
  /** Whether `to` is a file that the rename replaces. Otherwise `to` must not exist. */
  readonly replaces?: boolean;
}

interface PlanFile<Result> {
  readonly command: string;
  /** The operation's other staging folders, apart from the one that holds this list of renames. */
  readonly others: readonly string[];
  readonly moves: readonly Move[];
  readonly result: Result;
}

/**
 * How far the renames of a plan have got: none (`uncommitted`), some (`committed`) or all (`done`). `abandoned` means
 * that the operator has since removed the result.
 */
export type PlanState = 'uncommitted' | 'committed' | 'done' | 'abandoned';

export class Plan<Result> {
  readonly contents: PlanFile<Result>;
  readonly #stage: string;

  constructor(stage: string, contents: PlanFile<Result>) {
    this.#stage = stage;
    this.contents = contents;
  }

  /**
   * Reads the plan (the list of renames) that an interrupted command has left in the staging folder, if there is one.
   */
  static read<Result>(stage: string): Plan<Result> | undefined {
    const path = [PLAN_NAME, DONE_NAME].map((name) => join(stage, name)).find(exists);
    if (path === undefined) return undefined;
    const text = readFileSync(path, 'utf8');
    try {
      const stored = JSON.parse(text) as PlanFile<Result>;
      return new Plan(
        stage,
        mapPaths(stored, (name) => resolve(dirname(stage), name)),
      );
    } catch (cause) {
      const advice = `check what is in ${dirname(stage)}, then delete ${stage}`;
      throw new MvccError('corrupt', `${path} is damaged: ${advice}`, { cause });
    }
  }

  /**
   * Durably deletes the plan (the list of renames). This must happen before any staged file is deleted, because a
   * repeated command would take a missing staged file for one that was already moved into place.
   */
  static withdraw(stage: string): void {
    for (const name of [PLAN_NAME, DONE_NAME]) {
      if (!exists(join(stage, name))) continue;
      remove(join(stage, name));
      sync(stage);
    }
  }

  write(): void {
    // Store paths as relative ones where possible, so that the list of renames stays valid if the volume is mounted
    // somewhere else.
    const home = dirname(this.#stage);
    const stored = mapPaths(this.contents, (path) =>
      isInside(home, path) ? relative(home, path) : path,
    );
    const draft = join(this.#stage, `${PLAN_NAME}.tmp`);
    writeFile(draft, JSON.stringify(stored));
    sync(draft);
    rename(draft, join(this.#stage, PLAN_NAME));
    sync(this.#stage);
  }

  state(): PlanState {
    const { moves } = this.contents;
    const isDone = exists(join(this.#stage, DONE_NAME));
    const made = isDone ? moves : moves.filter((move) => this.#isMade(move));
    const [first] = moves;
    if (first === undefined) return 'uncommitted';
    if (!made.includes(first)) {
      if (exists(first.from)) return 'uncommitted';
      throw new MvccError(
        'io',
        `${first.from} was removed after "${this.contents.command}" was interrupted, and ${this.#stage} may hold the only copy of its data: move that folder away or delete it`,
      );
    }
    if (made.some(({ to }) => !this.#isStaged(to) && !exists(to))) {
      if (made.length === moves.length || !exists(first.to)) return 'abandoned';
    }
    return made.length === moves.length ? 'done' : 'committed';
  }

  /** Makes the renames that have not been made yet. Each is durable before the next begins. */
  carryOut(): void {
    if (exists(join(this.#stage, DONE_NAME))) return;
    for (const move of this.contents.moves) {
      const { from, to } = move;
      if (!this.#isMade(move)) {
        if (move.replaces !== true && exists(to)) {
          throw new MvccError('io', `${to} has appeared in the meantime: move it away`);
        }
        rename(from, to);
      }
      // Sync even if an earlier run made the rename, because that run may have been killed before its sync.
      for (const folder of new Set([dirname(to), dirname(from)])) sync(folder);
    }
    rename(join(this.#stage, PLAN_NAME), join(this.#stage, DONE_NAME));
    sync(this.#stage);
  }

  #isStaged(path: string): boolean {
    return [this.#stage, ...this.contents.others].some((folder) => isInside(folder, path));
  }

  /**
   * Whether this rename has already happened. If it moves an old file out of the way, a later rename may have reused
   * the old name, so only the existence of the new name is evidence.
   */
  #isMade({ from, to, replaces }: Move): boolean {
    if (!this.#isStaged(from)) return exists(to);
    // On a separate WAL disk, the new name must exist as well. If that disk is not mounted, neither name exists, and
    // the rename must then fail instead of being skipped.
    const isElsewhere = !isInside(this.#stage, from) && replaces !== true;
    return !exists(from) && (!isElsewhere || exists(to));
  }
}

function mapPaths<Result>(plan: PlanFile<Result>, map: (path: string) => string): PlanFile<Result> {
  return {
    ...plan,
    others: plan.others.map(map),
    moves: plan.moves.map((move) => ({ ...move, from: map(move.from), to: map(move.to) })),
  };
}
