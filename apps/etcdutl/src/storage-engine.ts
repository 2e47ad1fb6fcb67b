/** `--storage-engine` of the commands that write a store. */
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { toText } from '@kv/ctl/grammar';
import {
  convertStore,
  engineNames,
  isEngineName,
  type Converted,
  type EngineName,
} from '@kv/engine';
import { logTo, type Utility } from './utility.js';

/** The engine that was asked for. Exit 128 for a name that is none. */
export function engineOf({ flags }: Utility): EngineName {
  const engine = toText(flags.string('storage-engine'));
  if (isEngineName(engine)) return engine;
  const known = engineNames.join(', ');
  const what = `--storage-engine must be one of ${known}, got ${JSON.stringify(engine)}`;
  throw new ExitError(ExitCode.badArgs, what);
}

/** See `convertStore`. Its steps are logged. */
export function takeTo(
  { io }: Utility,
  path: string,
  engine: EngineName,
): Promise<Converted | undefined> {
  const onStep = (step: string): void => {
    logTo(io, 'info', `${step} the store`, { path, 'storage-engine': engine });
  };
  return convertStore(path, engine, { onStep });
}
