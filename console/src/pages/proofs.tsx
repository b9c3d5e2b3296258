/// Verifies inclusion proofs in the browser: hashes the record, recomputes the Merkle root and checks each signature.
import { useState } from 'preact/hooks';
import type { PageProps } from '../frame';
import { call, Refusal, useAnswer } from '../node';
import { Checked } from '../parts/Proof';
import { Command, Empty, State, Trouble } from '../parts/small';
import { Table } from '../parts/Table';
import { type Receipt, readReceipt } from '../receipt';
import { useTopics } from '../records';
import { asOf, to } from '../route';
import type { Topic } from '../shapes';
import { lastWord, word } from '../text';

/// Only a record links to its proof, and a table would open on its rows.
const recordsOf = (topic: string) => to('topics', topic, { tab: 'records' });

/// The node's receipt, and what this page makes of it.
async function fetchReceipt(topic: string, partition: string, offset: string, signal: AbortSignal) {
  const path = `v1/proofs/${encodeURIComponent(topic)}/${partition}/receipt/${offset}`;
  const receipt = await (await call(asOf(path), { signal })).text();
  try {
    const checked = await readReceipt(receipt);
    const [, ofTopic, ofPartition] = checked.log.split('/');
    if (ofTopic === topic && ofPartition === partition && checked.offset === Number(offset))
      return { receipt, checked };
    return { receipt, unchecked: 'NOT proven: the node sent the receipt of another record.' };
  } catch (error) {
    return { receipt, unchecked: (error as Error).message };
  }
}

const placeForm = /^(.+):(0|[1-9]\d*)@(\d+)$/;

/// `orders:3@1042`, as `dlog prove` takes it.
function OneProof({ place }: { place: string }) {
  const [, topic = '', partition = '', offset = ''] = placeForm.exec(place) ?? [];
  const wrong = new Refusal('Invalid record reference.', {
    hint: 'Enter topic:partition@offset, as in orders:3@1042.',
    status: 400,
  });
  const { value, error } = useAnswer(
    (signal) => (topic ? fetchReceipt(topic, partition, offset, signal) : Promise.reject(wrong)),
    [],
  );
  const file = `${topic}-${partition}-${offset}.receipt`;
  const isChanged = error?.message.includes('modified on this node');
  return (
    <main>
      <div class="line">
        <h1 class="wraps">Proof of {place}</h1>
        {topic && (
          <a class="right small" href={recordsOf(topic)}>
            Records of {topic}
          </a>
        )}
      </div>
      {isChanged && (
        <h2>
          <State is="bad">NOT proven: this record was changed after it was written.</State>
        </h2>
      )}
      {error && <Trouble error={error} />}
      {!value && !error && (
        <span class="soft" role="status">
          Fetching and verifying the receipt …
        </span>
      )}
      {value?.checked && <Checked receipt={value.checked} />}
      {value?.unchecked && <State is="warn">{value.unchecked}</State>}
      {value && (
        <p class="soft">
          The node serves this page. If you do not trust the node,{' '}
          <a download={file} href={`data:text/plain,${encodeURIComponent(value.receipt)}`}>
            download the receipt
          </a>{' '}
          and verify it elsewhere at any time:
        </p>
      )}
      {topic && <Command text={value ? `dlog verify ${lastWord(file)}` : `dlog prove ${lastWord(place)}`} />}
    </main>
  );
}

const receiptBytesMax = 16 << 20;

function AllProofs(props: PageProps) {
  const [given, setGiven] = useState<Receipt>();
  const [refused, setRefused] = useState('');
  const [place, setPlace] = useState('');
  const take = async (file?: File) => {
    if (!file) return;
    setGiven(undefined);
    setRefused('');
    await readReceipt(await file.slice(0, receiptBytesMax).text()).then(setGiven, (error: Error) =>
      setRefused(error.message),
    );
  };
  const verified = useTopics(props).value?.filter(({ is_verified }) => is_verified);
  const routes = new URL('v1/proofs', location.href);
  // `dlog audit` knows neither TLS nor passwords.
  const isOpen = routes.protocol === 'http:' && props.session.user === null;
  return (
    <main
      onDragOver={(event) => event.preventDefault()}
      onDrop={(event) => {
        event.preventDefault();
        take(event.dataTransfer?.files[0]);
      }}
    >
      <h1>Proofs</h1>
      <form
        class="line"
        onSubmit={(event) => {
          event.preventDefault();
          location.hash = to('proofs', place.trim());
        }}
      >
        <label class="line">
          Verify a record
          <input
            class="data wide"
            required
            placeholder="topic:partition@offset"
            value={place}
            onInput={(event) => setPlace(event.currentTarget.value)}
          />
        </label>
        <button type="submit">Verify</button>
        <span class="soft small">Or open a topic below and select a record.</span>
      </form>
      <label class="line">
        Verify a receipt file from any cluster. It is not uploaded.
        <input type="file" onChange={(event) => take(event.currentTarget.files?.[0])} />
      </label>
      {refused && <State is="bad">{refused}</State>}
      {given && <Checked receipt={given} />}
      {verified?.length === 0 && (
        <Empty title="No verified topics yet" command="dlog topic create payments --config verification=true">
          Verification is enabled when a topic is created.
        </Empty>
      )}
      {!!verified?.length && (
        <Table<Topic>
          label="Verified topics"
          isLong={verified.length > 20}
          rows={verified}
          open={({ name }) => (location.hash = recordsOf(name))}
          columns={[
            {
              name: 'Verified topic',
              width: 'minmax(0, 1fr)',
              cell: (row) => <a href={recordsOf(row.name)}>{row.name}</a>,
            },
            {
              name: isOpen ? 'Audit command' : 'Receipt command',
              width: 'minmax(0, 3fr)',
              isData: true,
              isMinor: true,
              cell: ({ name }) =>
                isOpen
                  ? `dlog audit ${word(`${routes}/${name}/0`)} --state auditor`
                  : `dlog prove ${lastWord(`${name}:0@0`)}`,
            },
          ]}
        />
      )}
    </main>
  );
}

export default function Proofs(props: PageProps) {
  return props.item ? <OneProof key={props.item} place={props.item} /> : <AllProofs {...props} />;
}
