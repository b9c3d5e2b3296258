/// A dialog that applies a change in two steps: a dry run on the node, then exactly the validated change.
import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { Refusal } from '../node';
import { Command, Trouble } from './small';

interface Props<Checked> {
  title: string;
  /// The command that makes this change in a terminal. If it changes, the user has to check again.
  command: string;
  check: () => Promise<Checked>;
  /// Says what the change will do.
  tell: (checked: Checked) => ComponentChildren;
  make: (checked: Checked) => Promise<unknown>;
  /// The button that makes it.
  verb: string;
  /// The change cannot be undone: the user has to type this first.
  confirmation?: string;
  close: () => void;
  /// The fields. Without any, the check begins at once.
  children?: ComponentChildren;
}

export function Change<Checked>({
  title,
  command,
  check,
  tell,
  make,
  verb,
  confirmation,
  close,
  children,
}: Props<Checked>) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [last, setLast] = useState<{ command: string; checked?: Checked; error?: Refusal }>();
  const [isBusy, setBusy] = useState(false);
  const [typed, setTyped] = useState('');
  const { checked, error } = last?.command === command ? last : ({} as Partial<NonNullable<typeof last>>);

  const goOn = async () => {
    setBusy(true);
    try {
      if (checked) await make(checked).then(close);
      else setLast({ command, checked: await check() });
    } catch (refusal) {
      setLast({ command, error: refusal as Refusal });
    }
    setBusy(false);
  };
  useEffect(() => {
    dialog.current!.showModal();
    if (!children) goOn();
  }, []);

  const isConfirmed = !checked || confirmation === undefined || typed === confirmation;
  return (
    <dialog class="change" ref={dialog} onClose={close} aria-label={title}>
      <form
        class="fields"
        onSubmit={(event) => {
          event.preventDefault();
          if (!isBusy && isConfirmed) goOn();
        }}
      >
        <h2>{title}</h2>
        {children}
        {error && <Trouble error={error} />}
        <div role="status">{checked && tell(checked)}</div>
        {checked && confirmation !== undefined && (
          <label class="stack">
            Type the name to confirm
            <input
              class="data"
              autocomplete="off"
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
            />
          </label>
        )}
        <div class="line">
          <button
            type="submit"
            class={checked && confirmation ? 'main danger' : 'main'}
            aria-disabled={isBusy || !isConfirmed}
          >
            {checked ? verb : 'Dry run'}
          </button>
          <button type="button" class="plain" onClick={close}>
            Cancel
          </button>
          {!checked && <span class="soft small">A dry run changes nothing.</span>}
        </div>
        <Command text={checked ? command : command.replace(/^(\S+ ){3}/, '$&--dry-run ')} />
      </form>
    </dialog>
  );
}
