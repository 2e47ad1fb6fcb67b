/** JSON as Go's encoding/json writes it: integers of any size as numbers, bytes in base64, members in a given order. */
import { toText, type ByteString } from '@kv/cli';

/** Text is a `ByteString`; bytes become base64. */
export type Json =
  | bigint
  | number
  | boolean
  | null
  | ByteString
  | Uint8Array
  | readonly Json[]
  | JsonObject;

/** Members in order. */
export class JsonObject {
  readonly members: readonly JsonMember[];

  constructor(members: readonly (JsonMember | undefined)[]) {
    this.members = members.filter((member) => member !== undefined);
  }
}
export type JsonMember = readonly [name: string, value: Json];

/** A member that is always there. */
export function always(name: string, value: Json): JsonMember {
  return [name, value];
}

/** A member that Go leaves out when it is zero, false, empty or nil (`omitempty`). */
export function unlessEmpty(name: string, value: Json | undefined): JsonMember | undefined {
  return value === undefined || isEmpty(value) ? undefined : [name, value];
}

function isEmpty(value: Json): boolean {
  if (value === null || value === false || value === 0 || value === 0n || value === '') return true;
  return (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0;
}

export function writeJson(value: Json): ByteString {
  let text = '';
  addJson(value, (piece) => {
    text += piece;
  });
  return text;
}

/** Passes the text to `add` in pieces, none of which is longer than one key or value. */
export function addJson(value: Json, add: (piece: ByteString) => void): void {
  if (typeof value === 'string') add(writeString(value));
  else if (value === null || typeof value !== 'object') add(String(value));
  else if (value instanceof Uint8Array) add(`"${Buffer.from(value).toString('base64')}"`);
  else if (value instanceof JsonObject) {
    add('{');
    for (const [at, [name, member]] of value.members.entries()) {
      add(`${at > 0 ? ',' : ''}"${name}":`);
      addJson(member, add);
    }
    add('}');
  } else {
    add('[');
    for (const [at, item] of value.entries()) {
      if (at > 0) add(',');
      addJson(item, add);
    }
    add(']');
  }
}

/** Characters that Go escapes beside those of JSON: for HTML, and for old JavaScript. Invalid UTF-8 becomes `\ufffd`. */
function writeString(bytes: ByteString): ByteString {
  const text = JSON.stringify(toText(bytes)).replace(
    /[<>&\u2028\u2029\ufffd]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
  return Buffer.from(text, 'utf8').toString('latin1');
}
