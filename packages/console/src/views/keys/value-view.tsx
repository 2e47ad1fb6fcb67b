/** Shows a value in the format that the user chooses. */
import type { Pair } from '@kv/ctl/browser';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import {
  FORMATS,
  holdsSecret,
  identityOf,
  inspect,
  linesOf,
  type Decoder,
  type Format,
} from '../../data/value.js';
import { Code, keyText, SecretSwitch } from '../../ui/code.js';
import { Button, Choice } from '../../ui/controls.js';
import { useDecoder } from '../../ui/decoder.js';
import { downloadValue } from '../../ui/download.js';
import { useAction } from '../../ui/hooks.js';
import { Badge, Empty, Loaded, Problem } from '../../ui/notices.js';
import { toast } from '../../ui/toast.js';

type Named = Pick<Pair, 'key' | 'value'>;

export function ValueView({ pair }: { readonly pair: Named }): JSX.Element {
  return (
    <Loaded query={useDecoder(pair.value)}>
      {(decoder) => <Decoded pair={pair} decoder={decoder} />}
    </Loaded>
  );
}

function Decoded(props: {
  readonly pair: Named;
  readonly decoder: Decoder | undefined;
}): JSX.Element {
  const { pair, decoder } = props;
  const [showsSecrets, setShowsSecrets] = useState(false);
  const value = useMemo(
    () => inspect(pair.value, { decoder, showsSecrets, storedAt: pair.key }),
    [pair.key, pair.value, decoder, showsSecrets],
  );
  const [chosen, setChosen] = useState<Format>();
  const { error, run } = useAction();
  const format = chosen !== undefined && value.formats.includes(chosen) ? chosen : value.formats[0];
  const identity = identityOf(value);
  const copy = async (): Promise<void> => {
    const exact = format === 'Text' ? value.text : undefined;
    await navigator.clipboard.writeText(exact ?? linesOf(value, format).join('\n'));
    toast(`Copied the value of ${keyText(pair.key)}.`);
  };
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
          {holdsSecret(pair.value, { decoder, storedAt: pair.key }) && (
            <SecretSwitch isShown={showsSecrets} onChange={setShowsSecrets} />
          )}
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
              downloadValue(pair.key, pair.value);
            }}
          />
        </div>
      </div>
      <Problem error={error} />
      <Code key={format} value={value} format={format} />
    </>
  );
}
