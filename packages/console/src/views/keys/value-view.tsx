/** Shows a value in the format that the user chooses. */
import type { Pair } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { FORMATS, identityOf, inspect, linesOf, type Format } from '../../data/value.js';
import { Code } from '../../ui/code.js';
import { Button, Choice } from '../../ui/controls.js';
import { download } from '../../ui/download.js';
import { useAction } from '../../ui/hooks.js';
import { Badge, Empty, Problem, toast } from '../../ui/notices.js';

export function ValueView({ pair }: { readonly pair: Pair }): JSX.Element {
  const value = useMemo(() => inspect(pair.value), [pair.value]);
  const [chosen, setChosen] = useState<Format>();
  const { error, run } = useAction();
  const format = chosen !== undefined && value.formats.includes(chosen) ? chosen : value.formats[0];
  const identity = identityOf(value);
  const copy = async (): Promise<void> => {
    const exact = format === 'Text' ? value.text : undefined;
    await navigator.clipboard.writeText(exact ?? linesOf(value, format).join('\n'));
    toast('Copied.');
  };
  const fileName =
    pair.key
      .slice(pair.key.lastIndexOf('/') + 1)
      .slice(0, 100)
      .replace(/[^\w.-]/g, '_') || 'value';
  if (pair.value === '') return <Empty icon="file" title="The value is empty" />;
  return (
    <>
      <div class="toolbar">
        <Choice
          label="Show as"
          options={FORMATS}
          value={format}
          disabled={FORMATS.filter((each) => !value.formats.includes(each))}
          onChange={setChosen}
        />
        <p class="kind">
          {identity && (
            <>
              <Badge tone="info">{identity.kind}</Badge>
              <bdi>{identity.apiVersion}</bdi>
            </>
          )}
          <span class="muted">{value.type}</span>
        </p>
        <div class="actions">
          {/* Browsers offer the clipboard only to pages on HTTPS or on localhost. */}
          {isSecureContext && (
            <Button
              kind="quiet"
              icon="copy"
              label="Copy as shown"
              onClick={() => {
                run(copy);
              }}
            />
          )}
          <Button
            kind="quiet"
            icon="download"
            label="Download the exact bytes"
            onClick={() => {
              download(fileName, [pair.value]);
            }}
          />
        </div>
      </div>
      <Problem error={error} />
      <Code key={format} value={value} format={format} />
    </>
  );
}
