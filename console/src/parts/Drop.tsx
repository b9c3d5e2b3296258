/// Opens the import dialog for a file that is dropped on the page or chosen with `ImportButton`.
import { useEffect, useRef, useState } from 'preact/hooks';
import { useAnswer } from '../node';

const choices = new EventTarget();

export function ImportButton() {
  const input = useRef<HTMLInputElement>(null);
  const choose = () => {
    choices.dispatchEvent(new CustomEvent('file', { detail: input.current!.files![0] }));
    // Choosing the same file again must fire another event.
    input.current!.value = '';
  };
  return (
    <>
      <button type="button" title="Or drop a file on the page" onClick={() => input.current!.click()}>
        Import file …
      </button>
      <input type="file" hidden ref={input} onChange={choose} />
    </>
  );
}

/// The dialog's script is not part of the first screen.
function LazyImport(props: { file: File; others: number; close: () => void }) {
  const { value: script } = useAnswer(() => import('./Import'), []);
  return script ? <script.Import {...props} /> : null;
}

export function Drop() {
  const [files, setFiles] = useState<File[]>([]);
  const [isOver, setOver] = useState(false);
  useEffect(() => {
    const listening = new AbortController();
    const { signal } = listening;
    const drag = (event: DragEvent) => {
      if (!event.dataTransfer?.types.includes('Files')) return;
      // Otherwise the browser navigates to the file, or the editor inserts its text.
      event.preventDefault();
      event.stopPropagation();
      const isFree = !document.querySelector('dialog[open]');
      setOver(isFree && event.type === 'dragover');
      if (isFree && event.type === 'drop') setFiles([...event.dataTransfer.files]);
    };
    addEventListener('dragover', drag, { signal, capture: true });
    addEventListener('drop', drag, { signal, capture: true });
    addEventListener('dragleave', (event) => event.relatedTarget || setOver(false), { signal });
    choices.addEventListener('file', (event) => setFiles([(event as CustomEvent).detail]), { signal });
    return () => listening.abort();
  }, []);
  if (files[0]) return <LazyImport file={files[0]} others={files.length - 1} close={() => setFiles([])} />;
  return isOver ? (
    <div class="drop" role="status">
      <strong>Drop the file to import it</strong>
      <span class="soft">CSV, JSON, Parquet or Arrow. You will see its columns first.</span>
    </div>
  ) : null;
}
