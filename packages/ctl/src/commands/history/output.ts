/** Prints keys, values and changes. Everything that comes from the store is quoted, so that escape sequences stay text. */
import { quote, type ByteString } from '@kv/cli';
import { hiddenText, isSecret } from '../../kubernetes/recognize.js';
import type { Content, Step } from '../../changes/store.js';
import type { Session } from '../../connect/session.js';
import { errorText } from '../../connect/error-text.js';
import type { Command } from '../../context.js';
import { decompressed } from '../../decompress.js';
import { ExitCode, ExitError } from '../../exit.js';
import { OutputClosed } from '../../io.js';
import { unsupported } from '../../print/printer.js';
import { hasCode } from './cluster.js';

const COMPACTED_HINT =
  'Hint: The cluster no longer has that revision. `kvutl snapshot dump` reads older keys from a snapshot or a backup, and `kvctl import` writes them back.';

const NO_SPACE_HINT =
  'Hint: The store is full. Freeing space takes a compaction, which discards the old values, so first save them with `kvctl snapshot save FILE`, with one member in --endpoints.';

export const RESUME_HINT =
  'If an earlier run has saved a plan, `kvctl undo --resume FILE` still writes it.';

export const keysText = (count: number): ByteString => `${count} ${count === 1 ? 'key' : 'keys'}`;

export function contentText({ value, lease }: Content, bytesMax: number = Infinity): ByteString {
  const rest = value.length > bytesMax ? `... (${value.length} bytes)` : '';
  const attached = lease === 0n ? '' : ` (lease ${lease.toString(16)})`;
  return quote(value.slice(0, bytesMax)) + rest + attached;
}

/** One line without its newline: `+` for a key that is created, `-` for one that is deleted, and `~` for one that changes. */
export function stepText(step: Step, bytesMax: number = Infinity): ByteString {
  const { key } = step;
  // A plan shortens values, and shows them without being asked to. `diff` prints them exactly.
  const isPlan = bytesMax < Infinity;
  const [before, after] = [step.before, step.after].map((each) => {
    if (each === undefined) return undefined;
    const value = isPlan ? decompressed(each.value) : each.value;
    return { value, lease: each.lease, note: value === each.value ? '' : ' (compressed)' };
  });
  const mark = before === undefined ? '+' : after === undefined ? '-' : '~';
  const sides = [before, after].filter((each) => each !== undefined);
  if (isPlan && sides.some(({ value }) => isSecret(value, key))) {
    const hidden = sides.map(({ value, note }) => hiddenText(value) + note);
    const isChanged = mark === '~' && before?.value !== after?.value;
    return `${mark} ${quote(key)} ${hidden.join(' -> ')}${isChanged ? ' [the values differ]' : ''}`;
  }
  const contents = sides.map((each) => contentText(each, bytesMax) + each.note);
  return `${mark} ${quote(key)} ${contents.join(' -> ')}${hiddenDifference(before, after, bytesMax)}`;
}

/** The part that is cut off may hold the only difference, or another one than the line shows. */
function hiddenDifference(
  a: Content | undefined,
  b: Content | undefined,
  bytesMax: number,
): ByteString {
  if (a === undefined || b === undefined) return '';
  const isHidden = a.value.slice(bytesMax) !== b.value.slice(bytesMax);
  return isHidden ? ' [the values differ further on]' : '';
}

/** Whether `-w json` was given. Formats other than that and the simple one are refused. */
export function wantsJson({ printer: { format } }: Session): boolean {
  if (format !== 'json' && format !== 'simple') unsupported(format);
  return format === 'json';
}

/** Reports a failed request of the command as other commands do, with etcd's text and a hint. `ifCompacted` adds sentences to that of a compaction. */
export function reportingFailures(command: Command, ...ifCompacted: readonly string[]): Command {
  return async (context) => {
    try {
      return await command(context);
    } catch (error) {
      if (error instanceof ExitError || error instanceof OutputClosed) throw error;
      // The usual hint names --rev, which these commands lack.
      if (hasCode(error, 'compacted'))
        throw new ExitError(
          ExitCode.error,
          `${errorText(error)}\n${[COMPACTED_HINT, ...ifCompacted].join(' ')}`,
        );
      // The usual hint advises a compaction, and no plan has been saved yet.
      if (hasCode(error, 'noSpace'))
        throw new ExitError(ExitCode.error, `${errorText(error)}\n${NO_SPACE_HINT}`);
      throw new ExitError(ExitCode.error, errorText(error), { cause: error });
    }
  };
}
