/** A modal dialog. The browser keeps the focus inside it and closes it on Escape. */
import type { ComponentChildren, JSX } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { Button } from './controls.js';
import { useAction } from './hooks.js';
import { Problem } from './notices.js';

interface DialogProps {
  readonly title: string;
  readonly onClose: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({ title, onClose, children }: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    const dialog = element.current;
    dialog?.showModal();
    return () => {
      dialog?.close();
      (opener?.isConnected === true ? opener : document.querySelector('main'))?.focus();
    };
  }, []);
  return (
    <dialog
      ref={element}
      aria-labelledby={id}
      // A browser closes the dialog at the second Escape even if the first was refused. The owner decides when it goes.
      onClose={({ currentTarget }) => {
        if (currentTarget.isConnected) currentTarget.showModal();
      }}
      onCancel={(event) => {
        event.preventDefault();
        onClose();
      }}
    >
      <div class="dialog-heading">
        <h2 id={id}>{title}</h2>
        <Button kind="quiet" icon="close" label="Close" onClick={onClose} />
      </div>
      <div class="stack">{children}</div>
    </dialog>
  );
}

/** Asks before a destructive action, and stays open to show its error. */
export function Confirm(
  props: DialogProps & { readonly verb: string; readonly action: () => Promise<void> | void },
): JSX.Element {
  const { isBusy, error, run } = useAction(`"${props.verb}"`);
  // A request that was sent cannot be taken back, so closing would only hide its outcome.
  const close = isBusy ? () => undefined : props.onClose;
  return (
    <Dialog title={props.title} onClose={close}>
      {props.children}
      <Problem error={error} isResult />
      <div class="actions end">
        <Button isDisabled={isBusy} onClick={close}>
          Cancel
        </Button>
        <Button
          kind="danger"
          isDisabled={isBusy}
          onClick={() => {
            run(async () => {
              await props.action();
              props.onClose();
            });
          }}
        >
          {props.verb}
        </Button>
      </div>
    </Dialog>
  );
}
