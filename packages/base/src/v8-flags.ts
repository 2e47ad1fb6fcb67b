/**
 * The only way in which our programs tune V8. Its flags are no stable interface: a new version may drop one, or abort if one changes while it
 * runs. So they are set only on the versions of Node that the tests run on, and `KV_V8_TUNING=off` leaves them alone there too.
 */
import v8 from 'node:v8';

const TESTED_NODES: readonly number[] = [22, 24, 26];

/** The flags that we set, each with the first tested version of Node that has it. An older V8 would print an error. */
export const V8_FLAGS = {
  'battery-saver-mode': 26,
  'external-memory-accounted-in-global-limit': 26,
  'gc-memory-reducer-start-delay-ms': 26,
  'heap-growing-percent': 22,
  'invocation-count-for-maglev': 22,
  'invocation-count-for-turbofan': 22,
  'maglev-destroy-on-background': 26,
  'memory-pool-timeout': 26,
  'memory-reducer-delay-ms': 26,
  'minimum-invocations-after-ic-update': 22,
  'minimum-invocations-before-optimization': 26,
  'semi-space-growth-factor': 22,
} as const;

/** Returns whether this process may use a measure that works from the major version `sinceNode` on. */
export function mayTuneV8(sinceNode = 0): boolean {
  const major = Number.parseInt(process.versions.node, 10);
  return (
    process.env['KV_V8_TUNING'] !== 'off' && TESTED_NODES.includes(major) && major >= sinceNode
  );
}

/** Does nothing if tuning is off, or if this V8 lacks the flag. */
export function setV8Flag(name: keyof typeof V8_FLAGS, value: number | boolean): void {
  if (!mayTuneV8(V8_FLAGS[name])) return;
  if (typeof value === 'number') v8.setFlagsFromString(`--${name}=${value}`);
  else v8.setFlagsFromString(`--${value ? '' : 'no-'}${name}`);
}
