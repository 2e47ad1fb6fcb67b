/**
 * Internal entry point. The entry point `@kv/mvcc/response-plan`: a part of a response as instructions, which a thread without the store can carry out. It loads
 * no database engine.
 *
 * The plan is a series of sections. Each is a field number (1 byte) and a length (4), followed by a plan of pairs for that field
 * (`pair-plan.ts`). With the field number 0, the bytes themselves follow.
 */
import { Buffer } from 'node:buffer';
import { copyBytes } from '../backend/sqlite/copy-bytes.js';
import { PlanReader } from './pair-plan.js';
import type { PairRun } from './pair-run.js';

/** A piece of a response: either encoded bytes, or key-value pairs to encode as a repeated field. */
export type Piece = Uint8Array | { readonly field: number; readonly run: PairRun };

const SECTION_HEADER_BYTES = 5;
const PLAIN = 0;

function sectionBytes(piece: Piece): number {
  return piece instanceof Uint8Array
    ? piece.length
    : (piece.run.plan?.length ?? piece.run.fieldBytes);
}

/** Returns the plan of the pieces, or undefined if none of them is still to be read. */
export function planResponse(pieces: readonly Piece[]): Uint8Array | undefined {
  if (pieces.every((piece) => piece instanceof Uint8Array || piece.run.plan === undefined))
    return undefined;
  const plan = Buffer.allocUnsafeSlow(
    pieces.reduce((bytes, piece) => bytes + SECTION_HEADER_BYTES + sectionBytes(piece), 0),
  );
  let at = 0;
  for (const piece of pieces) {
    const isPlain = piece instanceof Uint8Array || piece.run.plan === undefined;
    plan[at] = isPlain ? PLAIN : piece.field;
    at = plan.writeUInt32BE(sectionBytes(piece), at + 1);
    if (piece instanceof Uint8Array) plan.set(piece, at);
    else if (piece.run.plan === undefined) piece.run.write(plan, at, piece.field);
    else plan.set(piece.run.plan, at);
    at += sectionBytes(piece);
  }
  return plan;
}

/**
 * Returns a function that fills `into` with the bytes of a plan. It returns false if the file lacks an intact record. The store's own
 * thread must then write those pieces, and reports the damage if there is any.
 */
export function responsePlanReader(): (plan: Uint8Array, into: Uint8Array) => boolean {
  const reader = new PlanReader();
  const read = (plan: Uint8Array, into: Uint8Array): boolean => {
    const view = new DataView(plan.buffer, plan.byteOffset, plan.length);
    let at: number | undefined = 0;
    for (let section = 0; section < plan.length && at !== undefined;) {
      const field = view.getUint8(section);
      const start = section + SECTION_HEADER_BYTES;
      section = start + view.getUint32(section + 1);
      if (field === PLAIN) {
        copyBytes(plan, start, section, into, at);
        at += section - start;
      } else at = reader.write(plan.subarray(start, section), into, at, field);
    }
    return at === into.length;
  };
  return (plan, into) => {
    try {
      return read(plan, into);
    } catch {
      // For example, damage can make a value look compressed on a Node without zstd. The store's own thread will meet the same error.
      return false;
    }
  };
}
