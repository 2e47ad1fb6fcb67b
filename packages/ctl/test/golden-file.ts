/** The golden files: one for each response, with etcdctl's output in every format. Protobuf is in base64. */
import { readFileSync, writeFileSync } from 'node:fs';

export const FORMATS = ['simple', 'json', 'fields', 'protobuf', 'table'] as const;

/** Title of a section; what follows it is the output, and one newline more. */
export function optionsOf(format: (typeof FORMATS)[number], hex: boolean): string {
  return `-w ${format}${hex ? ' --hex' : ''}`;
}

const fileOf = (answer: string): URL => new URL(`../testdata/${answer}.golden`, import.meta.url);
const isBase64 = (options: string): boolean => options.startsWith('-w protobuf');

/** Outputs by options, one character per byte. */
export function readGolden(answer: string): ReadonlyMap<string, string> {
  const sections = readFileSync(fileOf(answer), 'latin1').split(/^=== (.*)\n/m);
  const outputs = new Map<string, string>();
  for (let i = 1; i < sections.length; i += 2) {
    const [options = '', text = ''] = sections.slice(i, i + 2);
    const output = text.slice(0, -1);
    outputs.set(
      options,
      isBase64(options) ? Buffer.from(output, 'base64').toString('latin1') : output,
    );
  }
  return outputs;
}

export function writeGolden(answer: string, outputs: ReadonlyMap<string, string>): void {
  const sections = Array.from(outputs, ([options, output]) => {
    const text = isBase64(options) ? Buffer.from(output, 'latin1').toString('base64') : output;
    return `=== ${options}\n${text}\n`;
  });
  writeFileSync(fileOf(answer), sections.join(''), 'latin1');
}
