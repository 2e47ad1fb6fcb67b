/** Reads the interfaces from their reference pages, which tests generate from the product. The benchmark thus needs none of its internals. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@kv/harness';

const matchesIn = (page: string, pattern: RegExp): RegExpExecArray[] => [
  ...readFileSync(join(ROOT, 'docs/reference', page), 'utf8').matchAll(pattern),
];

/** The gateway's route for each gRPC path. */
export const GATEWAY_ROUTES: ReadonlyMap<string, string> = new Map(
  matchesIn('http.md', /^\| `(\/v3\/[^`]+)`[^|]*\| `([\w.]+\/\w+)`/gm).map(
    ([, route = '', method = '']) => [`/${method}`, route],
  ),
);

/** The parameters of `/kv/`. */
export const KV_PARAMETERS: readonly string[] = matchesIn(
  'http.md',
  /^\| `(\w+)(?:=\w+)?` +\| `(?:GET|PUT)`/gm,
).map(([, name = '']) => name);

export const commandsOf = (tool: 'kvctl' | 'kvutl'): string[] =>
  matchesIn(`${tool}.md`, /^### kv[cu]tl (.+)$/gm).map(([, command = '']) => command);
