/** Loads the decoder of Kubernetes' values when the first such value is shown. It is a file of its own, because most stores hold none. */
import type { Bytes } from '@kv/ctl/browser';
import { isFrame } from '@kv/ctl/kubernetes-recognize';
import { useEffect, useState } from 'preact/hooks';
import { Cell } from '../data/cell.js';
import { loadDecoder, needsDecoder, type Decoder } from '../data/value.js';
import { useCell, type Query } from './hooks.js';

const loaded = new Cell<Query<Decoder | undefined>>({ result: undefined, error: undefined });

/** The result holds undefined if none of the values needs the decoder. */
export function useDecoder(...values: readonly (Bytes | undefined)[]): Query<Decoder | undefined> {
  const query = useCell(loaded);
  const isNeeded = values.some((value) => value !== undefined && needsDecoder(value));
  useEffect(() => {
    if (!isNeeded || loaded.value.result !== undefined) return;
    loadDecoder().then(
      (value) => {
        loaded.set({ result: { value }, error: undefined });
      },
      (cause: unknown) => {
        // An upgrade of the member renames the file, and a browser does not repeat an import that has failed.
        const message = 'The decoder for Kubernetes could not be loaded. Reload the page.';
        loaded.set({ result: { value: undefined }, error: new Error(message, { cause }) });
      },
    );
  }, [isNeeded]);
  const hasFrame = values.some((value) => isFrame(value ?? ''));
  const isLoaded = query.result?.value !== undefined;
  const [inflated, setInflated] = useState<{ values: typeof values; decoder: Decoder }>();
  useEffect(() => {
    if (!hasFrame || !isLoaded) return undefined;
    let isCurrent = true;
    // This cannot fail: the file has been loaded, and a damaged frame is left as it is.
    void loadDecoder(...values).then((decoder) => {
      if (isCurrent) setInflated({ values, decoder });
    });
    return () => {
      isCurrent = false;
    };
  }, [isLoaded, ...values]);
  if (hasFrame && isLoaded) {
    const isReady = inflated?.values.every((value, at) => value === values[at]) === true;
    return { result: isReady ? { value: inflated.decoder } : undefined, error: undefined };
  }
  return isNeeded ? query : { result: { value: undefined }, error: undefined };
}
