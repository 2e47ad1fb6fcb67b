/**
 * Reads and writes the golden file of the gateway test. Each block holds an HTTP request and the response of etcd:
 *
 * ```
 * POST /v3/kv/range as=root
 * {"key":"Zm9v"}
 * ----
 * 200 json
 * {"header":{...}}
 * ```
 */

export interface GatewayRequest {
  /** The HTTP method, or `SOCKET` for a WebSocket whose messages are the lines of the body. */
  readonly method: string;
  readonly path: string;
  /** The user whose token is sent with the request, if any. */
  readonly user: string | undefined;
  /** The user whose client certificate is presented. If undefined, the request is sent without TLS. */
  readonly certificate: string | undefined;
  /** The number of response lines after which the client disconnects. `Infinity` reads the response to its end. */
  readonly lines: number;
  /** The request headers, which the file writes as `Name:value` after the path. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

export interface Block {
  /** The comment lines that precede the request in the file. */
  readonly head: string;
  /** The request exactly as it is written in the file. */
  readonly text: string;
  readonly request: GatewayRequest;
  readonly answer: string;
}

const SEPARATOR = '\n----\n';

export function readScript(file: string): readonly Block[] {
  return file
    .split(/\n\n(?=#|[A-Z]+ \/)/)
    .filter((block) => block.includes(SEPARATOR))
    .map((block) => {
      const [before = '', answer = ''] = block.split(SEPARATOR);
      const text = before.replace(/^(?:#.*\n)+\n?/, '');
      const head = before.slice(0, before.length - text.length);
      return { head, text, request: requestOf(text), answer: answer.trimEnd() };
    });
}

export const writeScript = (blocks: readonly Block[]): string =>
  blocks.map(({ head, text, answer }) => `${head}${text}${SEPARATOR}${answer}\n`).join('\n');

function requestOf(text: string): GatewayRequest {
  const [first = '', ...body] = text.split('\n');
  const [method = '', path = '', ...words] = first.split(' ');
  const option = (name: string): string | undefined =>
    words.find((word) => word.startsWith(`${name}=`))?.slice(name.length + 1);
  const fields = words.flatMap((word) => {
    const [, name, value] = /^([\w-]+):(.*)$/.exec(word) ?? [];
    return name === undefined || value === undefined ? [] : [[name, value] as const];
  });
  return {
    method,
    path,
    body: body.join('\n'),
    user: option('as'),
    certificate: option('tls'),
    lines: Number(option('lines') ?? Infinity),
    headers: Object.fromEntries(fields),
  };
}
