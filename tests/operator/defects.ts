/**
 * Defects that show that the campaign's checks work. Each of them was once a real fault. The product has no hook for them: a module that is
 * preloaded into each member rewrites the built code as it loads.
 */
import { readFileSync } from 'node:fs';
import type { ActionName } from './actions.js';
import type { PromiseName } from './ledger.js';

export interface Defect {
  /** The built file, relative to `packages/`. */
  readonly file: string;
  /** Code that must occur exactly once in that file. */
  readonly code: string;
  readonly replacement: string;
  /** The action that exposes the defect, and the promise that it breaks then. */
  readonly action: ActionName;
  readonly promise: PromiseName;
}

const TABLE = {
  /** A founder that is removed while it waits for its repair founds the cluster again. */
  'founds-after-removal': {
    file: 'member/dist/autopilot/founding-and-repair/member-machine/entering.js',
    code: 'return move.refuse(wasRemoved(flags, clusterId));',
    replacement:
      "return entry.type === 'found' && memory.hasAsked ? move.end({ type: 'found' }) : move.refuse(wasRemoved(flags, clusterId));",
    action: 'remove-waiting',
    promise: 'no second founding',
  },
  /** With `--autopilot`, a member whose WAL was deleted closes its store before a repair has been granted. */
  'closes-deleted-store': {
    file: 'server/dist/daemon/withdrawal.js',
    code: 'return await askForRepair(withdrawal, routes, parts);',
    replacement: 'return withdrawal.loss;',
    action: 'wipe-all-running',
    promise: 'no readable copy is given up',
  },
  /** A repair sets the damaged data aside although the disk has no room for the new ones. */
  'no-room-check': {
    file: 'member/dist/autopilot/founding-and-repair/rules.js',
    code: 'return 2 * storeBytes + SPARE_BYTES;',
    replacement: 'return 0;',
    action: 'damage-on-full-disk',
    promise: 'no repair without room',
  },
} satisfies Record<string, Defect>;

export type DefectName = keyof typeof TABLE;
export const DEFECTS: Readonly<Record<DefectName, Defect>> = TABLE;
export const DEFECT_NAMES = Object.keys(DEFECTS) as readonly DefectName[];

/** Returns the URL of the module that plants the defect, for Node's `--import`. Throws if the code that it changes is gone. */
export function plantingModule(name: DefectName): string {
  const { file, code, replacement } = DEFECTS[name];
  const url = new URL(`../../packages/${file}`, import.meta.url);
  const parts = readFileSync(url, 'utf8').split(code);
  if (parts.length !== 2) {
    throw new Error(
      `the defect ${name} cannot be planted: ${file} has "${code}" ${parts.length - 1} times`,
    );
  }
  const source = `
    process.getBuiltinModule('node:module').registerHooks({
      load(url, context, next) {
        const loaded = next(url, context);
        if (url !== ${JSON.stringify(url.href)}) return loaded;
        const text = Buffer.from(loaded.source).toString();
        return { ...loaded, source: text.split(${JSON.stringify(code)}).join(${JSON.stringify(replacement)}) };
      },
    });`;
  return `data:text/javascript;base64,${Buffer.from(source).toString('base64')}`;
}
