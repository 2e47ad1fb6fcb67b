/** Changes one field of a JSON value in place, so that all other bytes stay as they are. */
import { encodeText, fromByteString } from '@kv/wire';
import { textOf, type Bytes } from './bytes.js';
import { KubernetesError } from './errors.js';
import { jsonText, TOKEN, type Json, type Path } from './json.js';

/** A member of an object, or an item of a list. */
interface Part {
  readonly step: Path[number];
  readonly start: number;
  readonly valueStart: number;
  readonly end: number;
}

function partsOf(container: Bytes): Part[] {
  const isObject = container.trimStart().startsWith('{');
  const parts: Part[] = [];
  let name: RegExpExecArray | undefined;
  let [depth, valueStart] = [0, 0];
  for (const match of container.matchAll(TOKEN)) {
    const [token] = match;
    const closes = token === '}' || token === ']';
    if (depth === 1 && !closes) {
      if (isObject && name === undefined) {
        name = match;
        continue;
      }
      valueStart = match.index;
    }
    const isOutermost = depth === 0;
    depth += closes ? -1 : Number(token === '{' || token === '[');
    if (depth !== 1 || isOutermost) continue;
    const step = name ? (JSON.parse(textOf(fromByteString(name[0]))) as string) : parts.length;
    const end = match.index + token.length;
    parts.push({ step, start: name?.index ?? valueStart, valueStart, end });
    name = undefined;
  }
  return parts;
}

/** Sets the field at the path, or removes it if `json` is undefined. `text` must be valid JSON. */
export function editJson(text: Bytes, path: Path, json: Json | undefined): Bytes {
  const [step, ...rest] = path;
  if (step === undefined) return encodeText(jsonText(json ?? null));
  const [open, close] = typeof step === 'string' ? (['{', '}'] as const) : (['[', ']'] as const);
  if (text === 'null') return editJson(open + close, path, json);
  const parts = partsOf(text);
  const at = parts.findLastIndex((part) => part.step === step);
  const part = parts[at];
  const isBeyondList = typeof step === 'number' && part === undefined && step !== parts.length;
  if (!text.trimStart().startsWith(open) || isBeyondList) {
    throw new KubernetesError('no_such_field', `there is no field or item "${step}"`);
  }
  const splice = (start: number, end: number, middle: Bytes): Bytes =>
    text.slice(0, start) + middle + text.slice(end);
  if (part === undefined) {
    const end = parts.at(-1)?.end ?? text.lastIndexOf(close);
    const name = typeof step === 'string' ? `${encodeText(jsonText(step))}:` : '';
    return splice(end, end, (parts.length > 0 ? ',' : '') + name + editJson('null', rest, json));
  }
  if (json !== undefined || rest.length > 0) {
    const { valueStart, end } = part;
    return splice(valueStart, end, editJson(text.slice(valueStart, end), rest, json));
  }
  // One of the neighbouring commas goes with the part.
  const next = parts[at + 1];
  if (next !== undefined) return splice(part.start, next.start, '');
  return splice(parts[at - 1]?.end ?? part.start, part.end, '');
}
