/**
 * The only way in which our programs tune V8. Its flags are no stable interface: a new version may drop one, or abort if one changes while it
 * runs. So they are set only on the major version of Node that the tests run on, and `KV_V8_TUNING=off` leaves them alone there too.
 */
import v8 from 'node:v8';

const TESTED_NODE = 26;

/** The flags that we set. */
export const V8_FLAGS = [
  'battery-saver-mode',
  'external-memory-accounted-in-global-limit',
  'gc-memory-reducer-start-delay-ms',
  'heap-growing-percent',
  'invocation-count-for-maglev',
  'invocation-count-for-turbofan',
  'maglev-destroy-on-background',
  'memory-pool-timeout',
  'memory-reducer-delay-ms',
  'minimum-invocations-after-ic-update',
  'minimum-invocations-before-optimization',
  'semi-space-growth-factor',
] as const;

/** Returns whether this process may use measures that depend on the internals of V8. */
export const mayTuneV8 = (): boolean =>
  process.env['KV_V8_TUNING'] !== 'off' &&
  Number.parseInt(process.versions.node, 10) === TESTED_NODE;

/** Does nothing if tuning is off. */
export function setV8Flag(name: (typeof V8_FLAGS)[number], value: number | boolean): void {
  if (!mayTuneV8()) return;
  if (typeof value === 'number') v8.setFlagsFromString(`--${name}=${value}`);
  else v8.setFlagsFromString(`--${value ? '' : 'no-'}${name}`);
}
