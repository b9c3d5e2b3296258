/// A dialog that applies a change in two steps: a dry run on the node, then exactly the validated change. Without
/// `check` it has only the second step.
import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Refusal } from '../node';
import { Command, Trouble } from './small';

interface Props<Checked> {
  title: string;
  /// The command that makes this change in a terminal. If it changes, the user has to check again.
  command?: string;
  /// The user's input, if `command` does not contain all of it.
  inputs?: unknown;
  check?: () => Promise<Checked>;
  /// Says what the change will do.
  tell?: (checked: Checked) => ComponentChildren;
  make: (checked: Checked) => Promise<unknown>;
  /// The button that makes it.
  verb: string;
  /// The change cannot be undone: the user has to type this first.
  confirmation?: string | ((checked: Checked) => string | undefined);
  close: () => void;
  /// The fields. Without any, the check begins at once.
  children?: ComponentChildren;
}

export function Change<Checked>({
  title,
  command,
  inputs,
  check,
  tell,
  make,
  verb,
  confirmation,
  close,
  children,
}: Props<Checked>) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [last, setLast] = useState<{ request: string; checked?: Checked; error?: Refusal }>();
  const [isBusy, setBusy] = useState(false);
  const [typed, setTyped] = useState('');
  const request = JSON.stringify([command, inputs]);
  const { checked, error } = last?.request === request ? last : ({} as Partial<NonNullable<typeof last>>);
  const isLastStep = !!checked || !check;
  const expected = checked && (typeof confirmation === 'function' ? confirmation(checked) : confirmation);

  const goOn = async () => {
    setBusy(true);
    try {
      if (isLastStep) await make(checked!).then(close);
      else setLast({ request, checked: await check() });
    } catch (refusal) {
      setLast({ request, error: refusal as Refusal });
    }
    setBusy(false);
  };
  // A plain effect runs after the next paint, and keys typed until then would be lost.
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current!.showModal();
    if (!children) goOn();
    // Browsers restore the focus when a dialog is closed, but not when it is removed.
    return () => void setTimeout(() => document.activeElement === document.body && opener?.focus());
  }, []);

  const isConfirmed = !expected || typed === expected;
  return (
    <dialog class="change" ref={dialog} onClose={close} aria-label={title}>
      <form
        class="fields"
        // Holding Enter must not confirm a dry run that the user has not seen.
        onKeyDown={(event) => event.repeat && event.key === 'Enter' && event.preventDefault()}
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy && isConfirmed) goOn();
        }}
      >
        <h2 class="wraps">{title}</h2>
        {children}
        {error && <Trouble error={error} />}
        <div role="status">{checked && tell?.(checked)}</div>
        {expected && (
          <label class="stack">
            <span>
              Type the name <strong class="wraps">{expected}</strong> to confirm
            </span>
            <input
              class="data"
              autocomplete="off"
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        )}
        <div class="line">
          <button type="submit" class={expected ? 'main danger' : 'main'} aria-disabled={isBusy || !isConfirmed}>
            {isLastStep ? verb : 'Dry run'}
          </button>
          <button type="button" class="plain" onClick={close}>
            Cancel
          </button>
          {!isLastStep && <span class="soft small">A dry run changes nothing.</span>}
        </div>
        {command && (
          <Command text={isLastStep ? command : command.replace(/^dlog (topic|group) \S+ /, '$&--dry-run ')} />
        )}
      </form>
    </dialog>
  );
}
