/**
 * Copies the value of each flag into the configuration objects (`DaemonConfig`, `MemberConfig` and others), at the
 * fields that the flag's declaration names. Also derives the types of those fields from the declarations.
 */
import { toMs } from '@kv/base';
import { toCount } from './flags/counts.js';
import type { FlagFields, FlagSpec, FlagType, ParsedValues } from './flags/flag-spec.js';
import { ALL_FLAGS, type KnownFlag } from './flags/table.js';
import type { Note } from './report.js';
import type { Settings } from './settings.js';

type Target = keyof FlagFields;

type DefaultValue<T extends FlagType> = ParsedValues[T] extends bigint ? number : ParsedValues[T];

/** The type that the value of the flag `F` has in a configuration object. */
type ValueOf<F extends KnownFlag> = F extends { readonly convert: (...args: never) => infer Value }
  ? Value
  : DefaultValue<F['type']>;

/** The name of the field that the flag `F` fills in the configuration object `T`, or `never` if it fills none. */
type FieldOf<F, T extends Target> = F extends {
  readonly fields: Record<T, infer Name extends string>;
}
  ? Name
  : never;

/**
 * The fields that flags fill in the configuration object `T`. A field is optional if its flag's `convert` can return
 * undefined.
 */
type FieldsOf<T extends Target> = {
  readonly [F in KnownFlag as undefined extends ValueOf<F> ? never : FieldOf<F, T>]: ValueOf<F>;
} & {
  readonly [F in KnownFlag as undefined extends ValueOf<F> ? FieldOf<F, T> : never]?: NonNullable<
    ValueOf<F>
  >;
};

/** For each configuration object (`daemon`, `member`, `clientTls` and so on), the fields that flags fill directly. */
export type ConfigFields = { readonly [T in Target]: FieldsOf<T> };

/**
 * Builds the configuration objects, by copying each flag's value into the fields that its declaration names. The
 * settings must have passed validation.
 */
export function configFields(settings: Settings, notes: Note[]): ConfigFields {
  const targets: Record<string, Record<string, unknown>> = {};
  for (const flag of ALL_FLAGS) {
    if (flag.fields === undefined) continue;
    const value = valueOf(flag, settings, notes);
    for (const [target, field] of Object.entries<string>({ ...flag.fields })) {
      const fields = (targets[target] ??= {});
      if (value !== undefined) fields[field] = value;
    }
  }
  // The cast is safe: the loop builds at run time the objects that `FieldsOf` describes, from the same flag
  // declarations.
  return targets as ConfigFields;
}

function valueOf(flag: FlagSpec, settings: Settings, notes: Note[]): unknown {
  const value = settings.value(flag);
  if (flag.convert !== undefined) return flag.convert(value, notes);
  if (typeof value !== 'bigint') return value;
  return flag.type === 'duration' ? toMs(value) : toCount(value);
}
