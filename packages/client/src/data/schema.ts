/** Validation by a Standard Schema (https://standardschema.dev), the interface that zod, valibot, ArkType and others share. */
import { describe, wrongArgument } from '../calls/arguments.js';

/** A schema of any library that implements version 1 of Standard Schema. It must validate synchronously. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

interface Issue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
}

interface Verdict {
  readonly value?: unknown;
  readonly issues?: readonly Issue[] | undefined;
  readonly then?: unknown;
}

/** How many issues an error message lists. The error's property `issues` has all of them. */
const ISSUES_SHOWN_MAX = 3;

/** Returns the paths of the fields that a schema has refused, as far as its error names them. */
export function refusedPaths(error: unknown): string[][] {
  const { issues } = Object(error) as Verdict;
  return Array.isArray(issues) ? (issues as readonly Issue[]).map(namesOf) : [];
}

const namesOf = ({ path = [] }: Issue): string[] =>
  Array.from(path, (step) => String(typeof step === 'object' ? step.key : step));

export function isSchema(value: unknown): value is StandardSchema {
  const standard = (value as Partial<StandardSchema> | null | undefined)?.['~standard'];
  return typeof standard?.validate === 'function';
}

/** Converts parsed JSON to the output of a schema or of a checking function, or throws. */
type Validator = (parsed: unknown, isWrite: boolean) => unknown;

export function validatorOf(check: unknown): Validator {
  // ArkType's schemas are functions too, but return their errors instead of throwing them.
  if (isSchema(check)) {
    // Yup implements Standard Schema asynchronously, even for a schema that has no asynchronous test.
    if (Reflect.get(check['~standard'], 'vendor') === 'yup')
      return (parsed) =>
        (check as unknown as { validateSync(value: unknown): unknown }).validateSync(parsed);
    return (parsed) => validate(check, parsed);
  }
  // Effect's schemas are functions that do nothing when they are called.
  if (typeof check === 'function' && 'ast' in check)
    throw new TypeError('convert a schema of Effect to a Standard Schema first');
  if (typeof check !== 'function')
    throw wrongArgument(
      'the argument of `json`',
      'a Standard Schema, a function or `{ bigints }`',
      check,
    );
  return (parsed, isWrite) => {
    const result = (check as (parsed: unknown) => unknown)(parsed);
    if (isDiscardedPromise(result)) throw asynchronousError();
    if (isWrite && isVerdict(result, parsed))
      throw new TypeError(
        'the function given to `json` must return the value or throw, but returns a verdict',
      );
    return result;
  };
}

/** Whether a function has returned nothing, as an assertion does, a boolean, as a type guard does, or the result of `safeParse`. */
function isVerdict(result: unknown, parsed: unknown): boolean {
  if (result === undefined) return parsed !== null;
  if (typeof result === 'boolean') return typeof parsed !== 'boolean';
  const failure = Object(result) as { readonly success?: unknown; readonly error?: unknown };
  return (
    failure.success === false &&
    !('success' in (Object(parsed) as object)) &&
    'issues' in (Object(failure.error ?? failure) as object)
  );
}

/** Nobody awaits such a promise, so its rejection would end the process unless it is handled here. */
function isDiscardedPromise(value: unknown): boolean {
  if (typeof (value as Verdict | null | undefined)?.then !== 'function') return false;
  Promise.resolve(value).catch(() => undefined);
  return true;
}

const asynchronousError = (): TypeError =>
  new TypeError('the schema is asynchronous, and a codec needs a synchronous one');

function validate(schema: StandardSchema, parsed: unknown): unknown {
  const verdict = schema['~standard'].validate(parsed) as Verdict;
  if (isDiscardedPromise(verdict)) throw causeOfPromise(schema, parsed);
  if (verdict.issues === undefined) return verdict.value;
  const issues = [...verdict.issues];
  const shown = issues.slice(0, ISSUES_SHOWN_MAX).map(describeIssue);
  if (issues.length > shown.length) shown.push(`and ${issues.length - shown.length} more`);
  throw Object.assign(new TypeError(shown.join('; ')), { issues });
}

/** zod also returns a promise when a synchronous check throws, or the function that makes a check's message. */
function causeOfPromise(schema: StandardSchema, parsed: unknown): unknown {
  if (Reflect.get(schema['~standard'], 'vendor') !== 'zod') return asynchronousError();
  try {
    // `safeParse` throws the error directly. It makes the messages only when `error` is read.
    const cause = (schema as { safeParse?(parsed: unknown): { error?: unknown } }).safeParse?.(
      parsed,
    ).error;
    return new TypeError('a check of the schema has thrown, or is asynchronous', { cause });
  } catch (error) {
    return describe(error) === '$ZodAsyncError' ? asynchronousError() : error;
  }
}

function describeIssue(issue: Issue): string {
  const names = namesOf(issue);
  return names.length === 0 ? issue.message : `${names.join('.')}: ${issue.message}`;
}
