/** The types of `command-reference.mjs`. */
import type { CommandSpec, FlagSpec } from '../../packages/cli/dist/index.js';

export function flagTable(flags: readonly FlagSpec[]): string;
/** Returns a section for each command below `root`, in alphabetical order. The global flags of `root` are left out. */
export function commandSections(program: string, root: CommandSpec): string;
