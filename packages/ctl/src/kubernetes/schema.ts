/**
 * Reads the generated schema. A field is written `number:name:type`, where a missing type means a string. `[]` follows for a list, and `{}` for
 * a map. A final `?` means that JSON omits the zero value, and `!` that JSON has null if the field is absent. The fields of a message
 * named `...` are inlined, and a field named `=` is shown in place of its message.
 */
import { KINDS, MESSAGES } from './generated-schema.js';

export interface Rule {
  readonly number: number;
  readonly name: string;
  readonly type: string;
  readonly shape: 'single' | 'list' | 'map';
  readonly omitsZero: boolean;
  readonly isNullIfAbsent: boolean;
}

export const INLINED = '...';
export const IN_PLACE = '=';

/** The type of a kind that the schema lacks. Every kind has its metadata in the first field. */
const ANY_KIND = 'AnyKind';

const FIELD = /(\d+):([\w$.=-]+)(?::(\w+))?(\[\]|\{\})?([?!])?/g;

const rulesByType = new Map<string, readonly Rule[]>();

export function rulesOf(type: string): readonly Rule[] {
  let rules = rulesByType.get(type);
  if (rules === undefined) {
    const text = type === ANY_KIND ? '1:metadata:ObjectMeta' : (MESSAGES[type] ?? '');
    rules = [...text.matchAll(FIELD)].map(
      ([, number, name = '', type = 'string', shape, mark]) => ({
        number: Number(number),
        name,
        type,
        shape: shape === undefined ? 'single' : shape === '[]' ? 'list' : 'map',
        omitsZero: mark === '?',
        isNullIfAbsent: mark === '!',
      }),
    );
    rulesByType.set(type, rules);
  }
  return rules;
}

export const typeOfKind = (apiVersion: string, kind: string): string =>
  KINDS[`${apiVersion} ${kind}`] ?? ANY_KIND;

/** Finds the field that holds a name of the JSON form. For a name in an inlined message, that is the inlined field. */
export function ruleFor(type: string, name: string): Rule | undefined {
  return rulesOf(type).find((rule) =>
    rule.name === INLINED ? ruleFor(rule.type, name) !== undefined : rule.name === name,
  );
}
