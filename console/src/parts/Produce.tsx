/// Dialogs that write one record: a new one, or a copy of an existing one.
import { useState } from 'preact/hooks';
import { Refusal, send } from '../node';
import type { Bytes, LogRecord } from '../shapes';
import { bytes } from '../text';
import { PartitionSelect } from './Browse';
import { Change } from './Change';
import { Field, State } from './small';

export interface Written {
  topic: string;
  partition: number;
  offset: number | string;
}

interface Props {
  topic: string;
  partitions: number;
  done: (written: Written) => void;
  close: () => void;
}

async function write(topic: string, partition: string, body: object): Promise<Written> {
  const path = `v1/topics/${encodeURIComponent(topic)}/records`;
  return { ...(await send<Written>('POST', path, { ...body, ...(partition && { partition }) })), topic };
}

interface Typed {
  text: string;
  isHex: boolean;
}

function bytesOf(label: string, { text, isHex }: Typed): Bytes {
  if (!isHex) return text;
  const hex = text.replace(/^\\x|\s/g, '');
  if (/^[\da-f]*$/i.test(hex) && hex.length % 2 === 0) return { hex };
  throw new Refusal(`The ${label} is not hexadecimal.`, { hint: 'Write two digits for each byte, such as 00 ff 1a.' });
}

function headerOf(line: string) {
  const [, name, value] = /^(.+?)=(.*)$/s.exec(line) ?? [];
  if (name === undefined) throw new Refusal(`The header “${line}” is not NAME=VALUE.`);
  return { name, value };
}

function BytesField({
  label,
  typed,
  set,
  ...rest
}: {
  label: string;
  typed: Typed;
  set: (typed: Typed) => void;
  [more: string]: unknown;
}) {
  const Input = rest.rows ? 'textarea' : 'input';
  return (
    <div class="stack">
      <div class="line">
        <span aria-hidden="true">{label}</span>
        <label class="line tight right soft small">
          <input
            type="checkbox"
            aria-label={`${label} as hex`}
            checked={typed.isHex}
            onChange={() => set({ ...typed, isHex: !typed.isHex })}
          />
          hex
        </label>
      </div>
      <Input
        {...rest}
        aria-label={label}
        class="data"
        spellcheck={false}
        value={typed.text}
        onInput={(event: Event) => set({ ...typed, text: (event.currentTarget as HTMLInputElement).value })}
      />
    </div>
  );
}

export function Produce({ topic, partitions, done, close }: Props) {
  const [key, setKey] = useState({ text: '', isHex: false });
  const [value, setValue] = useState({ text: '', isHex: false });
  const [isTombstone, setTombstone] = useState(false);
  const [headers, setHeaders] = useState('');
  const [partition, setPartition] = useState('');
  const make = async () =>
    done(
      await write(topic, partition, {
        key: key.text ? bytesOf('key', key) : null,
        value: isTombstone ? null : bytesOf('value', value),
        headers: headers.split('\n').filter(Boolean).map(headerOf),
      }),
    );
  return (
    <Change
      title={`Produce to ${topic}`}
      inputs={[key, value, isTombstone, headers, partition]}
      make={make}
      verb="Produce"
      close={close}
    >
      <BytesField label="Key" typed={key} set={setKey} placeholder="none" autofocus />
      <BytesField label="Value" typed={value} set={setValue} rows={5} disabled={isTombstone} />
      <label class="line tight">
        <input type="checkbox" checked={isTombstone} onChange={() => setTombstone(!isTombstone)} />
        Tombstone <span class="soft small">A null value. It deletes the key from a table.</span>
      </label>
      <label class="stack">
        Headers
        <textarea
          class="data"
          rows={2}
          spellcheck={false}
          placeholder="NAME=VALUE, one per line"
          value={headers}
          onInput={(event) => setHeaders(event.currentTarget.value)}
        />
      </label>
      <PartitionSelect count={partitions} none="Chosen by the key" value={partition} set={setPartition} isLabelled />
    </Change>
  );
}

export function Resend({ topic, partitions, record, done, close }: Props & { record: LogRecord }) {
  const { _partition, _offset, _timestamp } = record;
  const [target, setTarget] = useState(topic);
  const [partition, setPartition] = useState(String(_partition));
  const source = { topic, partition: _partition, offset: _offset, timestamp: _timestamp };
  // The partitions of another topic are unrelated to this one's.
  const isSame = target === topic;
  return (
    <Change
      title={`Resend ${topic}:${_partition}@${_offset}`}
      inputs={[target, partition]}
      make={() => write(target, isSame ? partition : '', { source }).then(done)}
      verb="Resend"
      close={close}
    >
      <p class="soft">
        The key, the headers and the value ({bytes(record.value_bytes)}) are copied byte for byte. The copy gets a new
        offset and timestamp.
        {'dlog-expect' in record._headers &&
          ' It has no dlog-expect header, so it replaces the current value of its key.'}
      </p>
      {record._value === null && <State is="warn">This is a tombstone. It deletes its key from a table.</State>}
      <div class="pair">
        <Field label="To topic" value={target} set={setTarget} class="data" required autofocus />
        <PartitionSelect
          count={isSame ? partitions : 0}
          none="Chosen by the key"
          value={isSame ? partition : ''}
          set={setPartition}
          isLabelled
        />
      </div>
    </Change>
  );
}
