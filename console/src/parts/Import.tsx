/// The import dialog. A dry run previews the file's columns and bad rows, and runs again when an option changes.
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Refusal } from '../node';
import { to } from '../route';
import type { Imported } from '../shapes';
import { named } from '../statements';
import { bytes, count, lastWord, plural, word } from '../text';
import { fileBytesMax, upload } from '../upload';
import { Command, Field, State, Trouble } from './small';

const typingMs = 400;

/// `Flights 2024.csv.gz` becomes `flights_2024`, which SQL accepts without quotes.
function tableNameOf({ name }: File): string {
  const stem = name.toLowerCase().replace(/\.[^.]*?(\.(gz|zstd?))?$/, '');
  return (
    stem
      .replace(/[^a-z\d]+/g, '_')
      .replace(/^_|_$/g, '')
      .replace(/^\d/, 't_$&') || 'imported'
  );
}

function Columns({ preview, keys, setKeys }: { preview: Imported; keys: string[]; setKeys: (keys: string[]) => void }) {
  const hasKeys = preview.created || keys.length > 0;
  const toggle = (name: string) => setKeys(keys.includes(name) ? keys.filter((key) => key !== name) : [...keys, name]);
  return (
    <div class="listing" role="group" aria-label="Columns" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {hasKeys && <th class="check">Key</th>}
            <th>Column</th>
            <th>Type</th>
            <th>Example</th>
          </tr>
        </thead>
        <tbody>
          {preview.columns.map(({ name, type, example }) => (
            <tr key={name}>
              {hasKeys && (
                <td>
                  <input
                    type="checkbox"
                    aria-label={`${name} is in the primary key`}
                    checked={keys.includes(name)}
                    onChange={() => toggle(name)}
                  />
                </td>
              )}
              <td title={name}>{name}</td>
              <td class="soft" title={type}>
                {type}
              </td>
              <td title={example ?? ''}>{example}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

const Rejects = ({ preview: { rejects, rejected } }: { preview: Imported }) => (
  <div class="listing rejects" role="group" aria-label="Bad rows" tabIndex={0}>
    <table>
      <thead>
        <tr>
          <th>Line</th>
          <th>Column</th>
          <th>Error{rejected > rejects.length && ` (first ${count(rejects.length)})`}</th>
        </tr>
      </thead>
      <tbody>
        {rejects.map(({ line, column, reason, record }) => (
          <tr>
            <td>{line}</td>
            <td title={column ?? ''}>{column}</td>
            <td title={record ?? ''}>{reason}</td>
          </tr>
        ))}
      </tbody>
    </table>
  </div>
);

/// The node reports nothing while it reads the file, so the bar is then indeterminate.
const Progress = ({ share, task }: { share: number; task: string }) => (
  <div class="line soft">
    <progress key={share < 1} aria-label={task} {...(share < 1 && { value: share })} />
    {share < 1 ? `Uploading, ${Math.floor(share * 100)} %` : `${task} …`}
  </div>
);

function Outcome({ preview: { topic, created, rows, rejected }, keys }: { preview: Imported; keys: string[] }) {
  const key = keys.length ? `the primary key (${keys.join(', ')})` : 'no primary key';
  return (
    <State is={created && !rejected ? 'ok' : 'warn'}>
      {created
        ? `The table ${topic} will be created with ${plural(rows, 'row')} and ${key}.`
        : `The table ${topic} exists: ${plural(rows, 'row')} will be added to it.`}
    </State>
  );
}

/// Runs a dry run for `options`. The last preview stays while the next one loads, and after it fails.
function usePreview(file: File, options: Record<string, string>) {
  const request = JSON.stringify(options);
  const [last, setLast] = useState<{ request?: string; preview?: Imported; error?: Refusal }>({});
  const [share, setShare] = useState(0);
  useEffect(() => {
    const running = new AbortController();
    const check = async () => {
      if (file.size > fileBytesMax)
        throw new Refusal('The console imports files of up to 64 MiB.', {
          hint: 'Compress the file with gzip or zstd, or run the command below, which has no limit.',
        });
      if (!options.topic) throw new Refusal('Enter a table name.');
      return upload(file, { ...options, dry_run: 'true', rejects: 'true' }, running.signal, setShare);
    };
    const start = async () => {
      const next = await check().then(
        (preview) => ({ preview }),
        (error) => ({ preview: last.preview, error }),
      );
      if (!running.signal.aborted) setLast({ request, ...next });
    };
    setShare(0);
    const timer = setTimeout(start, last.request ? typingMs : 0);
    return () => {
      clearTimeout(timer);
      running.abort();
    };
  }, [request]);
  const isCurrent = last.request === request;
  return { preview: last.preview, error: isCurrent ? last.error : undefined, isCurrent, share };
}

export function Import({ file, others, close }: { file: File; others: number; close: () => void }) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [topic, setTopic] = useState(tableNameOf(file));
  const [path, setPath] = useState('');
  const [keys, setKeys] = useState<string[]>([]);
  const [skips, setSkips] = useState(false);
  const [sent, setSent] = useState<number>();
  const [failure, setFailure] = useState<Refusal>();
  const [running] = useState(new AbortController());
  // The file is small, so all of its rows decide the types.
  const options = {
    topic,
    path,
    key: keys.map((key) => (/[,"]/.test(key) ? named(key) : key)).join(','),
    sample: 'all',
  };
  const { preview, error, isCurrent, share } = usePreview(file, options);
  useLayoutEffect(() => {
    dialog.current!.showModal();
    return () => running.abort();
  }, []);
  useEffect(() => setFailure(undefined), [topic, path, keys]);

  const isValid = isCurrent && preview && !error;
  const isSkipping = skips && !!preview?.rejected;
  const isReady = isValid && (!preview.rejected || skips) && sent === undefined;
  const submit = async (event: Event) => {
    event.preventDefault();
    if (!isReady) return;
    setSent(0);
    setFailure(undefined);
    try {
      await upload(file, { ...options, rejects: isSkipping ? 'true' : '' }, running.signal, setSent);
      location.hash = to('topics', topic, { tab: 'rows' });
      close();
    } catch (thrown) {
      const refusal = thrown as Refusal;
      if (!refusal.code) refusal.hint ||= 'The outcome is unknown. Check the table before you import the file again.';
      setFailure(refusal);
      setSent(undefined);
    }
  };
  // A new path yields different columns, so the selected key columns no longer apply.
  const changePath = (value: string) => {
    setPath(value);
    setKeys([]);
  };
  // Once the node has the whole file, closing the connection might not prevent the commit.
  const isCommitting = sent === 1;
  const flags = [
    '--sample all',
    keys.length && `--key ${word(options.key)}`,
    path && `--path ${word(path)}`,
    isSkipping && '--rejects rejects.json',
  ];
  return (
    <dialog
      class="import"
      ref={dialog}
      onClose={close}
      onCancel={(event) => isCommitting && event.preventDefault()}
      aria-label="Import file"
    >
      <form class="fields" onSubmit={submit}>
        <h2 class="wraps">
          Import {file.name} <small class="soft">{bytes(file.size)}</small>
        </h2>
        {others > 0 && <State is="warn">Only the first of the {count(others + 1)} dropped files is imported.</State>}
        <fieldset class="fields" disabled={sent !== undefined}>
          <div class="pair">
            <Field label="Table" value={topic} set={setTopic} autofocus autocomplete="off" class="data" />
            {/\.(geo)?json(\.\w+)?$/i.test(file.name) && (
              <Field label="Path to the rows" value={path} set={changePath} placeholder="optional" class="data" />
            )}
          </div>
          {preview && <Columns preview={preview} keys={keys} setKeys={setKeys} />}
          {isValid && preview.warnings.map((warning) => <State is="warn">{warning}</State>)}
          {isValid && preview.rejected > 0 && (
            <>
              <State is="bad">{plural(preview.rejected, 'row')} cannot be imported.</State>
              <Rejects preview={preview} />
              <label class="line">
                <input type="checkbox" checked={skips} onChange={() => setSkips(!skips)} />
                Skip the bad rows
              </label>
            </>
          )}
        </fieldset>
        {(error ?? failure) && <Trouble error={(error ?? failure)!} />}
        <div role="status">
          {!isCurrent && <Progress share={share} task="Reading the file" />}
          {sent !== undefined && <Progress share={sent} task="Importing" />}
          {isValid && sent === undefined && !failure && <Outcome preview={preview} keys={keys} />}
        </div>
        <div class="line">
          <button type="submit" class="main" aria-disabled={!isReady}>
            Import
          </button>
          <button type="button" class="plain" aria-disabled={isCommitting} onClick={() => isCommitting || close()}>
            Cancel
          </button>
          <span class="soft small">An import is all or nothing.</span>
        </div>
        <Command
          text={['dlog topic import', ...flags.filter(Boolean), lastWord(topic || 'TABLE'), word(file.name)].join(' ')}
        />
      </form>
    </dialog>
  );
}
