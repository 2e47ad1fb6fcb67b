/**
 * Values that compress about 4 to 1 and never repeat. A value consists of lines, each with a field name and random bytes. The random
 * bytes limit the ratio even for a store that compresses many values together, or with a dictionary.
 */
import { Random } from './random.js';
import type { Resource } from './resources.js';

/** The values of one object. All have the same size. */
export interface ValueForm {
  readonly bytes: number;
  /** Writes a new value into a buffer of `bytes`. */
  fill(value: Buffer): void;
}

/** Each function chooses the form of a new object. */
export type ValueForms = Readonly<Record<Resource, () => ValueForm>>;

export const VALUE_BYTES_MAX = 10_000;

const POD_BYTES_MIN = 4000;
const LINE_BYTES = 64;
const RANDOM_BYTES = 12;
/** A further field name comes into use after this many lines, so larger values have more variety. */
const LINES_PER_NAME = 16;
const NAMES = [
  'metadata.uid',
  'metadata.labels.pod-template-hash',
  'spec.containers.env.value',
  'status.containerStatuses.imageID',
  'spec.volumes.projected.sources',
  'status.conditions.lastTransitionTime',
  'metadata.managedFields.fieldsV1',
  'spec.tolerations.key',
  'metadata.ownerReferences.uid',
  'status.containerStatuses.containerID',
];

function makeTemplate(): Buffer {
  const random = new Random(0);
  const template = Buffer.alloc(VALUE_BYTES_MAX);
  for (let line = 0; line * LINE_BYTES < VALUE_BYTES_MAX; line += 1) {
    const name = NAMES[random.below(1 + Math.floor(line / LINES_PER_NAME))] ?? '';
    template.write(`${' '.repeat(RANDOM_BYTES)}${name}`.padEnd(LINE_BYTES), line * LINE_BYTES);
  }
  return template;
}

const template = makeTemplate();

/** Fills `value`, which has at most `VALUE_BYTES_MAX` bytes, with a new value. */
export function fillValue(value: Buffer, random: Random): void {
  template.copy(value, 0, 0, value.length);
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  for (let line = 0; line + RANDOM_BYTES <= value.length; line += LINE_BYTES) {
    for (let at = line; at < line + RANDOM_BYTES; at += 4) view.setInt32(at, random.word(), true);
  }
}

export function randomForms(random: Random): ValueForms {
  const fill = (value: Buffer): void => {
    fillValue(value, random);
  };
  return {
    leases: () => ({ bytes: 500, fill }),
    events: () => ({ bytes: 700, fill }),
    nodes: () => ({ bytes: 6000, fill }),
    pods: () => ({
      bytes: POD_BYTES_MIN + random.below(VALUE_BYTES_MAX - POD_BYTES_MIN + 1),
      fill,
    }),
  };
}
